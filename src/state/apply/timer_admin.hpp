// What `flotilla timers` runs on a member: queries that list timers, and commands that cancel, retry and drop them.
// FORMAT.md#cancelling-timers and FORMAT.md#failed-timers describe the commands.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "flotilla/command.hpp"
#include "flotilla/detail/failed_timer.hpp"
#include "flotilla/txn.hpp"
#include "state/rows/timers.hpp"

namespace flotilla::state {

inline constexpr std::string_view timers_query = "__timers";
inline constexpr std::string_view cancel_timers_command = "__cancel_timers";
inline constexpr std::string_view cancel_by_ids = "ids";
inline constexpr std::string_view cancel_by_command = "command";
inline constexpr std::string_view failed_timers_command = "__failed_timers";
inline constexpr std::string_view retry_action = "retry";
inline constexpr std::string_view drop_action = "drop";

// Clients decode the next two structures, so their fields keep this order.

struct TimerPage {
  std::vector<ReadTxn::Timer> timers;
  std::map<std::string, std::vector<std::string>> parameter_types;  ///< of the typed commands among them
  Bytes next;  ///< the next page begins after this id; empty if there is none
};

struct CancelledTimers {
  std::uint64_t count = 0;
  std::vector<Bytes> missing;  ///< the given ids that have no timer
  Bytes next;                  ///< the next call begins after this id; empty if none is needed
};

/// Returns the timers of `command` whose ids come after `after`. An empty `command` selects all timers. One call scans
/// a limited number of timers, so a page may be empty although more follow.
TimerPage timer_page(const ReadTxn& txn, std::string_view command, std::string_view after,
                     const std::vector<CommandInfo>& program);

/// The same for the timers that have failed.
detail::FailedTimerPage failed_timer_page(const ReadTxn& txn, std::string_view command, std::string_view after);

/// Adds the two commands. Each is left out if the program already uses its name or has the maximum number of commands.
Commands with_timer_commands(Commands commands);

}  // namespace flotilla::state
