// Snapshots and compactions while disks and threads are paused or members are killed. Three real members run in virtual
// time.
#include <doctest/doctest.h>

#include "support/sim_members.hpp"

using namespace flotilla;
using namespace flotilla::sim;
using namespace std::chrono_literals;

namespace {

/// Keeps a member down until the leader's log no longer has the entries that the member needs.
void leave_behind(Members& members, SimMember& away, SimMember& leader) {
  const Index had = away.status().last_index;
  away.kill();
  members.write(leader, 3s);
  REQUIRE(leader.status().first_index > had + 1);
  REQUIRE(away.start().has_value());
}

bool level(const SimMember& one, const SimMember& other) {
  return one.status().applied_index == other.status().applied_index;
}

}  // namespace

TEST_SUITE_BEGIN("member.installation");

TEST_CASE("entries that wait for a slow disk are not applied over a newer snapshot (F3)") {
  Members members(short_log);
  SimMember* const leader = members.leader();
  SimMember* const late = members.follower();
  REQUIRE(leader != nullptr);
  late->pause_disk(members.scheduler.now() + 20s);
  const Index durable = late->status().stable_index;
  members.write(*leader, 10s);
  CHECK(late->snapshots_installed() == 1);
  CHECK(late->status().applied_index > durable);
  members.scheduler.run_for(30s);
  CHECK_FALSE(late->status().fault);
  CHECK(level(*late, *leader));
}

TEST_CASE("the leader keeps its log for a member that receives a snapshot, so one snapshot is enough (F13)") {
  Members members(short_log);
  SimMember* const leader = members.leader();
  SimMember* const away = members.follower();
  REQUIRE(leader != nullptr);
  leave_behind(members, *away, *leader);
  away->pause_apply(members.scheduler.now() + 11s);
  members.write(*leader, 10s);
  CHECK(away->snapshots_installed() == 0);
  members.scheduler.run_for(10s);
  CHECK(away->snapshots_installed() == 1);
  CHECK(level(*away, *leader));
}

TEST_CASE("the log is kept until a compaction no longer needs it, however long that takes") {
  Members members(short_log);
  SimMember* const member = members.leader();
  REQUIRE(member != nullptr);
  bool compacted = false;
  const Index needed = member->status().applied_index;
  member->pause_copies(members.scheduler.now() + 20s);
  member->compact([&compacted] { compacted = true; });
  members.write(*member, 10s);
  REQUIRE_FALSE(compacted);
  REQUIRE(member->status().checkpoint_index > needed + 300);
  CHECK(member->status().first_index <= needed.next());
  members.write(*member, 20s);
  CHECK(compacted);
  CHECK(member->status().first_index > needed + 300);
}

TEST_CASE("a snapshot arrives even if the receiver's disk needs 90 s for each step") {
  Members members(short_log);
  SimMember* const leader = members.leader();
  SimMember* const away = members.follower();
  REQUIRE(leader != nullptr);
  leave_behind(members, *away, *leader);
  // The file is created, its one chunk is written, then the whole is verified and synced.
  for (int step = 0; step < 6; ++step) {
    away->pause_copies(members.scheduler.now() + 90s);
    members.scheduler.run_for(90s);
  }
  CHECK(away->snapshots_installed() == 1);
  CHECK(level(*away, *leader));
}

TEST_CASE("a snapshot is sent again if the member is killed before it has installed it (F12)") {
  Members members(short_log);
  SimMember* const leader = members.leader();
  SimMember* const away = members.follower();
  REQUIRE(leader != nullptr);
  leave_behind(members, *away, *leader);
  away->pause_apply(members.scheduler.now() + 60s);
  members.scheduler.run_for(5s);
  away->kill();
  REQUIRE(away->start().has_value());
  members.scheduler.run_for(20s);
  CHECK(away->snapshots_installed() == 1);
  CHECK(level(*away, *leader));
}

TEST_SUITE_END();
