// When a link dials again after it has lost its connection, or could not make one.
#include <algorithm>

#include <doctest/doctest.h>

#include "net/link_fixture.hpp"

namespace link_test {

TEST_SUITE_BEGIN("net.link");

TEST_CASE("a link dials again after growing delays until the other member runs") {
  World world;
  Dialling link(world.near, {.address = "far:1", .local = hello_of(1)});
  world.scheduler.run_for(30s);
  REQUIRE(link.downs.size() > 10);
  for (std::size_t at = 1; at < link.down_at.size(); ++at) {
    CAPTURE(at);
    const Duration wait = link.down_at[at] - link.down_at[at - 1];
    const Duration base = std::min<Duration>(2s, 50ms * (1 << std::min<std::size_t>(at - 1, 6)));
    CHECK(wait >= base);
    CHECK(wait <= base * 3 / 2 + 1ms);
  }
  Listening far(world.network, world.scheduler, "far", {.local = hello_of(2)});
  world.scheduler.run_for(4s);
  CHECK(link.link->up());
}

TEST_CASE("two links with different seeds dial at different times") {
  World world;
  Dialling one(world.near, {.address = "far:1", .local = hello_of(1), .seed = 1});
  Dialling two(world.near, {.address = "far:1", .local = hello_of(1), .seed = 2});
  world.scheduler.run_for(20s);
  CHECK(one.down_at.back() != two.down_at.back());
}

TEST_CASE("a broken connection is reported once, and the link connects again soon") {
  World world;
  Listening far(world.network, world.scheduler, "far", {.local = hello_of(2)});
  Dialling link(world.near, {.address = "far:1", .local = hello_of(1)});
  world.scheduler.run_for(2s);
  REQUIRE(link.link->up());
  world.network.reset("near", "far");
  world.scheduler.run_for(1ms);
  CHECK_FALSE(link.link->up());
  CHECK(link.downs.size() == 1);
  CHECK(far.downs.size() == 1);
  world.scheduler.run_for(200ms);
  CHECK(link.link->up());
  CHECK(link.ups.size() == 2);
  CHECK(far.ups.size() == 2);
  CHECK(far.ups[0].first != far.ups[1].first);
}

TEST_CASE("a member that accepts connections and closes them is dialled after growing delays (H16)") {
  World world;
  Host far(world.network, world.scheduler, "far");
  Mux mux(far.loop, far.transport, {});
  REQUIRE(mux.listen("far:1").has_value());
  REQUIRE(mux.add(Tag{},
                  [](auto connection, auto) {
                    connection->send(bytes_of(encode_hello(hello_of(2))));
                    connection->finish();
                    static std::vector<std::unique_ptr<Connection>> kept;  // kept open until the end of the test run
                    connection.reset();
                  })
              .has_value());
  Dialling link(world.near, {.address = "far:1", .local = hello_of(1)});
  world.scheduler.run_for(20s);
  CHECK(link.downs.size() < 25);
}

TEST_CASE("dialling a host that does not answer times out, and the link dials again") {
  World world;
  world.network.partition("near", "far");
  Listening far(world.network, world.scheduler, "far", {.local = hello_of(2)});
  Dialling link(world.near, {.address = "far:1", .local = hello_of(1), .dial_timeout = 500ms});
  world.scheduler.run_for(510ms);
  REQUIRE(link.downs.size() == 1);
  CHECK(link.downs[0] == Errc::timeout);
  world.network.heal_all();
  world.scheduler.run_for(3s);
  CHECK(link.link->up());
}

TEST_CASE("a link connects immediately when a member that was away for long is heard of") {
  World world;
  Dialling link(world.near, {.address = "far:1", .local = hello_of(1)});
  world.scheduler.run_for(60s);
  Listening far(world.network, world.scheduler, "far", {.local = hello_of(2)});
  REQUIRE_FALSE(link.link->up());
  link.link->dial_soon();
  world.scheduler.run_for(2ms);
  CHECK(link.link->up());
  link.link->dial_soon();
  world.scheduler.run_for(1s);
  CHECK(far.ups.size() == 1);
}

TEST_CASE("a link connects over a long distance, however often it is told to dial soon") {
  // Each dial begins 600 ms late.
  struct Distant final : Transport {
    explicit Distant(Host& the_host) : host(the_host) {}
    Result<std::unique_ptr<Listener>> listen(const Address& address, AcceptEvents events) override {
      return host.transport.listen(address, std::move(events));
    }
    std::shared_ptr<void> dial(const Address& address, Duration timeout, DialDone done) override {
      const auto handle = std::make_shared<std::shared_ptr<void>>();
      host.loop.after(600ms, [this, weak = std::weak_ptr(handle), address, timeout, done] {
        if (const auto wanted = weak.lock()) *wanted = host.transport.dial(address, timeout, done);
      });
      return handle;
    }
    Host& host;
  };
  World world;
  Listening far(world.network, world.scheduler, "far", {.local = hello_of(2)});
  Distant distant(world.near);
  Link link(world.near.loop, distant, {.address = "far:1", .local = hello_of(1)},
            {.up = [](const Hello&) {}, .frame = [](ReceivedFrame) {}, .down = [](const Error&) {}});
  for (int i = 0; i < 20; ++i) {
    link.dial_soon();
    world.scheduler.run_for(100ms);
  }
  CHECK(link.up());
  CHECK(far.ups.size() == 1);
}

TEST_CASE("a dial that has waited through a network failure starts again when the member is heard of") {
  World world;
  Listening far(world.network, world.scheduler, "far", {.local = hello_of(2)});
  world.network.partition("near", "far");
  Dialling link(world.near, {.address = "far:1", .local = hello_of(1)});
  world.scheduler.run_for(60ms);
  world.network.heal_all();
  link.link->dial_soon();
  world.scheduler.run_for(2ms);
  CHECK(link.link->up());
}

TEST_CASE("a link dials at most every 50 ms, no matter how often its member is heard of") {
  World world;
  Dialling link(world.near, {.address = "far:1", .local = hello_of(1)});
  for (int count = 0; count < 5000; ++count) {
    link.link->dial_soon();
    world.scheduler.run_for(1ms);
  }
  CHECK(link.downs.size() > 50);
  CHECK(link.downs.size() <= 101);
}

TEST_CASE("a link is up within seconds after an outage, although TCP would retry only after a minute") {
  World world;
  world.network.weather.resend_doublings_max = 10;
  world.network.weather.user_timeout = std::chrono::hours(1);
  Listening far(world.network, world.scheduler, "far", {.local = hello_of(2)});
  Dialling link(world.near, {.address = "far:1", .local = hello_of(1)});
  world.scheduler.run_for(1s);
  REQUIRE(link.link->up());
  world.network.partition("near", "far");
  CHECK(link.link->send(frame_of(1, "lost")));
  world.scheduler.run_for(30s);
  CHECK_FALSE(link.link->up());
  world.network.heal_all();
  world.scheduler.run_for(4s);
  REQUIRE(link.link->up());
  CHECK(link.link->send(frame_of(1, "arrives")));
  world.scheduler.run_for(100ms);
  REQUIRE_FALSE(far.frames.empty());
  CHECK(far.frames.back().second == "arrives");
}

TEST_SUITE_END();

}  // namespace link_test
