// The program that each of the consumer projects builds. usage: hello DIRECTORY
#include <iostream>

#include <flotilla/flotilla.hpp>
#include <flotilla/standard.hpp>

int main(int count, char** words) {
  if (count != 2) return 64;
  auto db = flotilla::DB::open({.data_dir = words[1]}, flotilla::standard_commands()).value();
  db.command("put", {"greetings", "world", "hello"}).get().value();
  std::cout << db.get("greetings", "world").value().value() << " from " FLOTILLA_VERSION_STRING "\n";
}
