// Writes 100 rows, and then does nothing until its input ends. footprint.py measures it. usage: idle DIRECTORY
#include <iostream>

#include <flotilla/flotilla.hpp>
#include <flotilla/standard.hpp>

int main(int count, char** words) {
  if (count != 2) return 64;
  auto db = flotilla::DB::open({.data_dir = words[1]}, flotilla::standard_commands()).value();
  for (int i = 0; i < 100; ++i) db.command("put", {"rows", std::to_string(i), std::string(100, 'x')}).get().value();
  std::cout << "idle" << std::endl;
  std::cin.get();
}
