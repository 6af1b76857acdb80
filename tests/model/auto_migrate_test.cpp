// Steps that start by themselves, and the writes that wait for them.
#include <memory>
#include <string>

#include "flotilla/model/corrections.hpp"
#include "model/life.hpp"
#include "support/plain_table.hpp"

namespace flotilla::model_test::auto_migrate {
namespace {

using std::chrono::seconds;

struct User {
  std::string email;
  int team = 0;
};
constexpr auto teams = model::table<int, int>("teams");
constexpr auto by_email = model::unique("by_email", &User::email);
constexpr auto by_team = model::reference("by_team", teams, &User::team);

constexpr Command<void(int, std::string)> save{"save"};
constexpr Command<void(int)> fill{"fill"};
constexpr Command<void(int)> found{"found"};
constexpr Command<void(int)> dissolve{"dissolve"};

Commands program(const auto&... parts) {
  const auto users = model::table<int, User>("users", parts...);
  return Commands()
      .add(teams, users)
      .add(model::correctable(users))
      .add(save, [users](WriteTxn& txn, int id, const std::string& email) { users(txn).put(id, {email}); })
      .add(fill,
           [users](WriteTxn& txn, int count) {
             for (int id = 0; id < count; ++id) users(txn).put(id, {std::to_string(id)});
           })
      .add(found, [](WriteTxn& txn, int id) { teams(txn).put(id, 1); })
      .add(dissolve, [](WriteTxn& txn, int id) { teams(txn).remove(id); });
}

TEST_CASE("the first calls of a new cluster wait, and meet all constraints") {
  for (std::uint64_t seed = 1; seed <= 10; ++seed) {
    CAPTURE(seed);
    testing::Cluster db(program(by_email, by_team), {seed % 2 == 0 ? 3U : 1U, seed});
    const std::size_t member = seed % db.size();
    CHECK_SAYS(db.call(member, save, 1, "ann"), "dangling");
    REQUIRE_OK(db.call(member, found, 0));
    REQUIRE_OK(db.call(member, save, 1, "ann"));
    CHECK_SAYS(db.call(member, save, 2, "ann"), "duplicate");
    CHECK(db.status(member).steps.empty());
  }
}

TEST_CASE("without automatic steps, a write that could break a constraint is refused") {
  testing::Cluster db(program(by_email, by_team), {1, 1, {.auto_migrate = false}});
  REQUIRE_OK(db.call(0, found, 0));
  CHECK_SAYS(db.call(0, dissolve, 1), "the rule users.by_team is not enforced yet");
  CHECK_SAYS(db.call(0, save, 1, "ann"), "is not enforced yet");
  REQUIRE_OK(db.migrate(0));
  REQUIRE_OK(db.call(0, save, 1, "ann"));
}

TEST_CASE("a step that drops something starts by itself only if that is asked for") {
  for (const std::optional<bool> wanted : {std::optional<bool>(), std::optional(true)}) {
    Life db(program(by_email), 1, {.auto_migrate = wanted}, Steps::as_in_options);
    db.upgrade(program(model::dropped(by_email), by_team));
    REQUIRE_OK(db.settle());
    CHECK(db.plan() == (wanted ? "" : "drop the index users.by_email"));
    CHECK_SAYS(db.call(0, save, 1, "ann"), "dangling");
  }
}

TEST_CASE("a step holds back only the writes that a new constraint concerns, once all voters have it") {
  constexpr int rows = 20'000;
  Life db(program(), 3, {}, Steps::as_in_options);
  REQUIRE_OK(db.call(0, found, 0));
  REQUIRE_OK(db.call(0, fill, rows));
  for (const std::size_t member : {0, 1}) {
    REQUIRE_OK(db.open(program(by_email, by_team), member));
    REQUIRE_OK(db.call(member, save, rows, "ann"));
  }
  db.close(2);
  db.set_program(2, program(by_email, by_team));
  REQUIRE_OK(db.start(2));
  // The build has not reached the last row, so it would not notice this duplicate.
  CHECK_SAYS(db.call(2, save, rows + 1, "ann"), "the unique index users.by_email is not enforced yet");
  CHECK_SAYS(db.call(2, dissolve, 0), "the rule users.by_team is not enforced yet");
  REQUIRE_OK(db.call(2, found, 1));
  REQUIRE_OK(db.call(2, save, rows, "ann"));  // it keeps its keys
  db.kill(db.leader().value());
  REQUIRE(db.run_until([&] { return db.leader() && db.status(*db.leader()).steps.empty(); }));
  CHECK_SAYS(db.call(*db.leader(), save, rows + 1, "ann"), "duplicate");
  CHECK_SAYS(db.call(*db.leader(), dissolve, 0), "dangling");
}

TEST_CASE("a unique index lists its old duplicates, judges new writes, and holds up no other constraint") {
  for (const int rows : {10, 5000}) {  // the larger one sorts its entries
    CAPTURE(rows);
    Life db(program(), 1, {.auto_migrate = true}, Steps::as_in_options);
    REQUIRE_OK(db.call(0, found, 0));
    REQUIRE_OK(db.call(0, fill, rows));
    for (const int id : {1, 2, 3}) REQUIRE_OK(db.call(0, save, id, "ann"));
    db.upgrade(program(by_email, by_team));
    REQUIRE(db.run_until([&] { return db.plan() == "build the index users.by_email"; }));
    CHECK(db.has_logged("In all, 2 rows need another key"));
    const Index last = db.status(0).applied_index;
    db.run_for(seconds(20));
    CHECK(db.status(0).applied_index - last < 3);  // it does not try again and again
    CHECK_SAYS(db.call(0, dissolve, 0), "dangling");
    CHECK_SAYS(db.call(0, save, rows, "7"), "duplicate");
    // Whichever of the three gives the key up, it is taken as long as another one has it.
    for (const int id : {1, 3}) {
      CHECK_SAYS(db.migrate(0), "duplicate");
      REQUIRE_OK(db.call(0, save, id, "new " + std::to_string(id)));
      CHECK_SAYS(db.call(0, save, rows, "ann"), "duplicate");
      REQUIRE_OK(db.settle());
    }
    REQUIRE_OK(db.migrate(0));
    REQUIRE_OK(db.settle());
    const auto users = model::table<int, User>("users", by_email, by_team);
    CHECK(keys_of(users(db.txn()).by(by_email, "ann")) == std::vector{2});
    CHECK(db.txn().tables() == std::vector<std::string>{"teams", "users", "users.by_email", "users.by_team"});
  }
}

TEST_CASE("a table adopts the rows that were stored without a schema, and lists those that must be corrected") {
  const auto fill_plainly = [](WriteTxn& txn, const Args&) {
    test::PlainTable<int, User>{"users"}(txn).put(1, {"ann"});
    test::PlainTable<int, bool>{"users"}(txn).put(2, true);
    return txn.table("users").put("k", "v"), Bytes();
  };
  Life db(Commands().add("fill plainly", fill_plainly), 1, {}, Steps::as_in_options);
  REQUIRE_OK(db.command(0, "fill plainly", {}));
  db.upgrade(program());
  CHECK(db.has_logged("the row bytes:6b of users has a key of another type"));
  CHECK_SAYS(db.migrate(0), "These do not fit either: 2. In all, 2 of the 3 rows");
  REQUIRE_OK(db.call(0, save, 2, "bob"));
  REQUIRE_OK(db.command(0, detail::remove_row_command("users"), {detail::stored_key_mark + std::string("k")}));
  REQUIRE_OK(db.migrate(0));
  constexpr auto users = model::table<int, User>("users");
  CHECK(keys_of(users(db.txn()).all()) == std::vector{1, 2});
}

}  // namespace
}  // namespace flotilla::model_test::auto_migrate
