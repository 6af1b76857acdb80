// Timers (WriteTxn::schedule()): commands that run later. Each has a row in the reserved table until it runs. Its id is
// the time at which it is due, and where in the log it began, so the rows are sorted by time.
//
// When a timer is due, the leader appends its command to the log. The entry names the timer. If its row no longer
// exists when the entry is applied, the command does not run. So it runs once, even if two leaders have appended it.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.hpp"
#include "flotilla/error.hpp"
#include "flotilla/types.hpp"
#include "state/rows/rows.hpp"

namespace flotilla::state {

inline constexpr std::size_t timer_id_bytes = 24;

/// The key of the row is timer_prefix, then the id.
std::string timer_key(std::string_view id);
/// The log time at which a timer is due; 0 if the id is malformed.
std::uint64_t due_time(std::string_view id);

bool is_sound_timer(std::string_view key, std::string_view value);

/// Finds out when the first timer is due; no_timer if there is none. Returns LMDB's code.
int first_due(const Rows& rows, std::uint64_t& time);

/// See ReadTxn::timers(). Leaves out those of the stored schema's steps. Returns LMDB's code.
int list_timers(const Rows& rows, std::size_t count_max, std::string_view after, std::vector<ReadTxn::Timer>& timers);

struct DueTimers {
  std::vector<SharedBytes> commands;  ///< the payloads of entries that run them, in order
  /// There may be more, from this key on; empty if the search ended with the last one that is due.
  std::string rest;
  bool has_early_ones = false;  ///< it has passed over some; see DeferredWork
};
/// Finds timers that are due at `time`, from the key `from` on; empty: from the first one. `skips` says which timers
/// must not run now. One call looks at a limited number of timers.
Result<DueTimers> due_timers(const Rows& rows, std::uint64_t time, std::string_view from,
                             const std::function<bool(std::string_view id, std::string_view name)>& skips);

}  // namespace flotilla::state
