// The present time as the cluster sees it, for decisions that a member makes without a log entry, such as whether a
// token has expired. The clock of one machine may be wrong, so it is not enough for that.
#pragma once

#include <algorithm>
#include <chrono>
#include <mutex>
#include <optional>

#include "flotilla/txn.hpp"

namespace flotilla::member {

/// The Timekeeper sets it with each tick, and it runs on with the monotonic clock. Thread: any.
class AgreedTime {
 public:
  /// The two differ while this member is in doubt. Invariant: earliest <= latest.
  struct Bounds {
    LogTime earliest;  ///< the last time on which the members have agreed, plus the time that has passed since
    LogTime latest;    ///< what a clock shows that could be right, although no majority has confirmed it
  };

  void set(const Bounds& bounds) {
    const std::lock_guard lock(mutex_);
    bounds_ = bounds;
    set_at_ = std::chrono::steady_clock::now();
  }

  Bounds now() const {
    using std::chrono::microseconds;
    const LogTime clock = std::chrono::floor<microseconds>(std::chrono::system_clock::now());
    const std::lock_guard lock(mutex_);
    if (!bounds_) return {LogTime(), std::max(LogTime(), clock)};
    const auto passed = std::chrono::floor<microseconds>(std::chrono::steady_clock::now() - set_at_);
    LogTime earliest = bounds_->earliest + passed;
    // The agreed time lags a little, because messages take time. A clock that is this close to it is right.
    if (clock > earliest && clock <= earliest + tolerance) earliest = clock;
    const LogTime latest = bounds_->latest + passed;
    return {earliest, latest > earliest + tolerance ? latest : earliest};
  }

 private:
  /// Clocks are adjusted all the time, so a smaller difference is no reason for doubt.
  static constexpr std::chrono::seconds tolerance{1};

  mutable std::mutex mutex_;
  std::optional<Bounds> bounds_;
  std::chrono::steady_clock::time_point set_at_;
};

}  // namespace flotilla::member
