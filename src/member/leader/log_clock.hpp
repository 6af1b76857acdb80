// The time that a leader writes into its entries. Commands see it as WriteTxn::time().
//
// The time of the log never decreases, so only a restore can take back a time far in the future. One wrong clock must not
// cause that:
// - The members tell each other their clocks, and the median counts. If their number is even, either of the two
//   clocks in the middle may be the right one. The log's time then runs on as long as it is between them. If it is behind
//   both, the earlier one counts, because time that is behind can catch up.
// - A leader reads the clocks when its term begins, and then adds the time that passes. If the clocks jump later, it
//   follows only after a minute. So it follows the clock of a machine that slept or was corrected, but not a clock that
//   is wrong for a short time.
// - If the two clocks in the middle disagree when a term begins, the leader reads the clocks again as soon as a missing
//   member arrives. That happens when members start one after another.
// - While the log's time is ahead of the clocks, it advances at nine tenths of its normal speed until they catch up.
//   Only the leader knows that time, so it appends an entry each second (Leadership::record_time()).
//
// A database with one member has only its own clock, and follows it whenever a term begins.
#pragma once

#include <cstdint>
#include <map>
#include <set>

#include "base/executor.hpp"
#include "flotilla/types.hpp"

namespace flotilla::member {

/// Times are microseconds since the epoch; `now` is monotonic. If `now` is slightly earlier than in a previous call, it
/// counts as the same moment. Thread: loop.
class LogClock {
 public:
  /// How often members tell each other their clocks. A clock that was not reported for six intervals does not count.
  static constexpr Duration interval = std::chrono::seconds(10);
  /// A leader follows a jump of the clocks once it has seen it this many times in a row. It does not wait for a
  /// duration instead, because right after a pause of the process it does not know the clocks of the others yet.
  static constexpr unsigned jumps_min = 6;

  /// A clock before 1970 or after 2200 counts as 1970, because time that is behind can catch up.
  static std::uint64_t plausible(std::uint64_t time);

  /// Records that the clock of `member` shows `time`. This member reports its own clock in the same way.
  void heard(NodeId member, std::uint64_t time, Duration now);
  /// Sets the time when this member begins to lead. `log_time` is the time of the newest entry in its log. Requires:
  /// heard() was called for this member. Only `members` can break a tie later, because a new member may be a machine
  /// whose clock already counts.
  void begin_term(std::uint64_t log_time, Duration now, std::set<NodeId> members = {});
  /// Compares the log's time with the clocks. A leader calls this once per interval.
  void follow(Duration now);

  /// Returns the time for the next entry of the term. It never decreases.
  std::uint64_t time(Duration now) const;
  /// Returns how far time() is ahead of the clocks; 0 if it is not.
  Duration ahead(Duration now) const;
  /// Returns how far the clock of `member` is ahead of the median; negative if it is behind.
  Duration deviation(NodeId member, Duration now) const;
  /// Returns the median of the clocks that is closest to `preferred`; 0 if none is known.
  std::uint64_t median(Duration now, std::uint64_t preferred = 0) const {
    return heard_.empty() ? 0 : clocks(now, preferred);
  }
  bool knows(NodeId member) const { return heard_.contains(member); }

 private:
  /// A clock that showed `time` at `at` and runs on.
  struct Reading {
    std::uint64_t time = 0;
    Duration at{};
    std::uint64_t after(Duration now, std::int64_t tenths = 10) const;
  };
  /// Returns the median that is closest to `preferred`.
  std::uint64_t clocks(Duration now, std::uint64_t preferred = 0) const;
  bool is_tie(Duration now) const;
  void set(std::uint64_t log_time, Duration now);

  std::map<NodeId, Reading> heard_;
  std::set<NodeId> awaited_;  ///< members whose clocks can break the tie with which the term began
  Reading clock_;             ///< the clocks, as the leader last read them
  Reading floor_;             ///< the time that the log has reached
  unsigned jumps_ = 0;        ///< how often in a row clock_ and the clocks differed
};

}  // namespace flotilla::member
