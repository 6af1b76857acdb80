// Keeps the outcomes of this process' calls until their entries are published, and then completes the calls.
#pragma once

#include <atomic>
#include <cstdint>
#include <vector>

#include "base/executor.hpp"
#include "base/histogram.hpp"
#include "flotilla/metrics.hpp"
#include "member/apply/calls.hpp"
#include "state/values/payload.hpp"

namespace flotilla::member {

/// What the loop must know of the calls that have ended.
struct EndedCalls {
  std::vector<std::uint64_t> sequences;
  std::vector<Result<Bytes>> session_outcomes;  ///< results of this process' session entries

  void clear() {
    sequences.clear();
    session_outcomes.clear();
  }
};

/// Thread: one at a time. Any thread may report.
class Answers {
 public:
  Answers(Loop& loop, Calls& calls) : loop_(loop), calls_(calls) {}

  /// Takes the outcomes of the entries up to `last`. If an entry is redone, its first outcome stays, because a record has
  /// no large result.
  void hold(std::vector<state::Outcome>& outcomes, Index last);
  /// The entries from this one on will have other outcomes.
  void forget_from(Index index);
  /// Completes the calls up to this entry. If `executor` is set, this is its task, which may then go on with the loop.
  void release(Index published, EndedCalls& ended, Executor* executor);
  /// Whether the session of this process was published. The member then has all entries from before its start. Thread: any.
  bool has_session() const { return has_session_; }

  void report(Metrics& metrics) const;
  /// How long the commands of this process took since the start.
  Histogram::Counts command_times() const { return command_.counts(); }

 private:
  void end_call(state::Outcome& outcome, Duration now, EndedCalls& ended);

  Loop& loop_;
  Calls& calls_;
  std::vector<state::Outcome> held_;  ///< in log order
  Index held_through_;
  std::atomic<bool> has_session_ = false;
  Histogram completion_, command_;
};

}  // namespace flotilla::member
