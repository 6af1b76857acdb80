// Secondary indexes are ordinary tables that a command updates in the same transaction as the row.
#include <iostream>

#include <flotilla/flotilla.hpp>
#include <flotilla/typed.hpp>

using namespace flotilla;

using UserId = std::uint64_t;
struct User {
  std::string email;
  std::string city;
  int age = 0;
};

constexpr TableOf<UserId, User> users{"users"};
constexpr TableOf<std::string, UserId> by_email{"users_by_email"};                       // unique
constexpr TableOf<std::tuple<std::string, int, UserId>, bool> by_city{"users_by_city"};  // by city, then by age

constexpr Command<void(UserId, User)> save_user{"save_user"};
constexpr Command<bool(UserId)> remove_user{"remove_user"};

bool run_remove(WriteTxn& txn, UserId id) {
  const std::optional<User> old = users(txn).get(id);
  if (!old) return false;
  by_email(txn).remove(old->email);
  by_city(txn).remove({old->city, old->age, id});
  return users(txn).remove(id);
}

Result<void> run_save(WriteTxn& txn, UserId id, const User& user) {
  run_remove(txn, id);  // rolled back if the email address is taken
  if (!by_email(txn).insert(user.email, id)) return fail(Errc::command_failed, user.email + " is taken");
  by_city(txn).put({user.city, user.age, id}, true);
  users(txn).put(id, user);
  return {};
}

int main() {
  Commands commands;
  commands.add(save_user, run_save);
  commands.add_removing(remove_user, run_remove);  // accepted even when the database is full
  DB db = DB::open({.data_dir = "indexes.data"}, commands).value();

  const auto save = [&](UserId id, const User& user) {
    if (auto saved = db.call(save_user, id, user); !saved) std::cout << saved.error().message() << "\n";
  };
  save(1, {"alice@example.com", "Oslo", 101});
  save(2, {"bob@example.com", "Oslo", 45});
  save(3, {"carol@example.com", "Oslo", 29});
  save(2, {"bob@example.com", "Lima", 45});    // Bob moves
  save(3, {"alice@example.com", "Lima", 29});  // fails, so Carol stays

  const ReadTxn txn = db.read().value();
  std::cout << "bob@example.com is user " << by_email(txn).get("bob@example.com").value() << "\n";
  for (const auto& row : by_city(txn).prefix("Oslo")) {
    const auto& [city, age, id] = row.first;
    std::cout << city << ", " << age << ": " << users(txn).get(id)->email << "\n";
  }
}
