#include "net/links/link.hpp"

#include <algorithm>

#include <doctest/doctest.h>

#include "base/codec.hpp"
#include "base/crc32c.hpp"
#include "net/link_fixture.hpp"
#include "net/wire/frame.hpp"
#include "net/wire/hello.hpp"

namespace link_test {

TEST_SUITE_BEGIN("net.link");

TEST_CASE("both sides get the hello of the other, and then frames in order") {
  for (const std::size_t chunk : {std::size_t{1}, std::size_t{5}, std::size_t{65536}}) {
    CAPTURE(chunk);
    World world;
    world.network.weather.chunk_max = chunk;
    Listening far(world.network, world.scheduler, "far", {.local = hello_of(2)});
    far.on_frame = [&](LinkServer::ConnectionId id, ReceivedFrame frame) {
      CHECK(far.server->send(id, Frame{.type = frame.type, .parts = {frame.body}}));
    };
    Dialling link(world.near, {.address = "far:1", .local = hello_of(1), .expected = NodeId{2}});
    CHECK_FALSE(link.link->send(frame_of(1, "too early")));
    world.scheduler.run_for(1s);
    REQUIRE(link.link->up());
    REQUIRE(far.ups.size() == 1);
    CHECK(far.ups[0].second == hello_of(1));
    CHECK(link.ups == std::vector{hello_of(2)});
    std::vector<std::string> sent;
    for (int count = 0; count < 20; ++count) {
      sent.push_back(std::string(static_cast<std::size_t>(count) * 37, 'a'));
      CHECK(link.link->send(frame_of(1, sent.back())));
    }
    world.scheduler.run_for(5s);
    CHECK(link.frames == sent);
    CHECK(link.downs.empty());
    CHECK(far.server->connections() == 1);
  }
}

TEST_CASE("frames that a server sends while it accepts a member arrive after the server's hello") {
  World world;
  Listening far(world.network, world.scheduler, "far", {.local = hello_of(2)});
  far.on_up = [&](LinkServer::ConnectionId id, const Hello&) {
    CHECK(far.server->send(id, frame_of(9, "welcome")));
    return Result<void>();
  };
  Dialling link(world.near, {.address = "far:1", .local = hello_of(1)});
  world.scheduler.run_for(1s);
  CHECK(link.ups.size() == 1);
  CHECK(link.frames == std::vector<std::string>{"welcome"});
}

TEST_CASE("a member of another cluster is refused with the reason (D14)") {
  World world;
  Listening far(world.network, world.scheduler, "far", {.local = hello_of(2, 1, other_cluster)});
  Dialling link(world.near, {.address = "far:1", .local = hello_of(1)});
  world.scheduler.run_for(40ms);
  CHECK(far.ups.empty());
  CHECK_FALSE(link.link->up());
  REQUIRE(link.downs.size() == 1);
  CHECK(link.downs[0] == Errc::wrong_cluster);
  CHECK(link.downs[0].message().starts_with("refused by the other side"));
}

TEST_CASE("an empty member that has only chosen a cluster id does not claim to have a cluster") {
  World world;
  Listening far(world.network, world.scheduler, "far", {.local = hello_of(2, 1, other_cluster)});
  far.has_data = false;
  Dialling link(world.near, {.address = "far:1", .local = hello_of(1)});
  world.scheduler.run_for(40ms);
  CHECK(link.downs.at(0).message().find("belongs to no cluster yet") != std::string::npos);
}

TEST_CASE("a dialling member disconnects from a member of another cluster, even if that one accepts it") {
  World world;
  Listening far(world.network, world.scheduler, "far",
                {.local = hello_of(2, 1, other_cluster), .admit_unknown_cluster = true});
  Dialling joiner(world.near, {.address = "far:1", .local = hello_of(1, 1, {})});
  world.scheduler.run_for(1s);
  REQUIRE(joiner.ups.size() == 1);
  CHECK(joiner.ups[0].cluster_id == other_cluster);
  far.server->set_local(hello_of(2, 1, {}));
  Dialling member(world.near, {.address = "far:1", .local = hello_of(3)});
  world.scheduler.run_for(40ms);
  CHECK(member.ups.empty());
  REQUIRE_FALSE(member.downs.empty());
  CHECK(member.downs[0] == Errc::wrong_cluster);
}

TEST_CASE("a dialling member believes no member of another cluster, whatever that one accepts") {
  World world;
  Host far(world.network, world.scheduler, "far");
  Mux mux(far.loop, far.transport, {});
  REQUIRE(mux.listen("far:1"));
  std::unique_ptr<TestConnection> answered;
  REQUIRE(mux.add(Tag{}, [&](auto connection, const std::string&) {
    answered = std::make_unique<TestConnection>(std::move(connection));
    answered->send(encode_hello(hello_of(2, 1, other_cluster)));
  }));
  Dialling member(world.near, {.address = "far:1", .local = hello_of(3)});
  world.scheduler.run_for(40ms);
  CHECK(member.ups.empty());
  REQUIRE_FALSE(member.downs.empty());
  CHECK(member.downs[0] == Errc::wrong_cluster);
}

TEST_CASE("a member without a cluster is accepted only by services that allow it") {
  World world;
  Listening far(world.network, world.scheduler, "far", {.local = hello_of(2)});
  Dialling joiner(world.near, {.address = "far:1", .local = hello_of(1, 1, {})});
  world.scheduler.run_for(40ms);
  CHECK(far.ups.empty());
  REQUIRE_FALSE(joiner.downs.empty());
  CHECK(joiner.downs[0] == Errc::wrong_cluster);
}

TEST_CASE("a link disconnects if another member than expected answers (H17)") {
  World world;
  Listening far(world.network, world.scheduler, "far", {.local = hello_of(2)});
  Dialling link(world.near, {.address = "far:1", .local = hello_of(1), .expected = NodeId{3}});
  world.scheduler.run_for(40ms);
  CHECK(link.ups.empty());
  REQUIRE(link.downs.size() == 1);
  CHECK(link.downs[0] == Errc::wrong_cluster);
  CHECK(far.server->connections() == 0);
}

TEST_CASE("a member that dials itself is refused") {
  World world;
  Listening far(world.network, world.scheduler, "far", {.local = hello_of(1)});
  Dialling link(world.near, {.address = "far:1", .local = hello_of(1)});
  world.scheduler.run_for(40ms);
  CHECK(far.ups.empty());
  REQUIRE(link.downs.size() == 1);
  CHECK(link.downs[0] == Errc::wrong_cluster);
}

TEST_CASE("the reason of a refusal by the service reaches the dialling member") {
  World world;
  Listening far(world.network, world.scheduler, "far", {.local = hello_of(2)});
  far.on_up = [](auto, const Hello&) -> Result<void> { return fail(Errc::overloaded, "full house"); };
  Dialling link(world.near, {.address = "far:1", .local = hello_of(1)});
  world.scheduler.run_for(40ms);
  CHECK(link.ups.empty());
  REQUIRE_FALSE(link.downs.empty());
  CHECK(link.downs[0] == Errc::overloaded);
  CHECK(link.downs[0].message().ends_with("full house"));
  CHECK(far.server->connections() == 0);
  CHECK(far.downs.empty());
}

TEST_CASE("a later incarnation replaces the connection of an earlier one, and an earlier one is refused") {
  World world;
  Listening far(world.network, world.scheduler, "far", {.local = hello_of(2)});
  Dialling first(world.near, {.address = "far:1", .local = hello_of(1, 5)});
  world.scheduler.run_for(1s);
  Dialling twin(world.near, {.address = "far:1", .local = hello_of(1, 5)});
  world.scheduler.run_for(1s);
  CHECK(first.link->up());
  CHECK(twin.link->up());
  twin.link.reset();
  world.scheduler.run_for(1s);
  REQUIRE(far.server->connections() == 1);

  Dialling ghost(world.near, {.address = "far:1", .local = hello_of(1, 4)});
  world.scheduler.run_for(40ms);
  CHECK(ghost.ups.empty());
  ghost.link.reset();

  Dialling restarted(world.near, {.address = "far:1", .local = hello_of(1, 6)});
  world.scheduler.run_for(40ms);
  CHECK(restarted.link->up());
  CHECK_FALSE(first.link->up());
  CHECK(far.server->connections() == 1);
  CHECK(far.downs.size() == 2);
}

TEST_CASE("a service with too many connections closes the one that has been silent for longest") {
  World world;
  Listening far(world.network, world.scheduler, "far", {.local = hello_of(2), .connections_max = 3});
  std::vector<std::unique_ptr<Dialling>> links;
  const auto add = [&] {
    links.push_back(std::make_unique<Dialling>(
        world.near, Link::Options{.address = "far:1", .local = hello_of(10 + links.size())}));
    world.scheduler.run_for(10ms);
  };
  for (int count = 0; count < 3; ++count) add();
  CHECK(links[0]->link->send(frame_of(1, "speaks")));
  world.scheduler.run_for(10ms);
  add();
  CHECK(far.server->connections() == 3);
  CHECK(links[0]->link->up());
  CHECK_FALSE(links[1]->link->up());
  CHECK(links[2]->link->up());
  CHECK(links[3]->link->up());
}

TEST_CASE("unfinished frames of one service take at most the memory of eight frames of the largest size") {
  World world;
  constexpr std::size_t largest = 100'000;
  Listening far(world.network, world.scheduler, "far", {.local = hello_of(2), .limits = {.frame_bytes_max = largest}});
  std::string unfinished;
  for (const SharedBytes& part : to_wire(frame_of(1, std::string(largest, 'x')))) unfinished += part.view();
  unfinished.pop_back();
  std::vector<std::unique_ptr<TestConnection>> connections;
  for (std::uint64_t count = 0; count < 20; ++count) {
    connections.push_back(dial(world.scheduler, world.near, "far:1"));
    connections.back()->send(std::string(1, '\0') + encode_hello(hello_of(10 + count)) + unfinished);
    world.scheduler.run_for(100ms);
  }
  CHECK(far.server->connections() == 8);
  CHECK_FALSE(connections.back()->gone());
  connections.back()->send("x");
  world.scheduler.run_for(100ms);
  CHECK(far.frames.size() == 1);
}

TEST_CASE("both sides close a connection on which the other sends no hello in time") {
  World world;
  Listening far(world.network, world.scheduler, "far", {.local = hello_of(2), .limits = {.handshake_timeout = 1s}});
  const auto mute = dial(world.scheduler, world.near, "far:1");
  REQUIRE(mute);
  mute->send(std::string(1, '\0'));
  world.scheduler.run_for(900ms);
  CHECK_FALSE(mute->gone());
  world.scheduler.run_for(200ms);
  CHECK(mute->gone());

  Host deaf(world.network, world.scheduler, "deaf");
  std::vector<std::unique_ptr<TestConnection>> kept;
  Mux mux(deaf.loop, deaf.transport, {});
  REQUIRE(mux.listen("deaf:1").has_value());
  REQUIRE(mux.add(Tag{}, [&](auto connection,
                             auto) { kept.push_back(std::make_unique<TestConnection>(std::move(connection))); })
              .has_value());
  Dialling link(world.near, {.address = "deaf:1", .local = hello_of(1), .limits = {.handshake_timeout = 1s}});
  world.scheduler.run_for(1100ms);
  REQUIRE(link.downs.size() == 1);
  CHECK(link.downs[0] == Errc::timeout);
}

TEST_CASE("connections that send only the tag do not keep members out") {
  World world;
  Listening far(world.network, world.scheduler, "far", {.local = hello_of(2)});
  Dialling early(world.near, {.address = "far:1", .local = hello_of(3)});
  world.scheduler.run_for(100ms);
  std::vector<std::unique_ptr<TestConnection>> mute;
  for (int count = 0; count < 200; ++count) {
    mute.push_back(dial(world.scheduler, world.near, "far:1"));
    mute.back()->send(std::string(1, '\0'));
  }
  world.scheduler.run_for(100ms);
  CHECK(std::count_if(mute.begin(), mute.end(), [](const auto& connection) { return !connection->gone(); }) == 8);
  Dialling late(world.near, {.address = "far:1", .local = hello_of(1)});
  world.scheduler.run_for(100ms);
  CHECK(late.link->up());
  CHECK(early.link->up());
  CHECK(far.server->connections() == 2);
}

TEST_CASE("garbage or a frame before the hello closes the connection") {
  World world;
  Listening far(world.network, world.scheduler, "far", {.local = hello_of(2)});
  std::string early;
  for (const SharedBytes& part : to_wire(frame_of(1, "early"))) early += part.view();
  for (const std::string& garbage : {std::string("GET / HTTP/1.1\r\n\r\n"), std::string(64, '\xff'), early}) {
    const auto stranger = dial(world.scheduler, world.near, "far:1");
    REQUIRE(stranger);
    stranger->send(std::string(1, '\0') + garbage);
    world.scheduler.run_for(50ms);
    CHECK(stranger->gone());
    CHECK(stranger->received.empty());
  }
  CHECK(far.ups.empty());
  CHECK(far.frames.empty());
}

TEST_CASE("a member that speaks only a later protocol version is refused, and one that also speaks ours is accepted") {
  World world;
  Listening far(world.network, world.scheduler, "far", {.local = hello_of(2)});
  const auto speak = [&](std::uint16_t least, std::uint16_t most) {
    std::string block = encode_hello(hello_of(1));
    put_fixed(block.data() + 4, least);
    put_fixed(block.data() + 6, most);
    const std::string_view view = block;
    put_fixed(block.data() + 12, crc32c(view.substr(16), crc32c(view.substr(0, 12))));
    auto connection = dial(world.scheduler, world.near, "far:1");
    REQUIRE(connection);
    connection->send(std::string(1, '\0') + block);
    world.scheduler.run_for(50ms);
    return connection;
  };
  const auto later = speak(protocol_version_max + 1, protocol_version_max + 1);
  CHECK(later->gone());
  CHECK(later->received.find("one side speaks protocol versions") != std::string::npos);
  CHECK(far.ups.empty());
  CHECK_FALSE(speak(1, protocol_version_max + 1)->gone());
  CHECK(far.ups.size() == 1);
}

TEST_CASE("a frame that announces 4 GiB closes its connection and no other (H7)") {
  World world;
  Listening far(world.network, world.scheduler, "far", {.local = hello_of(2)});
  Dialling link(world.near, {.address = "far:1", .local = hello_of(1)});
  const auto bomber = dial(world.scheduler, world.near, "far:1");
  REQUIRE(bomber);
  bomber->send(std::string(1, '\0') + encode_hello(hello_of(3)));
  world.scheduler.run_for(100ms);
  REQUIRE(far.server->connections() == 2);
  std::string bomb;
  Encoder(bomb).u32(0xffffffff).u32(0).u8(3);
  bomber->send(bomb);
  world.scheduler.run_for(100ms);
  CHECK(bomber->gone());
  REQUIRE(far.downs.size() == 1);
  CHECK(far.downs[0].second == Errc::entry_too_large);
  CHECK(link.link->up());
  CHECK(far.server->connections() == 1);
}

TEST_CASE("a frame with a wrong checksum closes the connection and is not delivered") {
  World world;
  Listening far(world.network, world.scheduler, "far", {.local = hello_of(2)});
  const auto connection = dial(world.scheduler, world.near, "far:1");
  REQUIRE(connection);
  std::string frame;
  for (const SharedBytes& part : to_wire(frame_of(1, "hello"))) frame += part.view();
  frame.back() = 'x';
  connection->send(std::string(1, '\0') + encode_hello(hello_of(1)) + frame);
  world.scheduler.run_for(100ms);
  CHECK(connection->gone());
  CHECK(far.frames.empty());
  REQUIRE(far.downs.size() == 1);
  CHECK(far.downs[0].second == Errc::damaged);
}

TEST_CASE("a frame above the limit is not sent, and the unsent bytes for a slow reader are limited (H19)") {
  World world;
  Listening far(world.network, world.scheduler, "far", {.local = hello_of(2)});
  Dialling link(world.near, {.address = "far:1",
                             .local = hello_of(1),
                             .limits = {.frame_bytes_max = 1u << 20, .unsent_bytes_max = 2u << 20}});
  world.scheduler.run_for(1s);
  CHECK_FALSE(link.link->send(frame_of(1, std::string((1u << 20) + 1, 'x'))));
  world.network.stall("far");
  int sent = 0;
  while (link.link->send(frame_of(1, std::string(100'000, 'x')))) ++sent;
  CHECK(sent >= 20);
  CHECK(sent <= 23);
  CHECK(link.link->unsent_bytes() <= 2u << 20);
  world.scheduler.run_for(10ms);
  world.network.heal_all();
  world.scheduler.run_for(5s);
  CHECK(far.frames.size() == static_cast<std::size_t>(sent));
  CHECK(link.link->unsent_bytes() == 0);
}

TEST_CASE("a connection is closed when nothing arrives for the idle timeout, and only then (H11)") {
  World world;
  Listening far(world.network, world.scheduler, "far", {.local = hello_of(2), .limits = {.idle_timeout = 1s}});
  Dialling link(world.near, {.address = "far:1", .local = hello_of(1)});
  world.scheduler.run_for(100ms);
  for (int count = 0; count < 5; ++count) {
    CHECK(link.link->send(frame_of(1, "ping")));
    world.scheduler.run_for(600ms);
  }
  CHECK(far.downs.empty());
  world.scheduler.run_for(600ms);
  REQUIRE(far.downs.size() == 1);
  CHECK(far.downs[0].second == Errc::timeout);
}

TEST_CASE("a member that has moved is dialled at its new address") {
  World world;
  Listening old_place(world.network, world.scheduler, "far", {.local = hello_of(2)});
  Listening new_place(world.network, world.scheduler, "elsewhere", {.local = hello_of(2)});
  Dialling link(world.near, {.address = "far:1", .local = hello_of(1)});
  world.scheduler.run_for(1s);
  link.link->set_address("far:1");
  CHECK(link.link->up());
  link.link->set_address("elsewhere:1");
  CHECK_FALSE(link.link->up());
  CHECK(link.downs.empty());  // no event runs inside a call
  world.scheduler.run_for(100ms);
  CHECK(link.downs.size() == 1);
  CHECK(link.link->up());
  CHECK(old_place.server->connections() == 0);
  CHECK(new_place.server->connections() == 1);
}

TEST_CASE("a link may be destroyed from inside any of its events") {
  for (const int which : {0, 1, 2}) {
    CAPTURE(which);
    World world;
    Listening far(world.network, world.scheduler, "far", {.local = hello_of(2)});
    far.on_up = [&](LinkServer::ConnectionId id, const Hello&) {
      far.server->send(id, frame_of(1, "x"));
      far.server->send(id, frame_of(1, "y"));
      return Result<void>();
    };
    std::optional<Link> link;
    int events = 0;
    const auto destroy = [&](int now) {
      ++events;
      if (now == which) link.reset();
    };
    link.emplace(world.near.loop, world.near.transport, Link::Options{.address = "far:1", .local = hello_of(1)},
                 Link::Events{.up = [&](const Hello&) { destroy(0); },
                              .frame = [&](ReceivedFrame) { destroy(1); },
                              .down = [&](const Error&) { destroy(2); }});
    world.scheduler.run_for(100ms);
    world.network.reset("near", "far");
    world.scheduler.run_for(5s);
    CHECK_FALSE(link.has_value());
    CHECK(events == which + 1 + (which == 2 ? 1 : 0));
    CHECK(far.server->connections() == 0);
  }
}

TEST_CASE("a server may drop a connection, or be destroyed, from inside any of its events") {
  for (const bool whole : {false, true}) {
    for (const int which : {0, 1, 2}) {
      CAPTURE(whole);
      CAPTURE(which);
      World world;
      Listening far(world.network, world.scheduler, "far", {.local = hello_of(2)});
      const auto destroy = [&](LinkServer::ConnectionId id) {
        if (whole) {
          far.server.reset();
        } else {
          far.server->drop(id);
        }
      };
      if (which == 0) {
        far.on_up = [&](LinkServer::ConnectionId id, const Hello&) {
          destroy(id);
          return Result<void>();
        };
      }
      if (which == 1) far.on_frame = [&](LinkServer::ConnectionId id, const ReceivedFrame&) { destroy(id); };
      const auto connection = dial(world.scheduler, world.near, "far:1");
      REQUIRE(connection);
      std::string stream = std::string(1, '\0') + encode_hello(hello_of(1));
      for (int count = 0; count < 2; ++count) {
        for (const SharedBytes& part : to_wire(frame_of(1, "hello"))) stream += part.view();
      }
      connection->send(stream);
      world.scheduler.run_for(100ms);
      if (which == 2) far.server.reset();
      world.scheduler.run_for(100ms);
      CHECK(connection->gone());
      CHECK(far.frames.size() == static_cast<std::size_t>(which == 0 ? 0 : which));
    }
  }
}

TEST_CASE("two runs with the same seed are the same") {
  const auto run = [](std::uint64_t seed) {
    testing::SimScheduler scheduler(seed);
    testing::SimNetwork network(scheduler);
    network.weather.reset_chance = 0.02;
    network.weather.chunk_max = 40;
    Host near(network, scheduler, "near");
    Listening far(network, scheduler, "far", {.local = hello_of(2)});
    far.on_frame = [&](LinkServer::ConnectionId id, ReceivedFrame frame) {
      far.server->send(id, Frame{.type = 1, .parts = {frame.body}});
    };
    Dialling link(near, {.address = "far:1", .local = hello_of(1)});
    for (int count = 0; count < 300; ++count) {
      link.link->send(frame_of(1, std::string(100, 'x')));
      scheduler.run_for(10ms);
    }
    CHECK(link.ups.size() > 1);
    return std::pair(scheduler.steps(), link.frames.size());
  };
  CHECK(run(1) == run(1));
  CHECK(run(1) != run(2));
}

TEST_SUITE_END();

}  // namespace link_test
