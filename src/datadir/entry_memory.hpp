// How much memory the entries of the log may take. docs/tuning.md, "Memory", has the whole budget.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>

#include "flotilla/options.hpp"

namespace flotilla::datadir {

/// Roughly what an entry needs in the queues of a member, besides its record.
inline constexpr std::size_t entry_overhead_bytes = 160;

/// For the entries that are applied next. One batch must be able to run while another waits for its confirmation.
inline std::size_t window_bytes(const Options& options) {
  return std::max(options.log_cache_bytes / 2, 2 * std::min(options.batch_bytes_max, SIZE_MAX / 4));
}

/// For all entries that could be read from the log again, including the window.
inline std::size_t cached_bytes(const Options& options) {
  return std::max(options.log_cache_bytes, window_bytes(options));
}

/// For the entries that wait for a majority or for the leader's disk. They come from the callers of all members.
inline std::size_t uncommitted_bytes(const Options& options) {
  return std::max<std::size_t>(options.pending_bytes_max, 16U << 20);
}

}  // namespace flotilla::datadir
