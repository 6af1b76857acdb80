// Which transfers of leadership the program refuses, and when the next member may be restarted.
#include "cli/online/quorum.hpp"

#include <doctest/doctest.h>

#include "cli/online/status.hpp"

namespace quorum_test {

using namespace flotilla;

TEST_SUITE_BEGIN("cli.quorum");

TEST_CASE("leadership goes only to a voter that reaches a majority") {
  Health health{.voters = 5, .working = 5};
  for (std::uint64_t id = 1; id <= 5; ++id) {
    Status status{.role = id == 1 ? Role::leader : Role::follower, .uptime = std::chrono::minutes(1)};
    health.members.push_back({.info = {NodeId{id}, "a", true}, .status = status, .works = true});
  }
  health.leader = health.members[0].info;
  const auto isolate = [&](std::size_t at) {  // it still reaches the leader
    for (std::uint64_t id = 2; id <= 5; ++id) {
      if (id != at + 1) health.members[at].status->unreachable.push_back(NodeId{id});
    }
  };
  CHECK(cli::choose_leader(health, std::nullopt).value() == std::nullopt);  // the leader chooses
  Health with_silent = health;
  with_silent.members[1] = {.info = health.members[1].info};
  CHECK(cli::choose_leader(with_silent, std::nullopt).value() == NodeId{3});
  isolate(1);
  CHECK_FALSE(cli::choose_leader(health, NodeId{2}));
  CHECK(cli::choose_leader(health, NodeId{4}).value() == NodeId{4});
  CHECK(cli::choose_leader(health, std::nullopt).value() == NodeId{3});
  isolate(2);
  isolate(3);
  CHECK_FALSE(cli::choose_leader(health, std::nullopt));
}

TEST_CASE("a learner that cannot reach a voter neither gets a vote nor replaces another voter") {
  Health health{.voters = 3, .working = 3};
  const MemberInfo voter{NodeId{4}, "m4", true};
  for (std::uint64_t id = 1; id <= 4; ++id) {
    Status status{.role = id == 1 ? Role::leader : Role::follower, .uptime = std::chrono::minutes(1)};
    status.members = {voter};
    health.members.push_back(
        {.info = {NodeId{id}, std::string("m").append(std::to_string(id)), id < 4}, .status = status, .works = true});
  }
  health.leader = health.members[0].info;
  CHECK(cli::check_links(health, NodeId{}, voter));
  health.members[3].status->unreachable = {NodeId{2}};
  CHECK(cli::check_links(health, NodeId{2}, voter));
  for (const NodeId old : {NodeId{}, NodeId{3}}) {
    const auto refused = cli::check_links(health, old, voter);
    REQUIRE_FALSE(refused);
    CHECK(refused.error().message().starts_with("m4 and m2"));
  }
}

TEST_CASE("no voter may fail if only one has room for new commands") {
  Health health{.voters = 5, .working = 5};
  for (std::uint64_t id = 1; id <= 5; ++id)
    health.members.push_back({.info = {NodeId{id}, "a", true}, .works = true, .has_room = id <= 2});
  const cli::Quorum all = cli::Quorum::of(health.members);
  CHECK(all.may_fail() == 1);
  CHECK(all.without(NodeId{5}).may_fail() == 1);
  CHECK(all.without(NodeId{1}).text() == "4 voters, and none may fail");
  CHECK_FALSE(all.without(NodeId{1}).without(NodeId{2}).has_room());
  CHECK(all.with_another().with_another().may_fail() == 3);
}

TEST_CASE("a wait ends only when a member that is a little behind has caught up, but not with later commands") {
  Health health{.condition = Condition::healthy};
  const MemberInfo leader{NodeId{1}, "a", true};
  for (const std::uint64_t committed : {100, 100, 90}) {
    const Status status{.leader = leader, .commit_index = Index{committed}, .applied_index = Index{committed}};
    health.members.push_back({.info = leader, .status = status, .works = true});
  }
  cli::CatchingUp catching_up;
  CHECK_FALSE(catching_up.is_complete(health));
  health.members[0].status->commit_index = Index{200};
  CHECK_FALSE(catching_up.is_complete(health));
  health.members[2].status->commit_index = Index{100};
  CHECK_FALSE(catching_up.is_complete(health));
  health.members[2].status->applied_index = Index{100};
  CHECK(catching_up.is_complete(health));
}

TEST_CASE("a wait ends only when all members are ready, and no change is unfinished") {
  Health health{.condition = Condition::degraded};
  const MemberInfo leader{NodeId{1}, "a", true};
  health.members.push_back({.info = leader, .status = Status{.leader = leader}, .works = true});
  Status& status = *health.members[0].status;
  CHECK(cli::CatchingUp().is_complete(health));
  SUBCASE("not ready") {
    status.not_ready = "it is catching up";
  }
  SUBCASE("a change") {
    status.next_members = {leader, {NodeId{2}, "b", true}};
  }
  CHECK_FALSE(cli::CatchingUp().is_complete(health));
}

TEST_CASE("a wait ends only when the followers have reached each other") {
  Health health{.condition = Condition::healthy};
  for (std::uint64_t id = 1; id <= 3; ++id) {
    const Status status{.leader = MemberInfo{NodeId{1}, "a", true}};
    health.members.push_back({.info = {NodeId{id}, "a", true}, .status = status, .works = true});
  }
  health.members[1].status->unreachable = {NodeId{3}};
  CHECK_FALSE(cli::CatchingUp().is_complete(health));
  health.members[2].info.voter = false;
  CHECK(cli::CatchingUp().is_complete(health));
}

TEST_SUITE_END();

}  // namespace quorum_test
