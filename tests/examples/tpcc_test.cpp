// The transactions and the consistency conditions of examples/tpcc, on one member.
#include <cstdint>
#include <functional>
#include <set>

#include <doctest/doctest.h>

#include "support/temp_dir.hpp"
#include "tpcc/terminals.hpp"
#include "tpcc_checks.hpp"

namespace tpcc::test {
namespace {

using flotilla::WriteTxn;
using Two = month_two::Schema;

Tally run_new_database(const Program& program, int in_flight) {
  const flotilla::test::TempDir directory;
  auto db = flotilla::DB::open({.data_dir = directory.path(), .map_size = 1U << 30}, program.commands).value();
  REQUIRE(db.migrate());
  REQUIRE(load(db, small));
  REQUIRE(load(db, Scale()).value().customers == small.customers);  // a second load changes nothing
  Random random(1);
  const auto goes_on = [](std::int64_t begun) { return begun < 600; };
  const Tally tally = run_terminals(db, program, small, random, in_flight, goes_on).value();
  CHECK(tally.done == 600);
  CHECK(tally.rolled_back > 0);
  const flotilla::ReadTxn txn = db.read().value();
  CHECK(Two::orders(txn).size() > customer_count + 200);
  CHECK(program.violated_conditions(txn) == std::set<int>());
  CHECK(flotilla::model::verify(txn, program.commands));
  return tally;
}

flotilla::testing::Scratch loaded_scratch(const flotilla::Commands& commands) {
  flotilla::testing::Scratch scratch(commands);
  const Scale scale{.warehouses = 1, .items = 20, .customers = 10};
  REQUIRE(scratch.call(choose_scale, scale));
  for (const auto& call : loading_calls(scale)) REQUIRE(scratch.command(call.name, call.views()));
  return scratch;
}

std::set<int> violated_after(const std::function<void(WriteTxn&)>& damage) {
  static constexpr flotilla::Command<void()> spoil{"spoil"};
  Program program = month_two_program();
  auto scratch = loaded_scratch(program.commands.add(spoil, damage));
  REQUIRE(scratch.call(spoil));
  const flotilla::ReadTxn txn = scratch.read();
  return program.violated_conditions(txn);
}

TEST_CASE("tpcc: the conditions hold after a run with many transactions in flight") {
  run_new_database(month_one_program(), 64);
}

TEST_CASE("tpcc: both months give the same results") {
  CHECK(run_new_database(month_one_program(), 1) == run_new_database(month_two_program(), 1));
}

TEST_CASE("tpcc: an order with a bad item is rolled back, and its error has the customer") {
  auto scratch = loaded_scratch(month_one_program().commands);
  const auto refused = scratch.call(new_order, {1, 1, 1, {{1, 1, 5}, {21, 1, 5}}});
  REQUIRE(!refused);
  const BadItem bad = model::error_as<BadItem>(refused.error()).value_or(BadItem());
  CHECK(bad.order == 11);
  CHECK(bad.last == "BARBARBAR");
  CHECK(scratch.call(new_order, {1, 1, 1, {{1, 1, 5}}}).value().order == 11);

  const auto unknown = scratch.call(payment, {1, 1, {1, 1, "NOBODY"}, 100});
  REQUIRE(!unknown);
  CHECK(model::error_as<model::Missing>(unknown.error()).value_or(model::Missing()).table == "customer");
}

TEST_CASE("tpcc: an item cannot be removed while it is in stock") {
  static constexpr flotilla::Command<void()> discontinue{"discontinue"};
  Program program = month_two_program();
  auto scratch = loaded_scratch(program.commands.add(discontinue, [](WriteTxn& txn) { Two::items(txn).remove(7); }));
  const auto refused = scratch.call(discontinue);
  REQUIRE(!refused);
  CHECK(model::error_as<model::Dangling>(refused.error()).value_or(model::Dangling()).key == "(1, 7)");
}

TEST_CASE("tpcc: each condition notices its kind of damage") {
  using Numbers = std::set<int>;
  CHECK(violated_after([](WriteTxn&) {}) == Numbers{});
  CHECK(violated_after([](WriteTxn& txn) { Two::warehouses(txn).update(1, [](Warehouse& row) { ++row.ytd; }); }) ==
        Numbers{1, 8});
  CHECK(violated_after([](WriteTxn& txn) {
          Two::districts(txn).update({1, 2}, [](District& row) { ++row.next_order; });
        }) == Numbers{2});
  CHECK(violated_after([](WriteTxn& txn) { Two::new_orders(txn).remove({1, 2, 9}); }) == Numbers{3, 5});
  CHECK(violated_after([](WriteTxn& txn) { Two::lines(txn).remove({1, 2, 9, 1}); }) == Numbers{4, 6});
  CHECK(violated_after([](WriteTxn& txn) {
          Two::lines(txn).update({1, 2, 9, 1}, [](Line& row) { row.delivered = 1; });
        }) == Numbers{7, 10, 12});
  CHECK(violated_after([](WriteTxn& txn) { Two::history(txn).remove(1); }) == Numbers{8, 9, 10});
}

}  // namespace
}  // namespace tpcc::test
