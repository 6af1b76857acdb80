// What happened on this member in the last second and in the last ten seconds, as differences of numbers that count since
// the start. So commands and reads do nothing for it.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <mutex>
#include <vector>

#include "base/executor.hpp"
#include "base/histogram.hpp"
#include "flotilla/metrics.hpp"

namespace flotilla::member {

/// Thread: loop, except for report().
class Recently {
 public:
  /// All since the start.
  struct Totals {
    Histogram::Counts commands{};  ///< by their time
    std::uint64_t applied_entries = 0;
    std::uint64_t reads = 0;
    std::uint64_t linearizable_reads = 0;
    Histogram::Counts syncs{};  ///< of the log
  };
  /// Whether a second has passed. Then add() needs the present totals.
  bool due(Duration now) const { return count_ == 0 || now - newest().at >= std::chrono::seconds(1); }
  void add(Duration now, const Totals& totals);
  /// Nothing happens any more, because this member has stopped.
  void end();
  /// Thread: any.
  void report(Metrics& metrics) const;
  /// The last ten minutes, second by second, the oldest first. Thread: any.
  std::vector<Recent> history() const;

 private:
  struct Sample {
    Duration at{};
    Totals totals;
  };
  static Recent difference(const Sample& older, const Sample& newer);
  const Sample& newest() const { return samples_[(count_ - 1) % samples_.size()]; }

  std::array<Sample, 11> samples_;  ///< a ring: one each second
  std::size_t count_ = 0;           ///< of all samples since the start
  mutable std::mutex mutex_;
  Recent second_;               // guarded by mutex_
  Recent ten_seconds_;          // guarded by mutex_
  std::deque<Recent> history_;  // guarded by mutex_
  /// The highest Recent::sync_p99 by the number of its ten seconds. Guarded by mutex_.
  std::map<std::int64_t, Duration> syncs_;
};

}  // namespace flotilla::member
