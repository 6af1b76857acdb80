// When a member calls itself ready.
#include <algorithm>
#include <string>

#include <doctest/doctest.h>

#include "support/sim_members.hpp"

namespace flotilla::sim {
namespace {

using namespace std::chrono_literals;

bool is_ready(const SimMember& member) {
  return member.status().not_ready.empty();
}

TEST_SUITE_BEGIN("member.readiness");

TEST_CASE("a restarted member is ready only once it has applied what it had missed") {
  bool needs_snapshot = false;
  SUBCASE("from the log") {}
  SUBCASE("from a snapshot") {
    needs_snapshot = true;
  }
  Members members(needs_snapshot ? short_log : nullptr);
  SimMember& leader = *members.leader();
  SimMember& restarted = *members.follower();
  restarted.kill();
  leader.pad_commands(2000);
  members.write(leader, 3s);
  const Index missed = leader.status().commit_index;
  REQUIRE(restarted.start());
  restarted.pause_apply(members.scheduler.now() + 8s);
  CHECK_FALSE(members.scheduler.run_until([&] { return is_ready(restarted); }, 7s));
  CHECK(restarted.status().leader);
  CHECK(restarted.status().not_ready == "this member has not caught up with the leader");
  REQUIRE(members.scheduler.run_until([&] { return is_ready(restarted); }, 10s));
  CHECK(restarted.status().applied_index > missed);
  CHECK((restarted.snapshots_installed() > 0) == needs_snapshot);
}

TEST_CASE("members stay ready under load, but not one that falls behind") {
  Members members;
  SimMember& leader = *members.leader();
  SimMember& follower = *members.follower();
  for (int i = 0; i < 100; ++i) {
    members.write(leader, 100ms);
    REQUIRE(std::ranges::all_of(members.all, [](const auto& member) { return is_ready(*member); }));
  }
  follower.pause_disk(members.scheduler.now() + 6s);
  members.write(leader, 5s);
  CHECK_FALSE(is_ready(follower));
  CHECK(is_ready(leader));
  members.write(leader, 3s);
  CHECK(is_ready(follower));
}

TEST_CASE("rolling restarts that wait only for readiness keep the cluster writable") {
  Members members;
  for (std::size_t round = 0; round < 21; ++round) {
    SimMember& next = *members.all[round % 3];
    SimMember& caller = *members.all[(round + 2) % 3];  // the one that was restarted last
    next.close();
    REQUIRE(members.scheduler.run_until([&] { return !next.running(); }, 5s));
    for (int i = 0; i < 20; ++i) {
      const std::size_t before = members.history.succeeded();
      caller.append("list", false, 1s);
      REQUIRE(members.scheduler.run_until([&] { return members.history.succeeded() > before; }, 1s));
    }
    REQUIRE(next.start());
    next.pause_disk(members.scheduler.now() + 4s);
    REQUIRE(members.scheduler.run_until([&] { return is_ready(next); }, 20s));
  }
  CHECK_FALSE(members.history.first_broken());
}

TEST_SUITE_END();

}  // namespace
}  // namespace flotilla::sim
