// Options::auto_migrate, and the warning about constraints that are not enforced without it.
#include <memory>
#include <string>

#include "model/life.hpp"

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
      .add(save, [users](WriteTxn& txn, int id, const std::string& email) { users(txn).put(id, {email}); })
      .add(fill,
           [users](WriteTxn& txn, int count) {
             for (int id = 0; id < count; ++id) users(txn).put(id, {std::to_string(id)});
           })
      .add(found, [](WriteTxn& txn, int id) { teams(txn).put(id, 1); })
      .add(dissolve, [](WriteTxn& txn, int id) { teams(txn).remove(id); });
}

TEST_CASE("with auto_migrate, the first calls of a new cluster wait, and meet all constraints") {
  for (std::uint64_t seed = 1; seed <= 10; ++seed) {
    CAPTURE(seed);
    testing::Cluster db(program(by_email, by_team), {seed % 2 == 0 ? 3U : 1U, seed, {.auto_migrate = true}});
    const std::size_t member = seed % db.size();
    CHECK_SAYS(db.call(member, save, 1, "ann"), "dangling");
    REQUIRE_OK(db.call(member, found, 0));
    REQUIRE_OK(db.call(member, save, 1, "ann"));
    CHECK_SAYS(db.call(member, save, 2, "ann"), "duplicate");
    CHECK(db.status(member).steps.empty());
  }
}

TEST_CASE("without auto_migrate, a write succeeds and warns of each constraint that it could break") {
  std::string log;
  testing::Cluster db(program(by_email, by_team),
                      {1, 1, {}, [&log](LogLevel, std::string_view line) { log.append(line) += '\n'; }});
  REQUIRE_OK(db.call(0, found, 0));
  CHECK(log.find("not enforced") == std::string::npos);
  REQUIRE_OK(db.call(0, dissolve, 1));
  CHECK(log.find("teams is written, but the rule users.by_team is not enforced") != std::string::npos);
  REQUIRE_OK(db.call(0, save, 1, "ann"));
  CHECK(log.find("the unique index users.by_email is not enforced") != std::string::npos);
  log.clear();
  REQUIRE_OK(db.call(0, save, 2, "bob"));
  CHECK(log.find("not enforced") == std::string::npos);
}

TEST_CASE("auto_migrate holds back only the writes that a new constraint concerns, once all voters have it") {
  constexpr int rows = 20'000;
  Life db(program(), 3, {.auto_migrate = true});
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
  db.kill(db.leader().value());
  REQUIRE(db.run_until([&] { return db.leader() && db.status(*db.leader()).steps.empty(); }));
  CHECK_SAYS(db.call(*db.leader(), save, rows + 1, "ann"), "duplicate");
  CHECK_SAYS(db.call(*db.leader(), dissolve, 0), "dangling");
}

TEST_CASE("after a step of auto_migrate has failed, the rows can be corrected") {
  Life db(program(), 1, {.auto_migrate = true});
  REQUIRE_OK(db.call(0, save, 1, "ann"));
  REQUIRE_OK(db.call(0, save, 2, "ann"));
  db.upgrade(program(by_email));
  CHECK(db.has_logged("the migration has stopped at the step to"));
  const Index last = db.status(0).applied_index;
  db.run_for(seconds(20));
  CHECK(db.status(0).applied_index - last < 3);  // it does not try again and again
  REQUIRE_OK(db.call(0, save, 2, "bob"));
  db.upgrade(program(by_email));
  CHECK_SAYS(db.call(0, save, 2, "ann"), "duplicate");
}

}  // namespace
}  // namespace flotilla::model_test::auto_migrate
