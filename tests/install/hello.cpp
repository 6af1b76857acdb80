// The program that each of the consumer projects builds. usage: hello DIRECTORY
#include <iostream>

#include <flotilla/flotilla.hpp>
#include <flotilla/standard.hpp>

// Without the flag that the library passes on, the compiler fuses both operations, and rounds only once.
#ifdef __x86_64__
__attribute__((target("fma")))
#endif
__attribute__((optimize("O2"), noinline)) double
multiply_and_add(double one, double other, double added) {
  return one * other + added;
}

bool rounds_each_step() {
#ifdef __x86_64__
  if (!__builtin_cpu_supports("fma")) return true;
#endif
  const volatile double tenth = 0.1;
  return multiply_and_add(tenth, 10, -1) == 0;
}

int main(int count, char** words) {
  if (count != 2) return 64;
  if (!rounds_each_step()) return 1;
  auto db = flotilla::DB::open({.data_dir = words[1]}, flotilla::standard_commands()).value();
  db.command("put", {"greetings", "world", "hello"}).get().value();
  std::cout << db.get("greetings", "world").value().value() << " from " FLOTILLA_VERSION_STRING "\n";
}
