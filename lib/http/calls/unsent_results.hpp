// Takes the results of live queries from the threads for queries to the thread of their connection.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <deque>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <utility>

#include "http/exchange/exchange.hpp"

namespace flotilla::http {

/// Returns the interval of the heartbeats, which tell a client whether its results are current.
inline std::chrono::milliseconds heartbeat_interval(const HttpOptions& options) {
  return std::min(options.heartbeat, std::chrono::milliseconds(2000));
}
inline std::string heartbeat_of(const Status& status) {
  return status.not_ready.empty() ? "{}" : R"({"stale":)" + json(status.not_ready) + "}";
}

class ResultText;

/// Keeps only the newest result of each query, so a slow client skips some, and no handler waits for it. A handler must not own
/// this object, because the timer must not outlive the thread of the connection. Thread: any, except for wait_until().
class UnsentResults : public std::enable_shared_from_this<UnsentResults> {
 public:
  struct Message {
    std::uint64_t query = 0;
    std::string text;
    bool is_last = false;  ///< no further message follows for this query
    // A socket gets these in place of the text of a live result:
    std::shared_ptr<const ResultText> result = {};
    Index index = {};
    std::size_t result_bytes = 0;

    std::size_t bytes() const { return text.size() + result_bytes; }
  };

  explicit UnsentResults(AsioStream& client) : timer_(client.get_executor()), memory_(client.stream()) {}

  /// A new result takes the queue position of the one that it replaces, so a busy query cannot starve the others.
  void put(Message message) {
    const std::lock_guard lock(mutex_);
    if (has_ended_) return;
    const auto found = find(message.query);
    Message& place = found == waiting_.end() ? waiting_.emplace_back() : *found;
    std::swap(place, message);
    count(bytes_ + place.bytes() - message.bytes());
    memory_.is_expelled() ? end_locked() : wake_locked();
  }
  /// Removes the result that has waited longest, or that of one query.
  std::optional<Message> take(std::optional<std::uint64_t> query = std::nullopt) {
    const std::lock_guard lock(mutex_);
    const auto found = query ? find(*query) : waiting_.begin();
    if (found == waiting_.end()) return std::nullopt;
    Message message = std::move(*found);
    waiting_.erase(found);
    count(bytes_ - message.bytes());
    return message;
  }

  /// Drops all waiting results and all future ones. The connection must then close, or its client would mistake an old
  /// result for the current one.
  void end() {
    const std::lock_guard lock(mutex_);
    end_locked();
  }
  bool has_ended() const {
    const std::lock_guard lock(mutex_);
    return has_ended_;
  }

  /// Sleeps until `time`. It returns earlier if a result is waiting, and after end() or wake().
  asio::awaitable<void> wait_until(std::chrono::steady_clock::time_point time) {
    {
      const std::lock_guard lock(mutex_);
      if (std::exchange(is_woken_, false) || !waiting_.empty() || has_ended_) co_return;
      may_sleep_ = true;
    }
    timer_.expires_at(time);
    boost::system::error_code woken;
    auto token = asio::redirect_error(use_awaitable, woken);
    co_await timer_.async_wait(token);
  }
  void wake() {
    const std::lock_guard lock(mutex_);
    is_woken_ = !may_sleep_;
    wake_locked();
  }

 private:
  std::deque<Message>::iterator find(std::uint64_t query) {
    return std::ranges::find(waiting_, query, &Message::query);
  }
  void count(std::size_t bytes) { memory_.set(bytes_ = bytes); }
  void end_locked() {
    has_ended_ = true;
    waiting_.clear();
    count(0);
    wake_locked();
  }
  void wake_locked() {
    if (std::exchange(may_sleep_, false))
      asio::post(timer_.get_executor(), [self = shared_from_this()] { self->timer_.cancel(); });
  }

  asio::steady_timer timer_;  ///< used only on the thread of the connection
  mutable std::mutex mutex_;
  std::deque<Message> waiting_;
  std::size_t bytes_ = 0;  ///< the size of the texts in waiting_
  detail::HeldMemory memory_;
  bool may_sleep_ = false;
  bool is_woken_ = false;  ///< by another thread, before it began to sleep
  bool has_ended_ = false;
};

}  // namespace flotilla::http
