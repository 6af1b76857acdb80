// Notices that the client of a request has gone while the server works on the answer.
#pragma once

#include <memory>

#include "flotilla/detail/host.hpp"
#include "flotilla/detail/stream_limits.hpp"
#include "http/exchange/exchange.hpp"

namespace flotilla::http {

/// It reads nothing, so the connection can be kept alive. A client that has finished writing may still wait for its
/// answer, so it gets the first bytes of that, one at a time, until a write fails.
/// Thread: that of the connection.
class PresenceWatch {
 public:
  explicit PresenceWatch(Exchange& exchange);
  PresenceWatch(const PresenceWatch&) = delete;
  PresenceWatch& operator=(const PresenceWatch&) = delete;
  ~PresenceWatch();

  /// Any thread may call the result. It also returns true once this object is destroyed.
  detail::Abandoned abandoned() const;
  /// Ends the watch. Await this before you send the answer, because a stream takes one write at a time.
  asio::awaitable<void> finish();

 private:
  struct Shared;
  void look_later();
  void look();

  Exchange& exchange_;
  asio::steady_timer timer_;
  const std::shared_ptr<Shared> shared_;
  unsigned silent_rounds_ = 0;
};

}  // namespace flotilla::http
