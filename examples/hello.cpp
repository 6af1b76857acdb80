#include <iostream>

#include <flotilla/flotilla.hpp>
#include <flotilla/model.hpp>

constexpr auto visits = flotilla::model::table<std::string, long>("visits");
constexpr flotilla::Command<long(std::string)> greet{"greet"};

int main() {
  flotilla::Commands commands;
  commands.add(visits);
  commands.add(greet, [](flotilla::WriteTxn& txn, const std::string& name) {  // one transaction
    const long count = visits(txn).get(name).value_or(0) + 1;
    visits(txn).put(name, count);
    return count;
  });
  flotilla::Options options{.data_dir = "hello.data"};
  auto db = flotilla::DB::open(options, commands).value();  // fails if the stored types are others
  const long visit = db.call(greet, "alice").value();       // on disk when call() returns
  std::cout << "hello, visit number " << visit << "\n";
}
