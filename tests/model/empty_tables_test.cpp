// An empty table accepts any new types: src/schema/compatibility/retyping.hpp.
#include <cstdint>
#include <string>

#include "model/life.hpp"

namespace flotilla::model_test::empty_tables {
namespace {

struct Old {
  int code = 0;
  int size = 0;
};
struct New {
  bool is_urgent = false;
  std::string code;
};
constexpr auto old_jobs =
    model::table<int, Old>("jobs", model::unique("by_code", &Old::code), model::index("by_size", &Old::size));
constexpr auto by_code = model::unique("by_code", &New::code);
constexpr auto new_jobs = model::table<std::string, New>("jobs", by_code);
constexpr auto others = model::table<int, int>("others");

constexpr Command<void(int, int)> put{"put", "id", "value"};
constexpr Command<void()> clear{"clear"};
constexpr Command<void()> put_other{"put_other"};

Commands with_others() {
  return Commands().add(others).add(put_other, [](WriteTxn& txn) { others(txn).append(1); });
}
Commands old_program() {
  return with_others()
      .add(old_jobs)
      .add(put,
           [](WriteTxn& txn, int id, int code) {
             old_jobs(txn).put(id, {code, 1});
           })
      .add(clear, [](WriteTxn& txn) { old_jobs(txn).clear(); });
}
Commands new_program() {
  return with_others()
      .add(new_jobs)
      .add(put,
           [](WriteTxn& txn, int id, int code) {
             new_jobs(txn).put(std::to_string(id), {true, std::to_string(code)});
           })
      .add(clear, [](WriteTxn& txn) { new_jobs(txn).clear(); });
}

TEST_CASE("an empty table gets another key and row in a rolling upgrade, and stays empty until then") {
  Life db(old_program(), 3);
  REQUIRE_OK(db.call(0, put, 1, 1));
  REQUIRE_OK(db.call(0, clear));
  for (std::size_t upgraded = 0; upgraded < 3; ++upgraded) {
    REQUIRE_OK(db.open(new_program(), upgraded));
    for (std::size_t member = 0; member < 3; ++member) {
      CHECK_SAYS(db.call(member, put, 1, 1), "new types for the empty table jobs");
      REQUIRE_OK(db.call(member, put_other));
    }
    CHECK(new_jobs(db.txn(upgraded)).empty());
    if (upgraded < 2) CHECK_SAYS(db.migrate(upgraded), "not all voters");
  }
  db.begin_step(0);
  db.run_for(std::chrono::seconds(1));
  REQUIRE_OK(db.call(1, put, 1, 1));
  CHECK_SAYS(db.call(2, put, 2, 1), "duplicate");  // the index that both programs declare was never off
  CHECK(db.plan().empty());
  db.close(1);
  db.lose_disk(1);
  REQUIRE_OK(db.start(1));
  REQUIRE_OK(db.settle());
  CHECK(new_jobs(db.txn(1)).by(by_code, "1").count() == 1);
  CHECK_SAYS(db.open(old_program()), "does not fit the stored schema");
}

TEST_CASE("going back to the old program makes the table usable again, and its types can change twice") {
  Life db(old_program(), 3);
  REQUIRE_OK(db.open(new_program(), 1));
  REQUIRE_OK(db.open(old_program(), 1));
  REQUIRE_OK(db.call(0, put, 1, 1));
  for (const Commands& program : {new_program(), old_program()}) {
    REQUIRE_OK(db.call(0, clear));
    REQUIRE_OK(db.settle());
    db.upgrade(program);
    CHECK_SAYS(db.call(0, put, 1, 1), "not_ready");
    REQUIRE_OK(db.migrate(0));
    REQUIRE_OK(db.call(0, put, 1, 1));
  }
  REQUIRE_OK(db.settle());
  REQUIRE_OK(model::verify(db.txn(), old_program()));
}

TEST_CASE("a member with new types never applies a row that the others stored meanwhile") {
  Life db(old_program(), 3);
  db.close(2);
  db.run_for(std::chrono::seconds(5));
  REQUIRE_OK(db.call(0, put, 1, 1));
  db.set_program(2, new_program());
  REQUIRE_OK(db.start(2));
  db.run_for(std::chrono::seconds(30));
  REQUIRE(db.status(2).fault.has_value());
  CHECK(says(*db.status(2).fault, "does not fit the stored schema"));
  REQUIRE_OK(db.open(old_program(), 2));
  REQUIRE_OK(db.call(2, put, 2, 2));
  CHECK(old_jobs(db.txn(2)).size() == 2);
  REQUIRE_OK(db.settle());
}

enum class Before : std::uint8_t { open, paid };
enum class After : std::uint8_t { draft, open, paid };

template <class State>
Commands storing() {
  static constexpr auto states = model::table<int, State>("states");
  return Commands().add(states).add(put, [](WriteTxn& txn, int id, int) { states(txn).put(id, State::paid); });
}

TEST_CASE("an empty table accepts other numbers for its enumerators") {
  Life db(storing<Before>(), 3);
  REQUIRE_OK(db.open(storing<After>()));
  CHECK_SAYS(db.call(1, put, 1, 1), "not_ready");
  db.upgrade(storing<After>());
  REQUIRE_OK(db.migrate(0));
  REQUIRE_OK(db.call(1, put, 1, 1));
  REQUIRE_OK(db.settle());
  CHECK_SAYS(db.open(storing<Before>()), "does not fit the stored schema");
}

}  // namespace
}  // namespace flotilla::model_test::empty_tables
