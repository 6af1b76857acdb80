#include "member/requests/proposals.hpp"

#include <doctest/doctest.h>

#include "support/options.hpp"

#include <map>

#include "net/support.hpp"
#include "services/support.hpp"
#include "support/led_core.hpp"

namespace proposals_test {

using namespace flotilla;
using namespace std::chrono_literals;
using flotilla::member::Calls;
using flotilla::member::Done;
using flotilla::member::Proposals;
using flotilla::services::Refusal;

namespace {

const Proposals::Admit allow = [](raft::EntryType, const SharedBytes&) { return std::uint16_t{0}; };

struct World {
  /// A single member leads.
  explicit World(std::size_t members = 1, const raft::CoreOptions& options = {})
      : core(test::core_of(test::voters(members), options)) {
    if (members == 1) test::lead(core);
  }

  raft::Core core;
  const Options limits = test::pending_limits(1000, 100);
  Calls calls{7, limits};
  Proposals proposals{calls};
  std::map<std::uint64_t, Result<Bytes>> ended;

  std::uint64_t call(Duration deadline = 1s, std::string payload = "payload") {
    const auto sequence = std::make_shared<std::uint64_t>(0);
    Done done(Completion([this, sequence](Result<Bytes> result) { ended.emplace(*sequence, std::move(result)); }));
    *sequence = calls.begin(1, done).value().id.sequence;
    proposals.add({.sequence = *sequence, .payload = SharedBytes(std::move(payload)), .deadline = deadline});
    return *sequence;
  }
};

}  // namespace

TEST_SUITE_BEGIN("member.proposals");

TEST_CASE("no command is proposed before the client session is registered") {
  World world;
  const Index before = world.core.last_index();
  world.call();
  world.proposals.propose(world.core, 1, allow);
  CHECK(world.core.last_index() == before);
  world.proposals.add({.sequence = 0, .type = raft::EntryType::session, .payload = SharedBytes("s")});
  world.proposals.propose(world.core, 1, allow);
  CHECK(world.core.last_index() == before + 1);
  world.proposals.session_registered();
  world.proposals.propose(world.core, 1, allow);
  CHECK(world.core.last_index() == before + 2);
  CHECK_FALSE(world.proposals.has_undispatched());
}

TEST_CASE("an overloaded leader refuses a call only if no copy of it may be in a log") {
  World world(1, {.uncommitted_bytes_max = 1});
  world.proposals.session_registered();
  const std::uint64_t first = world.call();
  world.proposals.propose(world.core, 1, allow);  // not durable yet, so the leader accepts no other call
  world.proposals.dispatch_again();
  world.proposals.propose(world.core, 1, allow);
  CHECK_FALSE(world.ended.contains(first));
  CHECK(world.proposals.has_undispatched());

  world.proposals.forget({first});
  const std::uint64_t second = world.call();
  world.proposals.propose(world.core, 1, allow);
  REQUIRE(world.ended.contains(second));
  CHECK(world.ended.at(second).error() == Errc::overloaded);
}

TEST_CASE("at its deadline a call that was sent ends with outcome_unknown, and an unsent one is refused (C21)") {
  World world;
  world.proposals.session_registered();
  const auto sent = world.call(1s);
  world.proposals.propose(world.core, 1, allow);
  const auto unsent = world.call(1s);
  world.proposals.tick(999ms, true);
  CHECK(world.ended.empty());
  world.proposals.tick(1s, false);
  REQUIRE(world.ended.size() == 2);
  CHECK(world.ended.at(sent).error() == Errc::outcome_unknown);
  CHECK(world.ended.at(unsent).error() == Errc::no_leader);
}

TEST_CASE("a call that could not be dispatched ends with timeout, which means that it was not applied") {
  World world(3);
  world.proposals.session_registered();
  const auto call = world.call(1s);
  world.proposals.propose(world.core, 1, allow);
  CHECK(world.proposals.has_undispatched());
  world.proposals.tick(1s, true);
  CHECK(world.ended.at(call).error() == Errc::timeout);
}

TEST_CASE("a call that was sent twice is refused only if both copies were refused (C23)") {
  World world;
  world.proposals.session_registered();
  const auto call = world.call(1s);
  world.proposals.propose(world.core, 1, allow);  // attempt 1
  world.proposals.dispatch_again();
  world.proposals.propose(world.core, 1, allow);  // attempt 2
  world.proposals.refused({{call, 2, Errc::unknown_command, "no"}});
  CHECK(world.ended.empty());
  world.proposals.refused({{call, 1, Errc::unknown_command, "no"}});
  world.proposals.tick(1s, true);
  CHECK(world.ended.at(call).error() == Errc::timeout);  // both copies were refused, so the call was not applied
}

TEST_CASE("a final refusal of the only copy ends the call with the reason") {
  World world;
  world.proposals.session_registered();
  const auto call = world.call(1s);
  world.proposals.propose(world.core, 1, allow);
  world.proposals.refused({{call, 1, Errc::unknown_command, "no such thing"}});
  CHECK(world.ended.at(call).error() == Errc::unknown_command);
  CHECK(world.ended.at(call).error().message() == "no such thing");
}

TEST_CASE("a call that is refused because its receiver does not lead is sent again at the next tick") {
  World world;
  world.proposals.session_registered();
  const auto call = world.call(1s);
  world.proposals.propose(world.core, 1, allow);
  world.proposals.refused({{call, 1, Errc::not_leader, "not I"}});
  CHECK_FALSE(world.proposals.has_undispatched());
  world.proposals.tick(1ms, true);
  CHECK(world.proposals.has_undispatched());
  CHECK(world.ended.empty());
}

TEST_CASE("a large call that the leader keeps refusing is sent again at a limited rate") {
  World world;
  world.proposals.session_registered();
  const auto call = world.call(1h, std::string(1'000'000, 'x'));
  world.proposals.propose(world.core, 1, allow);  // this copy stays unsettled, so no refusal ends the call
  world.proposals.dispatch_again();
  std::uint64_t attempt = 1;
  for (Duration now{}; now < 300ms; now += 10ms) {
    if (world.proposals.has_undispatched()) {
      world.proposals.propose(world.core, 1, allow);
      world.proposals.refused({{call, ++attempt, Errc::map_full, "no room"}});
    }
    world.proposals.tick(now, true);
  }
  CHECK(attempt == 5);
  CHECK(world.ended.empty());
}

TEST_CASE("a call whose result arrived is not sent again") {
  World world;
  world.proposals.session_registered();
  const auto call = world.call(1s);
  world.proposals.propose(world.core, 1, allow);
  const Index last = world.core.last_index();
  static_cast<void>(world.calls.take(call));
  world.proposals.forget({call});
  world.proposals.dispatch_again();
  world.proposals.propose(world.core, 1, allow);
  CHECK(world.core.last_index() == last);
}

TEST_CASE("end_all() reports outcome_unknown only for calls that were sent") {
  World world;
  world.proposals.session_registered();
  const auto sent = world.call();
  world.proposals.propose(world.core, 1, allow);
  const auto unsent = world.call();
  world.proposals.end_all(Error(Errc::shutting_down, "the database was closed"));
  CHECK(world.ended.at(sent).error() == Errc::outcome_unknown);
  CHECK(world.ended.at(sent).error().message() ==
        "the database was closed; the command had been sent, and may still take effect");
  CHECK(world.ended.at(unsent).error() == Errc::shutting_down);
  CHECK(world.ended.at(unsent).error().message() == "the database was closed; the command was not sent");
  CHECK(world.calls.size() == 0);
}

TEST_CASE("a call whose command is not allowed is refused, unless a copy of the call may be in a log") {
  World world;
  world.proposals.session_registered();
  const Proposals::Admit lacking = [](raft::EntryType, const SharedBytes& payload) -> Result<std::uint16_t> {
    CHECK(payload.view() == "payload");
    return fail(Errc::unknown_command, "member 2 lacks it");
  };
  const auto sent = world.call();
  world.proposals.propose(world.core, 1, allow);
  const auto unsent = world.call();
  world.proposals.dispatch_again();
  const Index before = world.core.last_index();
  world.proposals.propose(world.core, 1, lacking);
  CHECK(world.core.last_index() == before);
  REQUIRE(world.ended.contains(unsent));
  CHECK(world.ended.at(unsent).error() == Errc::unknown_command);
  CHECK_FALSE(world.ended.contains(sent));
  world.proposals.tick(2s, true);
  CHECK(world.ended.at(sent).error() == Errc::outcome_unknown);
}

TEST_CASE("a call ends at its deadline, however many later calls have ended before it") {
  World world;
  const auto waiting = world.call(1s);
  for (int i = 0; i < 2000; ++i) {
    const auto answered = world.call(1h);
    static_cast<void>(world.calls.take(answered));
    world.proposals.forget({answered});
  }
  world.proposals.tick(1s, true);
  CHECK(world.ended.contains(waiting));
}

TEST_CASE("a call that the link to the leader did not accept ends with timeout, because it was never sent") {
  testing::SimScheduler scheduler;
  testing::SimNetwork network(scheduler);
  test::Host host(network, scheduler, "host");
  net::Mux leader_port(host.loop, host.transport, {});
  net::Mux follower_port(host.loop, host.transport, {});
  const MemberInfo leader{NodeId{2}, "host:2", true};
  REQUIRE(leader_port.listen(leader.address));
  const services::Forwarding receiver(test::context_of(host, leader_port, {{1, 2}, leader.id, 1, leader.address}), {});
  services::Context congested = test::context_of(host, follower_port, {{1, 2}, NodeId{1}, 1, "host:1"});
  congested.limits.unsent_bytes_max = 1;
  services::Forwarding forwarding(congested, {.link = [](bool) {}});
  forwarding.set_leader(&leader);
  REQUIRE(scheduler.run_until([&] { return forwarding.up(); }, 10s));

  World world(3);
  world.proposals.session_registered();
  const auto call = world.call(1s);
  world.proposals.forward(forwarding, 0s);
  CHECK(world.proposals.has_undispatched());
  world.proposals.tick(1s, true);
  CHECK(world.ended.at(call).error() == Errc::timeout);
}

TEST_SUITE_END();

}  // namespace proposals_test
