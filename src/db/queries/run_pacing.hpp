// Decides when a live query may run again.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>

namespace flotilla::db {

/// Thread: that of its owner.
class RunPacing {
 public:
  using Clock = std::chrono::steady_clock;

  /// The minimum time from the end of one run to the next. All changes within it yield one result.
  static constexpr std::chrono::milliseconds pause_min{10};
  /// The time until a query runs again if it could not run, or if it has read something that the feed does not report.
  static constexpr std::chrono::milliseconds poll_interval{500};

  struct Run {
    /// Unlike the time on the clock, this does not grow while the machine is overloaded or the process is stopped.
    Clock::duration processor_time{};
    bool must_be_retried = false;
    std::ptrdiff_t waiting_queries = 0;  ///< others that wait for a run
    std::ptrdiff_t subscribers = 0;
  };

  void add_subscriber() { has_new_subscriber_ = true; }
  void begin_run() { has_new_subscriber_ = false; }
  void end_run(Clock::time_point now, const Run& run) {
    const auto for_load = run.waiting_queries * pause_per_query + run.subscribers * pause_per_subscriber;
    first_result_at_ = now + std::max<Clock::duration>(run.must_be_retried ? poll_interval : pause_min, for_load);
    update_at_ = std::max(first_result_at_, now + pause_per_processor_time * run.processor_time);
  }
  /// A new subscriber has no result yet, so it does not wait for the long pause of a slow query.
  Clock::time_point earliest_run() const { return has_new_subscriber_ ? first_result_at_ : update_at_; }

 private:
  /// Thousands of queries whose rows keep changing would take all processors. So the pause grows with the load. Both values are
  /// several times the cost of a small run or handler.
  static constexpr std::chrono::microseconds pause_per_query{40};
  static constexpr std::chrono::microseconds pause_per_subscriber{5};
  /// A few large queries would do that too. This leaves each one a tenth of a processor.
  static constexpr int pause_per_processor_time = 9;

  Clock::time_point first_result_at_;
  Clock::time_point update_at_;
  bool has_new_subscriber_ = false;
};

}  // namespace flotilla::db
