// Counts, failures and times of each command, query and route: see Metrics::calls.
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <map>
#include <mutex>
#include <string>
#include <string_view>
#include <utility>

#include "base/histogram.hpp"
#include "flotilla/error.hpp"
#include "flotilla/metrics.hpp"
#include "flotilla/types.hpp"

namespace flotilla {

/// Thread: any.
class CallStats {
 public:
  static constexpr std::string_view command = "command";
  static constexpr std::string_view query = "query";
  static constexpr std::string_view route = "route";

  class Series {
   public:
    Series(std::string_view kind, std::string_view name) : kind_(kind), name_(name) {}
    void add(Duration time) {
      const std::lock_guard lock(mutex_);
      times_.add(time);
    }
    /// A cheaper form for a series to which only one thread adds.
    void add_alone(Duration time) noexcept { times_.add(time); }

   private:
    friend class CallStats;
    const std::string kind_;
    const std::string name_;
    std::mutex mutex_;
    Histogram times_;
    std::atomic<std::uint64_t> failures_ = 0;
  };

  /// The result is valid as long as this object. So the name must be one that the program declares.
  Series& series(std::string_view kind, std::string_view name);
  /// `error` must not contain what a caller has sent.
  void add_failure(Series& series, std::string error);
  /// The same for a command. A member that catches up runs it long after the time of its entry.
  void add_failure(Series& series, std::string error, Index entry, LogTime time);
  /// Counts a failure, but leaves it out of the recent ones.
  static void add_expected_failure(Series& series) { ++series.failures_; }
  void report(Metrics& metrics) const;

  /// Returns the name of a typed error, or else that of the code.
  static std::string name_of(const Error& error);

 private:
  mutable std::mutex mutex_;
  std::deque<Series> all_;
  std::map<std::pair<std::string_view, std::string_view>, Series*> by_name_;  ///< the keys point into the series
  std::deque<Metrics::Failure> recent_failures_;
};

}  // namespace flotilla
