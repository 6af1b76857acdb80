// The threads that run queries. Nothing else runs on them, so a slow query holds up only other queries.
#pragma once

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <deque>
#include <functional>
#include <mutex>
#include <optional>
#include <utility>
#include <vector>

#include "base/executor.hpp"
#include "flotilla/error.hpp"
#include "flotilla/thread.hpp"

namespace flotilla::db {

/// Thread: any.
class QueryPool {
 public:
  using Clock = std::chrono::steady_clock;
  /// Runs a task on another thread after a delay, unless the database is closed before.
  using Later = std::function<void(Duration, Task)>;
  struct Work {
    Clock::time_point deadline;  ///< for its beginning
    /// Is called exactly once: with nullptr on a thread of the pool, or anywhere with the reason why it must not run.
    std::function<void(const Error* refusal)> run;
  };

  QueryPool(unsigned threads_max, std::size_t waiting_max, Later later)
      : threads_max_(threads_max), waiting_max_(waiting_max), later_(std::move(later)) {}
  QueryPool(const QueryPool&) = delete;
  QueryPool& operator=(const QueryPool&) = delete;
  ~QueryPool() { stop(); }

  void submit(Work work);
  /// Refuses all work that has not begun, and waits for the rest. Requires: !is_current().
  void stop();
  bool is_stopped() const { return stopped_; }
  bool is_current() const;

 private:
  std::optional<Error> make_room();
  void serve();
  void end_late();

  const unsigned threads_max_;
  const std::size_t waiting_max_;
  const Later later_;
  std::atomic<bool> stopped_ = false;
  std::mutex mutex_;
  std::condition_variable arrived_;
  // Guarded by mutex_:
  std::deque<Work> waiting_;
  std::size_t busy_ = 0;
  bool looks_for_late_ = false;
  std::vector<detail::Thread> threads_;
};

}  // namespace flotilla::db
