#include "services/forwarding.hpp"

#include <doctest/doctest.h>

#include "flotilla/detail/cause.hpp"
#include "net/support.hpp"
#include "services/support.hpp"

namespace forwarding_test {

using namespace flotilla;
using namespace flotilla::services;
using namespace flotilla::test;
using namespace std::chrono_literals;

namespace {

/// A member that forwards calls, and counts those that it receives.
struct Forwarder {
  Forwarder(testing::SimNetwork& network, testing::SimScheduler& scheduler, NodeId id, const std::string& name)
      : info{id, name + ":1", true}, host(network, scheduler, name) {
    REQUIRE(mux.listen(info.address));
  }
  std::vector<Refusal> take(const std::vector<ForwardedCall>& calls) {
    received += calls.size();
    return refusals;
  }

  const MemberInfo info;
  Host host;
  net::Mux mux{host.loop, host.transport, {}};
  std::size_t received = 0;
  std::vector<Refusal> refusals;  ///< that it sends, or has got
  Forwarding service{context_of(host, mux, {{1, 2}, info.id, 1, info.address}),
                     {.calls = [this](const auto& calls) { return take(calls); },
                      .refused = [this](const auto& got) { refusals = got; },
                      .link = [](bool) {}}};
};

struct World {
  void forward(const Forwarder& to, std::size_t count, raft::EntryType type = raft::EntryType::command) {
    follower.service.set_leader(&to.info);
    REQUIRE(scheduler.run_until([this] { return follower.service.up(); }, 10s));
    const std::vector<ForwardedCall> calls(count, {.type = type, .payload = bytes_of("call")});
    CHECK(follower.service.send(calls) == count);
    scheduler.run_for(1s);
  }

  testing::SimScheduler scheduler;
  testing::SimNetwork network{scheduler};
  Forwarder leader{network, scheduler, NodeId{1}, "leader"};
  Forwarder follower{network, scheduler, NodeId{2}, "follower"};
};

}  // namespace

TEST_SUITE_BEGIN("services.forwarding");

TEST_CASE("the leader receives all calls, even if they need several frames") {
  World world;
  world.forward(world.leader, 3000);
  CHECK(world.leader.received == 3000);
}

TEST_CASE("a refusal arrives with its causes") {
  World world;
  world.leader.refusals = {{1, 1, Errc::disk_full, "no", detail::Cause::file_limit}};
  world.forward(world.leader, 1);
  const Error error = world.follower.refusals.at(0).error();
  CHECK(error == Errc::disk_full);
  CHECK(detail::cause_of(error).has(detail::Cause::file_limit));
}

TEST_CASE("a follower cannot forward entries that only a leader may make") {
  World world;
  world.forward(world.leader, 1, raft::EntryType::configuration);
  world.forward(world.leader, 1, raft::EntryType::noop);
  CHECK(world.leader.received == 0);
}

TEST_CASE("calls go to the new address of a leader that has moved") {
  World world;
  world.forward(world.leader, 1);
  Forwarder moved(world.network, world.scheduler, world.leader.info.id, "moved");
  world.forward(moved, 1);
  CHECK(moved.received == 1);
}

TEST_SUITE_END();

}  // namespace forwarding_test
