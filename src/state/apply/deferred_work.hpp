// Failures of entries that this member must act on later. None of this is replicated or durable.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <set>
#include <string>

namespace flotilla::state {

struct DeferredWork {
  /// The timers whose commands fired too early, and which therefore stay scheduled. A leader skips them until the
  /// schema or a member's program changes, or the next minute of log time begins. Thread: apply.
  std::set<std::string, std::less<>> early_timers;
  /// The index of the newest entry in which a migration step has failed. Thread: any.
  std::atomic<std::uint64_t> failed_step = 0;
};

}  // namespace flotilla::state
