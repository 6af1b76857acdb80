// Connections and hosts for tests with a simulated network.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "net/links/link.hpp"
#include "net/links/mux.hpp"
#include "testing/sim_loop.hpp"
#include "testing/sim_transport.hpp"

namespace flotilla::test {

/// A connection that records its events.
struct TestConnection final : net::ConnectionHandler {
  explicit TestConnection(std::unique_ptr<net::Connection> the_connection) : connection(std::move(the_connection)) {
    connection->start(*this);
    connection->resume();
  }
  void on_data(std::string_view bytes) override { received += bytes; }
  void on_end() override { ended = true; }
  void on_closed(const Error& error) override { closed = error; }
  void on_drained() override { ++drained; }
  void send(std::string bytes) { connection->send(SharedBytes(std::move(bytes))); }
  bool gone() const { return ended || closed.has_value(); }

  std::unique_ptr<net::Connection> connection;
  std::string received;
  bool ended = false;
  int drained = 0;
  std::optional<Error> closed;
};

/// A simulated host with a loop and a network.
struct Host {
  Host(testing::SimNetwork& network, testing::SimScheduler& scheduler, std::string name)
      : loop(scheduler), transport(network, loop, std::move(name)) {}
  testing::SimLoop loop;
  testing::SimTransport transport;
};

/// Dials from `host` and waits. Returns nullptr and sets `why` if the dial fails.
inline std::unique_ptr<TestConnection> dial(testing::SimScheduler& scheduler, Host& host, const Address& address,
                                            Error* why = nullptr) {
  std::unique_ptr<TestConnection> connection;
  bool ended = false;
  const auto handle = host.transport.dial(address, std::chrono::seconds(5), [&](auto result) {
    ended = true;
    if (result) {
      connection = std::make_unique<TestConnection>(std::move(*result));
    } else if (why != nullptr) {
      *why = result.error();
    }
  });
  scheduler.run_until([&] { return ended; });
  return connection;
}

inline SharedBytes bytes_of(std::string text) {
  return SharedBytes(std::move(text));
}

inline net::Frame frame_of(std::uint8_t type, std::string body) {
  net::Frame frame{.type = type};
  if (!body.empty()) frame.parts.push_back(bytes_of(std::move(body)));
  return frame;
}

}  // namespace flotilla::test
