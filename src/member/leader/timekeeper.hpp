// Keeps the time of the log (log_clock.hpp) for a member, and warns of clocks that are wrong.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>

#include "base/executor.hpp"
#include "flotilla/options.hpp"
#include "flotilla/status.hpp"
#include "member/leader/agreed_time.hpp"
#include "member/leader/log_clock.hpp"
#include "raft/core.hpp"

namespace flotilla::member {

/// Thread: loop.
class Timekeeper {
 public:
  Timekeeper(const Loop& loop, const raft::Core& core, std::function<std::uint64_t()> wall_clock, LogSink log_sink)
      : loop_(loop), core_(core), wall_clock_(std::move(wall_clock)), log_sink_(std::move(log_sink)) {}

  /// Records that the clock of another member shows `time`.
  void heard(NodeId member, std::uint64_t time);
  /// Returns the time of this machine, in microseconds since the epoch. Only log_time() may enter the log.
  std::uint64_t wall_clock() const { return wall_clock_(); }
  /// Returns the time for the next entry of a leader, in microseconds since the epoch.
  std::uint64_t log_time();
  /// Returns true once per LogClock::interval, when this member should send its clock to the others.
  bool tick();
  /// Returns how far the time of the log is ahead of the members' clocks; 0 if this member does not lead.
  Duration ahead() const;
  /// See Status::clock_ahead.
  Duration deviation() const;
  void report(Status& status) const;
  /// To be called with each tick. `applied_time` is that of the newest applied entry.
  AgreedTime::Bounds agreed_time(std::uint64_t applied_time);

 private:
  void notice_pause(Duration now);
  void notice_jump(Duration now);
  bool knows_majority() const;
  bool begins(bool& noticed, Duration span) const;

  const Loop& loop_;
  const raft::Core& core_;
  const std::function<std::uint64_t()> wall_clock_;
  const LogSink log_sink_;
  LogClock clock_;
  Term term_;  ///< the term in which clock_ gives the time of the log
  Duration due_{};
  std::optional<double> epoch_;  ///< what the wall clock would show when the loop's time was 0, in seconds
  Duration comparable_at_{};     ///< after this clock has jumped, the others must report theirs again
  struct Pause {
    Duration length{};
    Duration end{};
    std::uint64_t median = 0;  ///< at `end`, by the clocks that were heard before the pause
  };
  Pause pause_;               ///< the last time that this process did not run
  std::uint64_t agreed_ = 0;  ///< the last AgreedTime::Bounds::earliest
  Duration agreed_at_ = loop_.now();
  Duration ran_at_ = loop_.now();
  // Whether a warning was already logged:
  bool clock_deviates_ = false;
  bool time_is_ahead_ = false;
};

}  // namespace flotilla::member
