#include "services/presence.hpp"

#include <doctest/doctest.h>

#include "net/support.hpp"
#include "services/support.hpp"

namespace presence_test {

using namespace flotilla;
using namespace flotilla::services;
using namespace flotilla::test;
using namespace std::chrono_literals;

TEST_SUITE_BEGIN("services.presence");

TEST_CASE("a roll call forgets the answer of a member that has stopped") {
  testing::SimScheduler scheduler;
  testing::SimNetwork network{scheduler};
  Host host{network, scheduler, "host"};
  net::Mux mux{host.loop, host.transport, {}};
  REQUIRE(mux.listen("host:1"));
  const std::vector<Request> requests{presence_request([](const net::Hello&) { return Presence(); })};
  auto asked = std::make_unique<Administration>(context_of(host, mux, {{1, 2}, NodeId{1}, 1, "host:1"}), requests);
  RollCall call(context_of(host, mux, {{}, NodeId{2}, 1, "host:2"}), {"host:1"}, [](const RollCall::Answers&) {});
  scheduler.run_for(1s);
  CHECK(call.answers().at("host:1").presence.has_value());
  asked.reset();
  scheduler.run_for(1s);
  CHECK_FALSE(call.answers().at("host:1").presence.has_value());
}

TEST_SUITE_END();

}  // namespace presence_test
