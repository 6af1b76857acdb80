// What watches of tables and live queries share. Both are streams of server-sent events.
#pragma once

#include <chrono>
#include <functional>
#include <optional>

#include "http/exchange/exchange.hpp"

namespace flotilla::http {

/// Answers a request for events with an error. A browser's EventSource gives up after an error status, but tries again after
/// an empty stream, so it gets that if the error may pass.
asio::awaitable<void> refuse_events(Exchange& exchange, const Error& why);

/// Begins the last answer of the connection. `gone` runs when the client has gone, possibly after the request has ended.
asio::awaitable<void> begin_events(Exchange& exchange, std::function<void()> gone);

/// Notices that no more changes will come, so that the client should turn to another member.
class Standstill {
 public:
  /// Call this for each heartbeat. True if the member has stopped, or has known no leader for a whole heartbeat.
  bool is_reached(const Exchange& exchange);

 private:
  std::optional<std::chrono::steady_clock::time_point> leaderless_since_;
  std::uint64_t leader_changes_ = 0;
};

}  // namespace flotilla::http
