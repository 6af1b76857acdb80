// Timers whose commands have failed. Each has a row in the reserved table until it is retried or dropped
// (FORMAT.md#failed-timers).
//
// Members need not have the same rows: release 1.2 writes none, and the text of an exception may differ. So the outcome of
// an entry never depends on them. Only the revision is the same on all members.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "flotilla/detail/failed_timer.hpp"
#include "state/rows/rows.hpp"

namespace flotilla::state {

/// The values of the effect `end_timer` begin with one of these, unless they are empty.
enum class TimerEnd : char { failed = 1, forgotten = 2 };

/// How a timer has failed. Its views belong to the caller.
struct TimerFailure {
  std::uint64_t time = 0;
  Index index;
  std::uint16_t code = 0;
  std::string_view message;
  std::string_view parameters;  ///< see detail::FailedTimer
  std::string_view content;     ///< the row that the timer had
};
std::string encode(const TimerFailure& failure);
std::optional<TimerFailure> decode_timer_failure(std::string_view bytes);
std::string failed_timer_key(std::string_view id);

// These return LMDB's code. They pass over damaged rows, which the check of the reserved table reports.

int read_timer_failure(const Rows& rows, std::string_view id, std::optional<TimerFailure>& failure);
/// Stores an encoded TimerFailure.
int store_failed_timer(const Rows& rows, std::string_view id, std::string_view failure);
/// Removes the row if it exists, and makes `entry` the revision.
int remove_failed_timer(const Rows& rows, std::string_view id, Index entry);
int read_failed_timers_revision(const Rows& rows, std::uint64_t& revision);
/// An empty `command` selects all.
int list_failed_timers(const Rows& rows, std::string_view command, std::string_view after,
                       detail::FailedTimerPage& page);
int count_failed_timers(const Rows& rows, std::shared_ptr<const FailedTimerCounts>& counts);

/// Keeps the counts up to date without reading all rows again, of which there may be millions.
class FailedTimerChanges {
 public:
  /// To be called before a row is stored or removed. That change may still be undone.
  int note(const Rows& rows, std::string_view id);
  int apply_to(const Rows& rows, std::shared_ptr<const FailedTimerCounts>& counts);

 private:
  std::map<std::string, std::optional<std::string>> before_;  ///< the command that each id had
};

}  // namespace flotilla::state
