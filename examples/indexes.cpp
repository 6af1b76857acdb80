// A table with two indexes, which the library maintains in the same transaction as each row.
#include <iostream>

#include <flotilla/flotilla.hpp>
#include <flotilla/model.hpp>

using namespace flotilla;

using UserId = std::int64_t;
struct User {
  std::string email;
  std::string city;
  int age = 0;
};

constexpr auto by_email = model::unique("by_email", &User::email);
constexpr auto by_city = model::index("by_city", &User::city, &User::age);  // by city, then by age
constexpr auto users = model::table<UserId, User>("users", by_email, by_city);

constexpr Command<UserId(User)> sign_up{"sign_up"};
constexpr Command<void(UserId, std::string)> relocate{"relocate"};

UserId run_sign_up(WriteTxn& txn, const User& user) {
  return users(txn).append(user);  // takes the next id, and fails the command if the email address is taken
}

void run_relocate(WriteTxn& txn, UserId id, const std::string& city) {
  users(txn).update(id, [&](User& user) { user.city = city; });
}

int main() {
  Commands commands = model::correctable(users);  // lets an administrator use `flotilla put` and `flotilla del`
  commands.add(users).add(sign_up, run_sign_up).add(relocate, run_relocate);
  DB db = DB::open({.data_dir = "indexes.data"}, commands).value();

  for (const User& user : {User{"alice@example.com", "Oslo", 101}, User{"bob@example.com", "Oslo", 45},
                           User{"carol@example.com", "Oslo", 29}, User{"alice@example.com", "Lima", 29}}) {
    const Result<UserId> id = db.call(sign_up, user);
    if (!id && model::error_as<model::Duplicate>(id.error())) std::cout << user.email << " is taken\n";
  }
  if (auto moved = db.call(relocate, 2, "Lima"); !moved) return std::cerr << moved.error() << "\n", 1;

  const ReadTxn txn = db.read().value();
  const auto [id, bob] = users(txn).by(by_email, "bob@example.com").first().value();
  std::cout << "user " << id << " lives in " << bob.city << "\n";
  for (const auto& [key, user] : users(txn).by(by_city, "Oslo")) {
    std::cout << user.city << ", " << user.age << ": " << user.email << "\n";
  }
}
