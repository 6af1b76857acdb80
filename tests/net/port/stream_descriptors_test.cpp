// How a port shares file descriptors with the rest of its process.
#include <filesystem>

#include <doctest/doctest.h>
#include <fcntl.h>

#include "net/port/port.hpp"
#include "net/stream_fixture.hpp"
#include "support/few_descriptors.hpp"

namespace stream_test {

using flotilla::test::DescriptorLimit;
using flotilla::test::FewDescriptors;

TEST_SUITE_BEGIN("net.stream");

TEST_CASE("a program that the host process starts inherits no descriptors") {
  StreamMux server = open();
  serve_echo(server);
  auto stream = server.dial(server.address(), echo_tag);
  REQUIRE(stream.has_value());
  REQUIRE(stream->write("x").has_value());
  REQUIRE(stream->read(1, patience).has_value());
  int sockets = 0;
  for (int fd = 3; fd < 256; ++fd) {
    int type = 0;
    socklen_t size = sizeof type;
    if (::getsockopt(fd, SOL_SOCKET, SO_TYPE, &type, &size) != 0) continue;
    ++sockets;
    CAPTURE(fd);
    CHECK((::fcntl(fd, F_GETFD) & FD_CLOEXEC) != 0);
  }
  CHECK(sockets >= 3);
}

TEST_CASE("a port still listens after the process has run out of descriptors (H5)") {
  StreamMux server = open();
  serve_echo(server);
  RawClient first(server.address());
  REQUIRE(eventually([&] { return server.stats().accepted == 1; }));
  std::optional<FewDescriptors> few(std::in_place, 1);  // enough for the client, but not for the server
  RawClient starved(server.address());
  starved.send("\x80hello");
  CHECK(eventually([&] { return server.stats().accept_errors > 0; }));
  std::this_thread::sleep_for(std::chrono::milliseconds(300));
  few.reset();
  CHECK(eventually([&] { return server.stats().classified == 1; }));
  CHECK(server.stats().accept_errors < 100);  // it waits between the attempts
}

TEST_CASE("a lack of descriptors for the first service thread closes the new connection, and nothing else (H23)") {
  std::atomic<unsigned> errors = 0;
  const auto count_errors = [&](LogLevel level, std::string_view) { errors += level == LogLevel::error ? 1 : 0; };
  StreamMux server = StreamMux::open({.listen = "127.0.0.1:0", .log_sink = count_errors}).value();
  serve_echo(server);
  RawClient starved(server.address());
  REQUIRE(eventually([&] { return server.stats().accepted == 1; }));
  std::optional<FewDescriptors> few(std::in_place, 0);
  starved.send("\x80hello");
  CHECK(starved.rest().empty());
  few.reset();
  CHECK(errors == 0);
  auto stream = server.dial(server.address(), echo_tag);
  REQUIRE(stream.has_value());
  REQUIRE(stream->write("x").has_value());
  CHECK(stream->read(1, patience).value() == "x");
}

TEST_CASE("a port leaves 128 descriptors of the process free, or half of them if there are fewer than 256") {
  for (const auto& [descriptors, connections] : {std::pair{100u, 50u}, {300u, 172u}}) {
    std::optional<DescriptorLimit> few(std::in_place, descriptors);
    StreamMux server = open();
    few.reset();
    std::mutex mutex;  // two threads serve
    std::vector<Stream> streams;
    const auto keep = [&](Stream stream) {
      const std::lock_guard lock(mutex);
      streams.push_back(std::move(stream));
    };
    REQUIRE(server.service(echo_tag, keep).has_value());
    std::vector<std::unique_ptr<RawClient>> clients;
    for (unsigned count = 1; count <= connections + 10; ++count) {
      clients.push_back(std::make_unique<RawClient>(server.address()));
      clients.back()->send("\x80");
      REQUIRE(eventually([&] { return server.stats().classified + server.stats().refused == count; }));
    }
    CHECK(server.stats().open == connections);
    server.close();
  }
}

TEST_SUITE_END();

}  // namespace stream_test
