// Several generations of one program, for the tests of steps.
#pragma once

#include <string>

#include "model/support.hpp"
#include "support/plain_table.hpp"

namespace flotilla::model_test::shop {

struct UserV1 {
  std::string email;
  long cents = 0;
};
struct User {
  std::string email;
  int tier = 0;
  long cents = 0;
};

inline constexpr auto with_tier =
    model::layout<UserV1, User>("with_tier", [](User& user) { user.tier = user.cents >= 100 ? 2 : 1; });
inline constexpr auto by_email = model::unique("by_email", [](const auto& user) { return user.email; });
inline constexpr auto by_tier = model::index("by_tier", &User::tier);

inline constexpr test::PlainTable<int, UserV1> users_0{"users"};
inline constexpr auto users_1 = model::table<int, UserV1>("users", by_email);
inline constexpr auto users_2 = model::table<int, User>("users", with_tier, by_email, by_tier);

inline constexpr Command<void(int, int)> fill{"fill", "first", "count"};  ///< from the first id, so many
inline constexpr Command<void(int, std::string, long)> save{"save"};
inline constexpr Command<bool(int)> erase{"erase"};
inline constexpr Command<int(int)> promote{"promote"};  ///< returns its version

/// All generations have version 1 of the same commands.
template <const auto& Users, class Row>
Commands program() {
  const auto put = [](WriteTxn& txn, int id, const std::string& email, long cents) {
    Row row;
    row.email = email;
    row.cents = cents;
    if constexpr (requires { row.tier; }) row.tier = cents >= 100 ? 2 : 1;
    Users(txn).put(id, row);
  };
  Commands commands;
  if constexpr (detail::IsDeclaration<std::remove_cvref_t<decltype(Users)>>) commands.add(Users);
  commands.add(fill, [put](WriteTxn& txn, int first, int count) {
    for (int id = first; id < first + count; ++id) put(txn, id, std::to_string(id), id);
  });
  commands.add(erase, [](WriteTxn& txn, int id) { return Users(txn).remove(id); });
  return commands.add(save, put).add(promote, [](WriteTxn&, int) { return 1; });
}

inline Commands program_0() {
  return program<users_0, UserV1>();
}
inline Commands program_1() {
  return program<users_1, UserV1>();
}
inline Commands program_2() {
  const auto run = [](WriteTxn& txn, int id) {
    users_2(txn).update(id, [](User& user) { user.tier = 9; });
    return 2;
  };
  return program<users_2, User>().add(promote, 2, run, model::needs(users_2, with_tier, by_tier));
}

inline Result<void> restart(testing::Cluster& cluster, std::size_t member, const Commands& commands) {
  cluster.close(member);
  cluster.set_program(member, commands);
  Result<void> started = cluster.start(member);
  cluster.run_for(std::chrono::seconds(2));
  return started;
}

inline void upgrade_all(testing::Cluster& cluster, const Commands& commands) {
  for (std::size_t member = 0; member < cluster.size(); ++member) REQUIRE_OK(restart(cluster, member, commands));
}

/// Its rows are older than the tables of its program, and no step has begun.
struct Unmigrated : testing::Cluster {
  Unmigrated(const Commands& later, int rows, std::uint64_t seed = 1)
      : Cluster(program_0(), {.seed = seed, .options = {.auto_migrate = false}}) {
    REQUIRE_OK(call(0, fill, 0, rows));
    upgrade_all(*this, later);
  }
};

/// Begins the next step, and lets time pass until it has visited a few rows.
inline void begin_slowly(testing::Cluster& cluster, std::size_t member = 0) {
  cluster.begin_step(member, {}, 100);
  REQUIRE(cluster.run_until([&] { return cluster.status(member).steps.at(0).rows_done > 4; }));
}

}  // namespace flotilla::model_test::shop
