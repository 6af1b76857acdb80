// A member must not take part in its cluster if its directory was replaced with an older copy, or if it runs twice.
// Three real members run in virtual time.
#include <doctest/doctest.h>

#include "services/consensus.hpp"
#include "support/outside_host.hpp"
#include "support/rounds.hpp"
#include "support/supervised.hpp"

using namespace flotilla;
using namespace flotilla::sim;

TEST_SUITE_BEGIN("member.rolled_back");

TEST_CASE("no acknowledged command is lost when a member's directory is replaced with an older copy (I5)") {
  Supervised members;
  members.start_all();
  members.await_whole();
  members.write(0);
  members.close(1);
  members[1].take_image();
  members.start(1);
  members.await_whole();
  members[2].kill();
  members.write(0, 100);
  members[1].kill();
  members[1].set_back();
  members.start(1);
  members.scheduler.run_for(10s);
  REQUIRE(members[1].status().fault);
  CHECK(*members[1].status().fault == Errc::rolled_back);
  // From here on, no running member knows that the copy is old.
  members[0].kill();
  members[1].kill();
  const auto again = members[1].start();
  REQUIRE_FALSE(again);
  CHECK(again.error() == Errc::rolled_back);
  members.start(2);
  members.scheduler.run_for(30s);
  CHECK_FALSE(members[2].status().leader);
  // The member returns with an empty directory and the same options.
  members.start(0);
  members.lose_disk(1);
  members.start(1);
  members.await_whole();
  members.write(1);
  members.check_equal();
}

TEST_CASE("an older copy of a member's directory is recognized even if it was started several times alone") {
  Supervised members;
  members.start_all();
  members.await_whole();
  members.close(1);
  members[1].take_image();
  members.start(1);
  members.await_whole();
  members.write(1);  // the cluster has recorded this run of the member
  members[2].kill();
  members.write(0, 100);
  members[1].kill();
  members[1].set_back();
  members[0].kill();
  for (int starts = 0; starts < 3; ++starts) {
    members.start(1);
    members.scheduler.run_for(3s);
    members[1].kill();
  }
  members.start(0);
  members.start(2);
  members.start(1);
  members.scheduler.run_for(10s);
  REQUIRE(members[1].status().fault);
  CHECK(*members[1].status().fault == Errc::rolled_back);
  REQUIRE(members[0].status().leader);
  CHECK(members[0].status().leader->id == members[0].id());
}

TEST_CASE("a restarted member does not vote before it has asked all running members whether its directory is old") {
  for (std::uint64_t seed = 1; seed <= flotilla::test::rounds(10); ++seed) {
    CAPTURE(seed);
    Supervised members(seed);
    members.start_all();
    members.await_whole();
    members.close(1);
    members[1].take_image();
    members.network.partition(members[2].host(), members[0].host());
    members.network.partition(members[2].host(), members[1].host());
    members.start(1);
    members.write(0, 50);
    members.scheduler.run_for(5s);
    members[1].kill();
    // At first it reaches only the member that lacks these commands, which needs one more vote to lead.
    members.network.heal(members[2].host(), members[1].host());
    members.network.partition(members[1].host(), members[0].host());
    members[1].set_back();
    members.start(1);
    members.scheduler.run_for(600ms);
    CHECK_FALSE(members[2].status().leader);
    members.network.heal(members[1].host(), members[0].host());
    members.scheduler.run_for(10s);
    REQUIRE(members[1].status().fault);
    CHECK(*members[1].status().fault == Errc::rolled_back);
    members.network.heal_all();
    members.lose_disk(1);
    members.start(1);
    members.await_whole();
    members.check_equal();
  }
}

TEST_CASE("if old copies took over the cluster, nothing is lost without a message (I5)") {
  constexpr std::string_view lost = "a majority of the members has lost acknowledged commands";
  unsigned stopped = 0;
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    CAPTURE(seed);
    Supervised members(seed);
    members.one_log = false;
    members.start_all();
    members.await_whole();
    members.write(0);
    members.close(0);
    members[0].take_image();
    members.close(1);
    members.start(0);
    members.write(0, 50);  // only members 0 and 2 have these
    const Index last = members[2].status().last_index;
    members.close(0);
    members.close(2);
    members[0].set_back();
    members.start(0);
    members.start(1);
    members.scheduler.run_for(10s);
    members.leader();
    members.warnings.clear();
    members.start(2);
    members.scheduler.run_for(60s);
    if (members[2].status().fault) {
      // The copies have committed entries of their own. The member with the lost commands stops.
      ++stopped;
      CHECK(mentions(members[2].status().fault->message(), lost));
      REQUIRE(members[1].status().no_leader);
      CHECK(mentions(members[1].status().no_leader->message(), lost));
      continue;
    }
    // Member 0 stopped first, because member 2 knows that it is a copy. Then member 1 gets the commands from member 2, or
    // cannot follow it and says so.
    const bool has_all = members[1].status().applied_index > last;
    const bool said = std::any_of(members.warnings.begin(), members.warnings.end(),
                                  [&](const std::string& line) { return mentions(line, lost); });
    if (!has_all && !said) members.fail_with("commands are lost, and no member says so");
  }
  CHECK(stopped > 0);
}

TEST_CASE("a member whose log lost acknowledged entries stops when it hears from the leader") {
  Supervised members;
  members.start_all();
  members.await_whole();
  const auto leads = [&](std::size_t i) { return members[i].status().role == Role::leader; };
  const std::size_t leader = leads(0) ? 0 : leads(1) ? 1 : 2;
  const std::size_t follower = (leader + 1) % 3;
  members.write(leader);
  members.scheduler.run_for(1s);
  members[follower].kill();
  members[follower].lose_newest_entries();
  members.start(follower);
  members.scheduler.run_for(2s);
  REQUIRE(members[follower].status().fault);
  CHECK(*members[follower].status().fault == Errc::rolled_back);
  CHECK(mentions(members[follower].status().fault->message(), "its log ends at"));
  members[follower].kill();
  const auto again = members[follower].start();
  REQUIRE_FALSE(again);
  CHECK(again.error() == Errc::rolled_back);
  members.lose_disk(follower);
  members.start(follower);
  members.await_whole();
  members.check_equal();
}

TEST_CASE("if two processes run as the same member, the cluster accepts only the one that it knows") {
  Members members;
  SimMember* const leader = members.leader();
  SimMember* const follower = members.follower();
  REQUIRE(leader != nullptr);
  OutsideHost copy(members);
  std::vector<Error> refusals;
  const auto connect = [&](std::uint64_t incarnation, std::uint64_t session) {
    refusals.clear();
    const net::Link link(copy.loop, copy.transport,
                         {.tag = services::consensus_tag,
                          .address = leader->address(),
                          .local = {leader->status().cluster_id, follower->id(), incarnation, {}, session},
                          .expected = leader->id()},
                         {.up = [](const net::Hello&) {},
                          .frame = [](auto) {},
                          .down = [&](const Error& why) { refusals.push_back(why); }});
    members.scheduler.run_for(1s);
    return link.up();
  };
  const std::uint64_t incarnation = follower->status().incarnation;
  CHECK(connect(incarnation, follower->session()));
  CHECK_FALSE(connect(incarnation, follower->session() + 1));
  REQUIRE_FALSE(refusals.empty());
  CHECK(refusals.front() == Errc::rolled_back);
  CHECK_FALSE(connect(incarnation - 1, follower->session()));
  CHECK_FALSE(follower->status().fault);
}

TEST_SUITE_END();
