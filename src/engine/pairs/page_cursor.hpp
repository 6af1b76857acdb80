// A cursor that reads the pages of a plain table itself, for the reason that tree_search.hpp gives.
#pragma once

#include <array>
#include <cstddef>
#include <span>
#include <string_view>

#include "engine/lmdb/cold_pages.hpp"
#include "engine/lmdb/tree_search.hpp"
#include "engine/pairs/pairs.hpp"

namespace flotilla::state {

/// Reads nothing outside of the tree's map, and returns MDB_CORRUPTED if a page is not as expected.
class PageCursor final : public PairCursor {
 public:
  static constexpr unsigned depth_max = 16;
  /// Requires: the depth is 1 to depth_max, and a read transaction keeps the pages from being reused.
  explicit PageCursor(const MappedTree& tree) noexcept : tree_(tree), leaf_(tree.depth - 1) {}

  int move(MDB_cursor_op op, KeyValue& pair) override;
  /// Stops at the end of a leaf, so it never waits for the disk for pairs that may not be wanted.
  int read_many(MDB_cursor_op op, std::span<const KeyValue>& pairs) override;

 private:
  struct Level {
    const char* page;
    unsigned count;
    unsigned position;

    /// The number of nodes that remain in this direction.
    unsigned left(bool forward) const noexcept { return forward ? count - 1 - position : position; }
  };
  std::string_view page_of(const Level& level) const noexcept { return {level.page, tree_.page_bytes}; }
  /// Loads the root, or the page to which the level above points.
  bool enter(unsigned level) noexcept;
  /// Goes to the first or the last pair below this level's page.
  int descend(unsigned level, bool to_first) noexcept;
  int seek(std::string_view key) noexcept;
  int step(bool forward) noexcept;

  const MappedTree tree_;
  const unsigned leaf_;
  const char* prefetched_after_ = nullptr;  ///< the last leaf whose neighbors were prefetched
  ScanReadAhead ahead_;
  std::array<Level, depth_max> path_;
  std::array<KeyValue, read_many_max> read_pairs_;
};

}  // namespace flotilla::state
