// Features, and when they are on.
#include "model/life.hpp"
#include "model/releases.hpp"

namespace flotilla::model_test::features {
namespace {

using namespace std::chrono_literals;
namespace one = releases::one;
namespace two = releases::two;

constexpr model::Feature fees{"fees"};
constexpr Command<int()> charge{"charge"};
constexpr Command<void()> charge_later{"charge_later"};

int fee_with(WriteTxn& txn) {
  return txn.has(fees) ? 1 : 0;
}

Commands bank(int (*fee)(WriteTxn&)) {
  Commands all;
  all.add(charge, [fee](WriteTxn& txn) {
    txn.table("charges").put(std::to_string(txn.index().value), std::to_string(fee(txn)));
    return fee(txn);
  });
  return all.add(charge_later, [](WriteTxn& txn) { txn.schedule_after(1min, charge()); });
}
Commands before_fees() {
  return bank([](WriteTxn&) { return 0; });
}
Commands with_fees() {
  return bank(fee_with).add(fees);
}
Commands only_with_fees() {
  return bank([](WriteTxn&) { return 1; }).add(model::finished(fees));
}

TEST_CASE("a feature is on while all voters have it") {
  Life db(before_fees(), 3);
  REQUIRE_OK(db.call(0, charge_later));
  for (std::size_t member = 0; member < 3; ++member) {
    CHECK(db.call(0, charge).value() == 0);
    REQUIRE_OK(db.open(with_fees(), member));
    CHECK(db.status(0).features.at(0).is_on == (member == 2));
    CHECK(db.status(0).features.at(0).waits_for.starts_with("the program of ") == (member < 2));
  }
  CHECK(db.call(0, charge).value() == 1);
  const std::size_t charges = db.txn().table("charges").size();
  db.run_for(1min);
  CHECK(db.txn().table("charges").size() == charges + 1);

  // This member misses calls with the feature, and comes back without it.
  db.close(2);
  CHECK(db.call(0, charge).value() == 1);
  db.set_program(2, before_fees());
  REQUIRE_OK(db.start(2));
  db.run_for(10s);
  CHECK(db.call(0, charge).value() == 0);
  CHECK(db.call(2, charge).value() == 0);
  CHECK(!db.status(0).features.at(0).is_on);
  CHECK(db.has_logged("runs with the feature 'fees', which this program has not registered"));
  REQUIRE_OK(db.settle());
}

TEST_CASE("a replay sees what its entry saw") {
  Life db(before_fees(), 3);
  db.close(2);
  CHECK(db.call(0, charge).value() == 0);
  REQUIRE_OK(db.start(2));
  REQUIRE_OK(db.open(with_fees(), 0));
  REQUIRE_OK(db.open(with_fees(), 1));
  db.close(2);
  for (int call = 0; call < 3; ++call) CHECK(db.call(0, charge).value() == 0);
  db.set_program(2, with_fees());
  REQUIRE_OK(db.start(2));
  db.run_for(5s);
  CHECK(db.call(2, charge).value() == 1);
  db.lose_power(1);
  REQUIRE_OK(db.settle());
  CHECK(!db.has_logged("which this program"));
}

TEST_CASE("a feature waits for the migration that it needs") {
  Life db(one::program(), 3);
  db.upgrade(two::program());
  CHECK(db.call(0, two::Api::edit, 1, "").value().edits == 100);
  CHECK(db.status(1).features.at(0).waits_for == "the migration of notes.added_edits");
  REQUIRE_OK(db.migrate(0));
  CHECK(db.call(0, two::Api::edit, 1, "").value().edits == 101);
  CHECK(testing::Scratch(two::program()).call(two::Api::edit, 1, "").value().edits == 101);
}

TEST_CASE("the status says when the old branches may go, and a program without them runs no call that needs them") {
  Options options;
  options.trailing_entries = 4;
  options.checkpoint_interval = 200ms;
  options.segment_bytes = 64U << 10;
  Commands padded = with_fees();
  padded.add("pad", [](WriteTxn&, const Args&) { return Bytes(); });
  Life db(before_fees(), 3, options);
  db.upgrade(padded);
  CHECK(db.call(0, charge).value() == 1);
  CHECK(db.status(0).features.at(0).needs_old_branches);
  for (int call = 0; call < 40; ++call) {
    REQUIRE_OK(db.command(0, "pad", {std::string(20'000, 'x')}));
    db.run_for(100ms);
  }
  CHECK(!db.status(0).features.at(0).needs_old_branches);
  CHECK(db.status(0).old_versions.empty());

  REQUIRE_OK(db.open(only_with_fees(), 0));
  CHECK(db.call(0, charge).value() == 1);
  REQUIRE_OK(db.call(0, charge_later));
  REQUIRE_OK(db.open(before_fees(), 1));
  CHECK_SAYS(db.call(1, charge), "a voter registers the feature 'fees' as finished, but it is off");
  const std::size_t charges = db.txn().table("charges").size();
  const Index before = db.status(0).last_index;
  db.run_for(90s);
  CHECK(db.status(0).last_index - before < 10);  // the timer waits without filling the log
  REQUIRE_OK(db.open(only_with_fees(), 1));
  CHECK(db.txn().table("charges").size() == charges + 1);
  REQUIRE_OK(db.settle());
}

TEST_CASE("a feature must be registered, with what its tables declare") {
  CHECK_SAYS(testing::Scratch(bank(fee_with)).call(charge), "the feature 'fees' is not registered");
  CHECK_SAYS(Commands().add(model::Feature(std::string_view())).check(), "a feature is named");
  CHECK_SAYS(Commands().add(fees, model::needs(two::notes, two::with_edits)).check(),
             "the feature 'fees' needs notes.added_edits");
  CHECK(with_fees().describe().size() == before_fees().describe().size());
  CHECK_SAYS(testing::Scratch(with_fees()).command("__feature fees", {}), "cannot be called");
}

}  // namespace
}  // namespace flotilla::model_test::features
