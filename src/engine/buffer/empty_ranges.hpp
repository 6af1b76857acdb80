// Key ranges that are known to hold no pair, so that a cursor can skip the tombstones that the buffer has there.
//
// Without them, each search for the head of a queue would step over all jobs that were removed since the last flush.
// The apply thread records the ranges that its cursors have found empty, and splits a range when a pair appears in it.
// Any range may be forgotten, which only costs time.
#pragma once

#include <bitset>
#include <cstddef>
#include <cstdint>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "engine/buffer/arena.hpp"
#include "engine/pairs/pairs.hpp"

namespace flotilla::state::buffer {

/// One end of a range. It owns its bytes, because a range outlives the older layer whose key it may have copied.
struct RangeBound {
  MDB_dbi table = 0;
  std::string key;
  std::string duplicate;

  SortKey sort_key() const noexcept { return {key, duplicate}; }
};

/// Each layer has one of these. It serves the views in which that layer is the newest.
class EmptyRanges {
 public:
  // ---- any thread

  /// If `sort_key` lies in a range that is empty as of `commit`, returns the end of that range, or for a backward scan
  /// its beginning.
  std::optional<RangeBound> skip_target(MDB_dbi table, const SortKey& sort_key, Commit commit,
                                        bool forward) const noexcept;
  /// Asks the apply thread to look for an empty range from this key on. A reader cannot record one itself, because it
  /// does not see later writes.
  void suggest(MDB_dbi table, const SortKey& sort_key) noexcept;

  // ---- the apply thread

  std::vector<RangeBound> take_suggestions() noexcept;
  /// Records that the running batch, which will become `commit`, has found no pair in [low, high).
  void record(MDB_dbi table, const SortKey& low, const SortKey& high, Commit commit) noexcept;
  /// Call this whenever a pair appears, which includes undoing its removal.
  void on_insert(MDB_dbi table, const SortKey& sort_key) noexcept {
    if (has_ranges_[table]) split_at({table, sort_key});
  }

 private:
  using Position = std::pair<MDB_dbi, SortKey>;
  struct Before {
    using is_transparent = void;  // NOLINT(readability-identifier-naming)
    static Position of(const Position& position) noexcept { return position; }
    static Position of(const RangeBound& bound) noexcept { return {bound.table, bound.sort_key()}; }
    bool operator()(const auto& left, const auto& right) const noexcept { return of(left) < of(right); }
  };
  /// No commit from `since` on has a pair in [low, high).
  struct Interval {
    RangeBound low;
    RangeBound high;
    Commit since = 0;
  };
  struct Range {
    Interval whole;
    /// Earlier, smaller extents of the range, for readers of earlier commits. Each element is replaced half as often as
    /// the one before it, so a few elements cover readers of very different ages.
    std::vector<Interval> earlier = {};
    std::uint32_t extensions = 0;
  };
  static constexpr std::size_t ranges_max = 8192;
  static constexpr std::size_t suggestions_max = 64;

  static RangeBound bound_at(const Position& position);
  static bool contains(const Interval& interval, const Position& position) noexcept;
  void split_at(const Position& position) noexcept;
  /// Adds the part of `range` that lies between these bounds. Requires: mutex_ is held.
  void add_part(Range range, const RangeBound& low, const RangeBound& high);

  std::bitset<handles_max> has_ranges_;  // belongs to the apply thread
  mutable std::mutex mutex_;
  /// Ordered by their ends, and without overlaps. Only the apply thread changes them, so it reads them without mutex_.
  std::map<RangeBound, Range, Before> ranges_;
  std::vector<RangeBound> suggestions_;  // guarded by mutex_
};

}  // namespace flotilla::state::buffer
