// Holds the handler of a live query, on a member or in a client. It runs one call at a time, and skips a result that has not changed.
#pragma once

#include <atomic>
#include <cstdint>
#include <mutex>
#include <optional>
#include <thread>
#include <utility>

#include <xxhash.h>

#include "base/log_sink.hpp"
#include "flotilla/answer.hpp"
#include "net/port/stream_gate.hpp"

namespace flotilla::client {

/// Thread: any.
class AnswerSlot {
 public:
  explicit AnswerSlot(model::AnswerHandler<Bytes> handler) : handler_(std::move(handler)) {}

  using Hash = std::pair<std::uint64_t, std::uint64_t>;
  static Hash hash_of(const Result<model::Answer<Bytes>>& answer) {
    const std::string& bytes = answer ? answer->value : answer.error().message();
    const XXH128_hash_t hash =
        XXH3_128bits_withSeed(bytes.data(), bytes.size(), answer ? 0 : answer.error().code().value());
    return {hash.high64, hash.low64};
  }

  /// These call the handler, unless its last call had the same result, or the slot is closed.
  void deliver(const Result<model::Answer<Bytes>>& answer, const LogSink& log_sink) {
    deliver(answer, hash_of(answer), log_sink);
  }
  void deliver(const Result<model::Answer<Bytes>>& answer, const Hash& hash, const LogSink& log_sink) {
    const std::lock_guard lock(mutex_);
    if (is_closed_ || std::exchange(last_, hash) == hash) return;
    running_thread_ = std::this_thread::get_id();
    if (const auto thrown = net::thrown_by([&] { handler_(answer); }))
      log_line(log_sink, LogLevel::error, "the handler of a live query has thrown: {}", *thrown);
    running_thread_ = std::thread::id();
  }
  bool is_running() const { return running_thread_.load() != std::thread::id(); }
  /// Ends all deliveries. Waits until the handler is not running, unless the handler itself is the caller.
  void close() {
    is_closed_ = true;
    if (running_thread_ == std::this_thread::get_id()) return;
    model::AnswerHandler<Bytes> last;  // destroyed after the lock is released, because it may own the live query
    const std::lock_guard lock(mutex_);
    last.swap(handler_);
  }

 private:
  std::mutex mutex_;  ///< guards the next two
  model::AnswerHandler<Bytes> handler_;
  std::optional<Hash> last_;  ///< of the last result. Only its hash is kept, because a result may have 4 MiB
  std::atomic<std::thread::id> running_thread_;  ///< the thread that is running the handler, if any
  std::atomic<bool> is_closed_ = false;
};

}  // namespace flotilla::client
