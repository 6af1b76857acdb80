// A start applies the newest entries of the log again. Their commands must do what they did when they first ran. A real
// member runs in virtual time.
#include <doctest/doctest.h>

#include "flotilla/testing.hpp"
#include "support/supervised.hpp"

using namespace flotilla;
using namespace flotilla::sim;

namespace {

/// One member that ended without a checkpoint, and lost its redo log. One of its commands did something that it does not do any more.
struct Changed : Supervised {
  Changed() : Supervised(1, 1) {
    start(0);
    await_whole();
    write(0, 20);
    all[0]->misapply();
    for (int i = 0; i < 5; ++i) write(0, 1);
    all[0]->kill();
    all[0]->lose_redo_log();
    entry = all[0]->misapplied();
    REQUIRE(entry);
    all[0]->correct();
  }
  SimMember& member() { return *all[0]; }
  Index entry;
};

Commands program(std::string value) {
  return Commands().add("set", [value](WriteTxn& txn, const Args&) -> Result<Bytes> {
    txn.table("t").put("k", value);
    return Bytes();
  });
}

}  // namespace

TEST_SUITE_BEGIN("member.replay");

TEST_CASE("a start that would change what a command did is refused, and the program from before can go on (P8)") {
  Changed changed;
  for (int attempt = 0; attempt < 2; ++attempt) {
    const auto refused = changed.member().start();
    REQUIRE_FALSE(refused);
    CHECK(refused.error() == Errc::diverged);
    CHECK(mentions(refused.error().message(), "'append'"));
    CHECK(mentions(refused.error().message(), "entry " + std::to_string(changed.entry.value) + " of the log"));
  }
  changed.member().misapply(changed.entry);
  changed.start(0);
  changed.await_whole();
  changed.write(0, 20);
}

TEST_CASE("a refused start leaves no changed result in a checkpoint, even if it takes one after each entry (P8)") {
  Supervised members(1, 1);
  members.start(0);
  members.await_whole();
  members[0].misapply();
  members.write(0, 20);  // together, so the log has no digests between them
  members.write(0, 1);
  members.scheduler.run_for(1s);
  members[0].kill();
  members[0].lose_redo_log();
  const Index entry = members[0].misapplied();
  members[0].correct();
  members[0].options().batch_entries_max = 1;
  members[0].options().checkpoint_growth_bytes = 0;
  const auto refused = members[0].start();
  REQUIRE_FALSE(refused);
  CHECK(refused.error() == Errc::diverged);
  members[0].misapply(entry);
  members.start(0);
  members.await_whole();
  members.write(0, 20);
}

TEST_CASE("the new results of a changed command can be accepted, and the log names its call") {
  Changed changed;
  changed.member().options().accept_changed_replay = true;
  changed.warnings.clear();
  changed.start(0);
  REQUIRE(changed.warnings.size() == 1);
  CHECK(mentions(changed.warnings[0], "entry " + std::to_string(changed.entry.value) + ", a call of 'append'"));
  changed.member().kill();
  changed.member().options().accept_changed_replay = false;
  changed.start(0);
  changed.await_whole();
  changed.write(0, 20);
}

TEST_CASE(
    "no command runs again after a kill, even if a compacted copy has an older checkpoint than the database had") {
  Supervised members(1, 1);
  members[0].options().checkpoint_interval = 1ms;
  members.start(0);
  members.await_whole();
  for (int steps = 0; steps < 12; ++steps) {
    bool is_compacted = false;
    members[0].compact([&] { is_compacted = true; });
    const Duration resume_at = members.scheduler.now() + steps * 100us;
    members.scheduler.run_until([&] { return members.scheduler.now() >= resume_at; }, 1s);
    members[0].pause_backups(members.scheduler.now() + 2s);
    members.write(0, 5);
    members.scheduler.run_for(1s);
    REQUIRE(members.scheduler.run_until([&] { return is_compacted; }, 60s));
    const Index applied = members[0].status().applied_index;
    members[0].kill();
    Index oldest_run{UINT64_MAX};
    members[0].set_also([&](WriteTxn& txn) { oldest_run = std::min(oldest_run, txn.index()); });
    members.start(0);
    members[0].set_also({});
    CHECK(oldest_run > applied);
    members.await_whole();
  }
}

TEST_CASE("what a command did is known after an idle second, even if nothing was written after it") {
  Supervised members(1, 1);
  members.start(0);
  members.await_whole();
  members.write(0, 5);
  members[0].misapply();
  members.write(0, 1);
  members.scheduler.run_for(1s);
  members[0].kill();
  members[0].lose_redo_log();
  members[0].correct();
  const auto refused = members[0].start();
  REQUIRE_FALSE(refused);
  CHECK(refused.error() == Errc::diverged);
}

TEST_CASE("what a command did is known as soon as its caller has the result (P8)") {
  testing::Cluster cluster(program("old"), {.members = 1});
  REQUIRE(cluster.command(0, "set", {}));
  cluster.kill(0);
  cluster.set_program(0, program("new"));
  REQUIRE(cluster.start(0));
  CHECK(cluster.get(0, "t", "k").value() == "old");
}

TEST_CASE("after an idle second, even a power loss does not erase what a command did (E1)") {
  for (std::uint64_t seed = 1; seed <= 10; ++seed) {
    CAPTURE(seed);
    testing::Cluster cluster(program("old"), {.members = 1, .seed = seed});
    cluster.run_for(1s);  // for the first checkpoint
    REQUIRE(cluster.command(0, "set", {}));
    cluster.run_for(1s);
    cluster.lose_power(0);
    cluster.set_program(0, program("new"));
    CHECK_FALSE(cluster.start(0));
  }
}

TEST_SUITE_END();
