// Which transfers of leadership the program refuses.
#include "cli/quorum.hpp"

#include <doctest/doctest.h>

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
  isolate(1);
  CHECK_FALSE(cli::choose_leader(health, NodeId{2}));
  CHECK(cli::choose_leader(health, NodeId{4}).value() == NodeId{4});
  CHECK(cli::choose_leader(health, std::nullopt).value() == NodeId{3});
  isolate(2);
  isolate(3);
  CHECK_FALSE(cli::choose_leader(health, std::nullopt));
}

TEST_SUITE_END();

}  // namespace quorum_test
