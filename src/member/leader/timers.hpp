// Runs the commands of timers (state/rows/timers.hpp) when they are due. Only the leader does this.
#pragma once

#include <chrono>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "base/bytes.hpp"
#include "base/executor.hpp"
#include "base/rare_line.hpp"
#include "flotilla/options.hpp"
#include "member/driver/driver.hpp"
#include "member/leader/leadership.hpp"
#include "member/leader/timekeeper.hpp"
#include "state/store.hpp"

namespace flotilla::member {

/// Works in rounds: appends the commands of all timers that are due, and begins the next round when they are applied. If
/// that takes longer than half a tick, because a disk or a link is slow, the next round begins earlier. Thread: loop.
class Timers {
 public:
  struct Parts {
    Loop& loop;
    Executor& apply;
    const state::Store& store;
    Driver& driver;
    Timekeeper& timekeeper;
    Leadership& leadership;
  };
  Timers(const Parts& parts, const Options& options);

  /// Begins a round if a timer is due. To be called after entries were applied, and with each tick.
  void advance();
  /// Requires: this member leads.
  bool due_within(Duration span) const;
  /// Returns for how long the oldest timer has been due; 0 if this member does not lead.
  std::chrono::milliseconds overdue() const;
  void stop();

 private:
  void wake_at(std::uint64_t due, std::uint64_t now);
  void append(state::DueTimers due);

  const Parts parts_;
  const LogSink& log_sink_;
  const Duration tick_;
  // More than ten fields, because four of them only remember an alarm and what was logged.
  Term term_;  ///< of the last round
  /// Timers whose commands are appended but not applied yet, so their rows still exist. By id, with the entry.
  std::map<std::string, Index, std::less<>> appended_;
  Duration begun_{};        ///< when the last round began
  std::string rest_;        ///< where the next round begins; empty: with the first timer
  Duration next_round_{};   ///< no round begins earlier
  bool searching_ = false;  ///< the apply thread looks for due timers
  bool stopped_ = false;
  RareLine failures_;
  Loop::TimerId alarm_ = 0;  ///< for a timer that is due before the next tick
  std::uint64_t alarm_due_ = 0;
  std::set<std::string, std::less<>> lacking_;   ///< commands that some voter lacks
  Duration lacking_since_{};                     ///< when the last of them was refused
  std::set<std::string, std::less<>> reported_;  ///< those that were logged in this term
};

}  // namespace flotilla::member
