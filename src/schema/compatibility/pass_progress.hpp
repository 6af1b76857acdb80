// How far the pass over all rows is, if a start has left it to the running member.
#pragma once

#include <atomic>
#include <cstdint>

namespace flotilla::state {

/// Thread: any.
struct PassProgress {
  /// While this is set, the program has applied no entry and served no read.
  std::atomic<bool> is_pending = false;
  std::atomic<bool> is_cancelled = false;
  std::atomic<std::uint64_t> rows = 0;
  std::atomic<std::uint64_t> verified_rows = 0;
};

}  // namespace flotilla::state
