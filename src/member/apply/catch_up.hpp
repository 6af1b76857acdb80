// Decides how a voter that has fallen behind the majority gets level again (docs/design.md, "Slow members"). It can run the
// entries itself, take their records from another member, or take a snapshot. This has no clock, and is called once per period.
#pragma once

#include <cstdint>

#include "base/executor.hpp"
#include "flotilla/types.hpp"

namespace flotilla::member {

class CatchUp {
 public:
  explicit CatchUp(Duration period) : period_(period) {}

  struct Position {
    Index applied;
    Index agreed;     ///< see agreement::Voter
    Index confirmed;  ///< of the entries that this member's log has
    std::uint64_t database_bytes = 0;
  };
  /// Whether the member has not applied what was confirmed a period ago.
  bool is_behind(Index applied) const { return applied < last_.confirmed; }
  void measure(const Position& now, bool may_take_records);
  /// The member has a reason not to run the entries up to here, although it may not be behind yet.
  void prefer_records(Index confirmed) { records_through_ = last_.confirmed = confirmed; }
  /// The member runs its entries itself for the rest of this period.
  void give_up_records() { records_through_ = {}; }
  void reset() { *this = CatchUp(period_); }

  /// The member should take the records up to this entry.
  Index records_through() const { return records_through_; }
  /// It should ask for a snapshot until it has applied this entry.
  Index snapshot_through() const { return snapshot_through_; }

 private:
  bool is_snapshot_quicker(const Position& now) const;

  Duration period_;
  Position last_;
  Index records_through_;
  Index snapshot_through_;
  unsigned idle_periods_ = 0;  ///< in a row, without any progress
  unsigned slow_periods_ = 0;  ///< in a row, with too little
};

}  // namespace flotilla::member
