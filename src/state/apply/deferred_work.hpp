// Failures of entries that this member must act on later. None of this is replicated or durable.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <mutex>
#include <set>
#include <string>

#include "state/values/logged_findings.hpp"

namespace flotilla::state {

/// The numbers that this member has seen cut off, for as long as they may be missing from the log. Thread: any.
class SeenTruncations {
 public:
  void add(std::uint64_t entry, const Truncation& truncation) {
    const std::lock_guard lock(mutex_);
    add_truncation(seen_, entry, truncation);
  }
  /// The runs of these entries were dropped.
  void forget_from(std::uint64_t entry) {
    const std::lock_guard lock(mutex_);
    seen_.erase(seen_.lower_bound(entry), seen_.end());
  }
  Truncations missing_from(const Truncations& logged) const {
    const std::lock_guard lock(mutex_);
    std::erase_if(seen_, [&](const auto& one) {
      return logged.contains(one.first) || (logged.size() == truncations_max && one.first < logged.begin()->first);
    });
    return seen_;
  }

 private:
  mutable std::mutex mutex_;
  mutable Truncations seen_;
};

struct DeferredWork {
  /// The timers whose commands fired too early, and which therefore stay scheduled. A leader skips them until the
  /// schema or a member's program changes, or the next minute of log time begins. Thread: apply.
  std::set<std::string, std::less<>> early_timers;
  /// The index of the newest entry in which a migration step has failed. Thread: any.
  std::atomic<std::uint64_t> failed_step = 0;
  SeenTruncations truncations;
};

}  // namespace flotilla::state
