// Timers (WriteTxn::schedule()): commands that run later. Each has a row in the reserved table until it runs. Its id is
// the time at which it is due, and where in the log it began, so the rows are sorted by time.
//
// When a timer is due, the leader appends its command to the log. The entry names the timer. If its row no longer
// exists when the entry is applied, the command does not run. So it runs once, even if two leaders have appended it.
//
// A timer that commands must find again has a *tag* in place of its origin. A second row then leads from the tag to its time.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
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

/// The first byte of a tag. No log index begins with one of these.
enum class TimerOwner : std::uint8_t { key = 0x81, job, lease };
/// The tag of WriteTxn::reschedule().
std::string tag_of_key(std::string_view key);
std::string tag_of(TimerOwner owner, std::int64_t number);
inline std::string tagged_timer_id(std::uint64_t due, std::string_view tag) {
  return id_key({}, due).append(tag);
}
/// Returns the number of the job or the lease that owns this timer.
std::optional<std::int64_t> number_of(TimerOwner owner, std::string_view id);

// These three return LMDB's code.
int put_timer(const Rows& rows, std::string_view id, std::string_view content);
int remove_timer(const Rows& rows, std::string_view id);
/// Leaves `id` empty if no timer has this tag.
int find_tagged_timer(const Rows& rows, std::string_view tag, std::string& id);
/// Returns the key of the second row of this timer; nullopt if it has none.
std::optional<std::string> tag_key_of(std::string_view id);

bool is_sound_timer(std::string_view key, std::string_view value);

/// Finds out when the first timer is due; no_timer if there is none. Returns LMDB's code.
int first_due(const Rows& rows, std::uint64_t& time);

/// See ReadTxn::timers(). Leaves out those of the stored schema's steps, and the clock of the leases. Returns LMDB's code.
int list_timers(const Rows& rows, std::size_t count_max, std::string_view after, std::vector<ReadTxn::Timer>& timers);
/// Counts what list_timers() would list.
int count_timers(const Rows& rows, std::uint64_t count_max, std::uint64_t& count);

struct DueTimers {
  std::vector<SharedBytes> commands;  ///< the payloads of entries that run them, in order
  /// There may be more, from this key on; empty if the search ended with the last one that is due.
  std::string rest;
  std::uint64_t next = no_timer;  ///< when the first timer after them is due, if the search has come that far
  bool has_early_ones = false;    ///< it has passed over some; see DeferredWork
};
/// Finds timers that are due at `time`, from the key `from` on; empty: from the first one. `skips` says which timers
/// must not run now. One call looks at a limited number of timers.
Result<DueTimers> due_timers(const Rows& rows, std::uint64_t time, std::string_view from,
                             const std::function<bool(std::string_view id, std::string_view name)>& skips);

}  // namespace flotilla::state
