// Commands change while the cluster runs: members get a new program one after the other. Real members run in virtual
// time.
#include <doctest/doctest.h>

#include "support/supervised.hpp"

using namespace flotilla;
using namespace flotilla::sim;

namespace {

struct Upgraded : Supervised {
  explicit Upgraded(std::size_t count = 3) : Supervised(1, count) {
    for (const auto& member : all) member->options().trailing_entries = 5;
    start_all();
    await_whole();
    write(0, 5);
  }
  /// Ends one member, and starts it with another program.
  void restart(std::size_t i, unsigned program) {
    all[i]->kill();
    all[i]->use_program(program);
    start(i);
    await_whole();
  }
  /// Gives all members program 2, and waits until the leader has applied that.
  void upgrade() {
    for (std::size_t i = 0; i < all.size(); ++i) restart(i, 2);
    write(0, 1);
    scheduler.run_for(100ms);
  }
  /// Calls commands on this member, and returns the version that was used.
  unsigned version(std::size_t through) {
    write(through, 5);
    return all[through]->append_version();
  }
};

}  // namespace

TEST_SUITE_BEGIN("member.versions");

TEST_CASE("the cluster uses the newest version of a command that all voters have (P2)") {
  Upgraded members;
  for (const std::size_t i : {0, 1, 2}) {
    CHECK(members.version(i) == 1);
    members.restart(i, 2);
  }
  members.write(2, 1);
  members.scheduler.run_for(100ms);
  CHECK(members.version(2) == 2);

  // The first member returns to the old program. Its log still contains version 2, which this program lacks.
  members.restart(1, 1);
  CHECK(members.version(1) == 1);
  for (const std::size_t i : {0, 2}) members.restart(i, 1);
  CHECK(members.version(0) == 1);
  members.check_equal();
}

TEST_CASE("a member whose program lacks a command of its log takes the records of another member (G12)") {
  Upgraded members;
  members.upgrade();
  members.write(0, 20);
  members.all[1]->kill();
  members.write(0, 20);
  members.all[1]->use_program(1);
  members.start(1);
  CHECK(members.version(1) == 1);
  CHECK(members[1].status().snapshots_installed == 0);
  members.check_equal();
}

TEST_CASE("a leader whose program lacks a command still sends its database to the only voter that can take over") {
  Upgraded members;
  members.upgrade();
  members[2].kill();
  for (int round = 0; members[0].status().first_index <= members[2].durable_end().second.next(); ++round) {
    REQUIRE(round < 100);
    members.write(0, 20);
    members.scheduler.run_for(31s);  // takes a checkpoint
  }
  members.write(0);
  members[0].kill();
  members[0].lose_redo_log();
  members.lose_disk(1);
  members[0].use_program(1);
  members.start(0);
  REQUIRE(members[0].status().applied_index < members[0].status().last_index);
  members.start(2);
  members.start(1);
  members.await_whole();
  members.write(0);
  members.check_equal();
}

TEST_CASE("a one-member database whose program lacks a command of its log is refused, and nothing is lost") {
  Upgraded member(1);
  member.restart(0, 2);
  member.write(0, 5);
  member.all[0]->kill();
  member.all[0]->lose_redo_log();
  member.all[0]->use_program(1);
  const auto refused = member.all[0]->start();
  REQUIRE_FALSE(refused);
  CHECK(refused.error() == Errc::unknown_command);
  CHECK(mentions(refused.error().message(), "'append@2'"));

  // After the new program has closed the database, the old one can open it.
  member.all[0]->use_program(2);
  member.start(0);
  member.await_whole();
  member.write(0, 5);
  member.close(0);
  member.all[0]->use_program(1);
  member.start(0);
  member.await_whole();
  CHECK(member.version(0) == 1);
}

TEST_CASE("a new cluster uses the newest version, even if a founder fails before it has recorded its commands") {
  Supervised members;
  for (const auto& member : members.all) member->use_program(2);
  members.start_all();
  REQUIRE(members.scheduler.run_until([&] { return members[0].core().holds_entries(); }, 60s));
  members[2].kill();
  members.write(0, 1);
  CHECK(members[0].append_version() == 2);
}

TEST_CASE("a new leader knows of an upgrade that it has not applied yet") {
  Upgraded members;
  for (const std::size_t i : {0, 1}) members.restart(i, 2);
  const auto elect = [&](std::size_t i) {
    members[0].change(services::Change::transfer(members[i].id()), 30s);
    REQUIRE(members.scheduler.run_until([&] { return members[i].status().role == Role::leader; }, 20s));
  };
  elect(0);
  members.write(1, 1);
  members[1].pause_apply(members.scheduler.now() + 100s);
  members.restart(2, 2);
  members.write(2, 1);
  members.scheduler.run_for(100ms);
  REQUIRE(members.version(0) == 2);
  elect(1);
  CHECK(members.version(0) == 2);
}

TEST_CASE("an old version is needed until the log no longer has it") {
  Upgraded members;
  CHECK(members.all[0]->status().old_versions.empty());
  members.upgrade();
  members.write(0, 1);
  CHECK(members.all[0]->status().old_versions == std::vector{OldVersion{"append", 1, true}});
  const auto trimmed = [&] {
    members.write(0, 100);
    return members.all[0]->status().old_versions == std::vector{OldVersion{"append", 1, false}};
  };
  for (int i = 0; i < 100 && !trimmed(); ++i) members.scheduler.run_for(1s);
  CHECK(trimmed());
  // After a rollback, the next call will use it again.
  members.restart(1, 1);
  members.scheduler.run_for(10s);
  CHECK(members.all[0]->status().old_versions == std::vector{OldVersion{"append", 1, true}});
}

TEST_SUITE_END();
