#include "net/links/mux.hpp"

#include <deque>

#include <doctest/doctest.h>

#include "net/support.hpp"

namespace mux_test {

using namespace flotilla;
using namespace flotilla::test;
using namespace std::chrono_literals;
using flotilla::net::Mux;

namespace {

constexpr Tag member_tag = 0x00;  ///< of a service between members
constexpr Tag echo_tag = 0x80;

struct World {
  explicit World(StreamMuxOptions options = {}, unsigned reserved = 64)
      : mux(server.loop, server.transport, std::move(options), reserved) {
    REQUIRE(mux.listen("server:7000").has_value());
  }
  void collect(Tag tag) {
    REQUIRE(mux.add(tag,
                    [this](auto connection, std::string initial) {
                      taken.push_back(std::make_unique<TestConnection>(std::move(connection)));
                      taken.back()->received = std::move(initial);
                    })
                .has_value());
  }
  std::unique_ptr<TestConnection> connect(std::string first) {
    auto connection = dial(scheduler, client, "server:7000");
    REQUIRE(connection);
    if (!first.empty()) connection->send(std::move(first));
    return connection;
  }
  void settle() { scheduler.run_for(100ms); }

  testing::SimScheduler scheduler;
  testing::SimNetwork network{scheduler};
  Host server{network, scheduler, "server"};
  Host client{network, scheduler, "client"};
  Mux mux;
  std::vector<std::unique_ptr<TestConnection>> taken;
};

}  // namespace

TEST_SUITE_BEGIN("net.mux");

TEST_CASE("a tagged service gets all bytes after the first one, and a peeked service also the first one") {
  for (const std::size_t chunk : {std::size_t{1}, std::size_t{65536}}) {
    CAPTURE(chunk);
    World world;
    world.network.weather.chunk_max = chunk;
    world.collect(echo_tag);
    std::unique_ptr<TestConnection> http;
    REQUIRE(world.mux
                .add_peeked("GP",
                            [&](auto connection, std::string initial) {
                              http = std::make_unique<TestConnection>(std::move(connection));
                              http->received = std::move(initial);
                            })
                .has_value());
    const auto one = world.connect("\x80 hello");
    const auto two = world.connect("GET / HTTP/1.1");
    world.settle();
    REQUIRE(world.taken.size() == 1);
    CHECK(world.taken[0]->received == " hello");
    REQUIRE(http);
    CHECK(http->received == "GET / HTTP/1.1");
    CHECK(world.mux.stats().classified == 2);
    CHECK(world.mux.stats().open == 2);
  }
}

TEST_CASE("a connection with an unknown first byte is closed and counted (H2)") {
  World world;
  world.collect(echo_tag);
  const auto stranger = world.connect("\x81garbage");
  const auto tls = world.connect("\x16\x03\x01");
  const auto friendly = world.connect("\x80");
  world.settle();
  CHECK(stranger->gone());
  CHECK(tls->gone());
  CHECK_FALSE(friendly->gone());
  CHECK(world.mux.stats().unknown_tag == 2);
  CHECK(world.mux.stats().open == 1);
}

TEST_CASE("strangers cannot fill the log") {
  std::vector<std::string> lines;
  World world({.log_sink = [&](LogLevel, std::string_view line) { lines.emplace_back(line); }});
  const auto come = [&](int count) {
    for (; count > 0; --count) static_cast<void>(world.connect("\x81garbage"));
    world.scheduler.run_for(5s);
  };
  come(100);
  CHECK(lines.size() == 1);
  come(1);
  REQUIRE(lines.size() == 2);
  CHECK(lines[1].find("99 more since") != std::string::npos);
}

TEST_CASE("silent connections from one address take at most the places of that address (H6)") {
  World world({.connections_per_address_max = 4}, 2);
  std::vector<std::unique_ptr<TestConnection>> silent;
  for (int i = 0; i < 20; ++i) silent.push_back(world.connect(""));
  world.settle();
  CHECK(world.mux.stats().open == 6);
}

TEST_CASE("a silent client is closed at its deadline, and other clients do not wait for it (H1)") {
  World world({.classify_timeout = 2s});
  world.collect(echo_tag);
  const auto silent = world.connect("");
  world.scheduler.run_for(1s);
  const auto later = world.connect("");
  const auto talker = world.connect("\x80x");
  world.settle();
  CHECK(world.taken.size() == 1);
  CHECK_FALSE(silent->gone());
  world.scheduler.run_for(950ms);
  CHECK(silent->gone());
  CHECK_FALSE(later->gone());
  world.scheduler.run_for(1s);
  CHECK(later->gone());
  CHECK_FALSE(talker->gone());
  CHECK(world.mux.stats().classify_timeout == 2);
}

TEST_CASE("if too many connections are silent, the oldest of them is closed") {
  World world({.unclassified_max = 3});
  world.collect(echo_tag);
  std::vector<std::unique_ptr<TestConnection>> silent;
  for (int count = 0; count < 5; ++count) {
    silent.push_back(world.connect(""));
    world.settle();
  }
  CHECK(silent[0]->gone());
  CHECK(silent[1]->gone());
  CHECK_FALSE(silent[2]->gone());
  CHECK(world.mux.stats().refused == 2);
  CHECK(world.mux.stats().open == 3);
  const auto talker = world.connect("\x80");
  world.settle();
  CHECK_FALSE(talker->gone());
  CHECK(world.taken.size() == 1);
}

TEST_CASE("a flood of connections drops neither those of another host, nor those of a member") {
  World world({.unclassified_max = 4});
  world.collect(member_tag);
  std::size_t hosts = 1;
  SUBCASE("from one host") {}
  SUBCASE("from many hosts, after the member has connected once") {
    hosts = 20;
    const auto earlier = world.connect(std::string(1, member_tag));
    world.settle();
  }
  const auto slow = world.connect("");
  std::deque<Host> attackers;
  for (std::size_t i = 0; i < hosts; ++i)
    attackers.emplace_back(world.network, world.scheduler, "a" + std::to_string(i));
  std::vector<std::unique_ptr<TestConnection>> flood;
  for (std::size_t i = 0; i < 20; ++i) flood.push_back(dial(world.scheduler, attackers[i % hosts], "server:7000"));
  world.settle();
  CHECK(world.mux.stats().refused == 17);
  CHECK_FALSE(slow->gone());
}

TEST_CASE("the number of connections is limited, and applications cannot take the places of members (H6)") {
  World world({.connections_max = 4}, 2);
  world.collect(echo_tag);
  std::vector<std::unique_ptr<TestConnection>> members;
  REQUIRE(world.mux
              .add(member_tag,
                   [&](auto connection, std::string) {
                     members.push_back(std::make_unique<TestConnection>(std::move(connection)));
                   })
              .has_value());
  std::vector<std::unique_ptr<TestConnection>> clients;
  for (int count = 0; count < 4; ++count) {
    clients.push_back(world.connect("\x80"));
    world.settle();
  }
  CHECK(world.taken.size() == 2);
  CHECK_FALSE(clients[1]->gone());
  CHECK(clients[2]->gone());
  CHECK(clients[3]->gone());
  for (int count = 0; count < 3; ++count) {
    clients.push_back(world.connect(std::string(1, '\0')));
    world.settle();
  }
  CHECK(members.size() == 2);
  CHECK(clients.back()->gone());
  CHECK(world.mux.stats().open == 4);
  CHECK(world.mux.stats().refused == 3);

  world.taken.clear();  // frees their places
  world.settle();
  clients.push_back(world.connect("\x80"));
  world.settle();
  CHECK(world.taken.size() == 1);
}

TEST_CASE("silent connections cannot take the places of members") {
  World world({.connections_max = 4}, 2);
  world.collect(echo_tag);
  world.collect(member_tag);
  std::vector<std::unique_ptr<TestConnection>> clients;
  clients.push_back(world.connect("\x80"));
  clients.push_back(world.connect("\x80"));
  for (int count = 0; count < 6; ++count) clients.push_back(world.connect(""));
  world.settle();
  const auto member = world.connect(std::string(1, '\0'));
  world.settle();
  CHECK_FALSE(member->gone());
  CHECK(world.taken.size() == 3);
}

TEST_CASE("the clients of one address cannot take the places of other addresses") {
  World world({.connections_per_address_max = 2});
  world.collect(echo_tag);
  Host other(world.network, world.scheduler, "other");
  std::vector<std::unique_ptr<TestConnection>> clients;
  for (int count = 0; count < 3; ++count) {
    clients.push_back(world.connect("\x80"));
    world.settle();
  }
  CHECK(clients[2]->gone());
  CHECK(world.mux.stats().refused == 1);
  auto elsewhere = dial(world.scheduler, other, "server:7000");
  REQUIRE(elsewhere);
  elsewhere->send("\x80");
  world.settle();
  CHECK_FALSE(elsewhere->gone());
  CHECK(world.taken.size() == 3);
}

TEST_CASE("a member can connect from an address whose clients have taken all their places") {
  World world({.connections_per_address_max = 2}, 1);
  world.collect(echo_tag);
  world.collect(member_tag);
  std::vector<std::unique_ptr<TestConnection>> clients;
  for (int count = 0; count < 5; ++count) {
    clients.push_back(world.connect(count < 3 ? "\x80" : ""));
    world.settle();
  }
  CHECK(world.taken.size() == 2);
  const auto member = world.connect(std::string(1, '\0'));
  world.settle();
  CHECK_FALSE(member->gone());
  CHECK(world.taken.size() == 3);
}

TEST_CASE("a failed accept is counted, and the port still listens (H4)") {
  World world;
  world.collect(echo_tag);
  world.network.fail_accepts("server", 3);
  const auto client = world.connect("\x80x");
  world.scheduler.run_for(2s);
  CHECK(world.mux.stats().accept_errors == 3);
  CHECK(world.taken.size() == 1);
}

TEST_CASE("a service can claim only first bytes that are allowed and free") {
  World world;
  const net::ServiceHandler nothing = [](auto, auto) {};
  for (int byte = 0; byte < 256; ++byte) {
    CAPTURE(byte);
    const bool tagged = byte <= 0x08 || (byte >= 0x0e && byte <= 0x15) || byte >= 0x80;
    const bool peeked = (byte >= 0x0a && byte <= 0x0d) || (byte >= 0x20 && byte <= 0x7f);
    const char first = static_cast<char>(byte);
    CHECK(world.mux.add(static_cast<Tag>(byte), nothing).has_value() == tagged);
    CHECK(world.mux.add_peeked(std::string_view(&first, 1), nothing).has_value() == peeked);
  }
  CHECK(world.mux.add(0x80, nothing).error() == Errc::invalid_argument);
  CHECK(world.mux.add_peeked("*", nothing).error() == Errc::invalid_argument);
  CHECK(world.mux.add_peeked("", nothing).error() == Errc::invalid_argument);
  world.mux.remove(0x80);
  CHECK(world.mux.add(0x80, nothing).has_value());
}

TEST_CASE("connections to a removed service are closed, and removing a peeked service frees all its bytes") {
  World world;
  world.collect(echo_tag);
  REQUIRE(world.mux.add_peeked("GP", [](auto, auto) { FAIL("removed"); }).has_value());
  const auto before = world.connect("\x80");
  world.settle();
  world.mux.remove(echo_tag);
  world.mux.remove('G');
  const auto after = world.connect("\x80");
  const auto post = world.connect("POST");
  world.settle();
  CHECK_FALSE(before->gone());
  CHECK(after->gone());
  CHECK(post->gone());
  CHECK(world.mux.stats().unknown_tag == 2);
}

TEST_CASE("a client that disconnects before its first byte frees its place") {
  World world;
  const auto ending = world.connect("");
  ending->connection->finish();
  auto dropping = world.connect("");
  dropping.reset();
  const auto breaking = world.connect("");
  world.settle();
  world.network.reset("client", "server");
  world.settle();
  CHECK(world.mux.stats().open == 0);
}

TEST_CASE("closing the port drops connections without a first byte, and keeps those of services") {
  World world;
  world.collect(echo_tag);
  const auto silent = world.connect("");
  const auto talker = world.connect("\x80");
  world.settle();
  world.mux.close();
  world.settle();
  CHECK(silent->gone());
  CHECK_FALSE(talker->gone());
  Error why(Errc::closed);
  CHECK_FALSE(dial(world.scheduler, world.client, "server:7000", &why));
  CHECK(why == Errc::not_found);
}

TEST_CASE("a port refuses an address that is in use, and a second address") {
  World world;
  Mux second(world.server.loop, world.server.transport, {});
  CHECK(second.listen("server:7000").error() == Errc::address_in_use);
  CHECK(world.mux.listen("server:7001").error() == Errc::invalid_argument);
}

TEST_SUITE_END();

}  // namespace mux_test
