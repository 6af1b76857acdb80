// Predicts the page splits that LMDB gets wrong.
//
// LMDB splits a page with many nodes by count, unless the new node is large. It does not check that the half with the
// new node fits into a page. That half is too large exactly if the other half and the free bytes together are smaller
// than the new node. The write then fails with MDB_PAGE_FULL, and so does its whole transaction. Every LMDB 0.9 does
// this (mdb_page_split). We call such a page lopsided.
#pragma once

#include <cstddef>
#include <optional>
#include <string_view>

#include "engine/lmdb/lmdb.hpp"
#include "engine/lmdb/page.hpp"

namespace flotilla::state {

/// A page that a write must not split yet. Its view is valid until the next write.
struct LopsidedPage {
  std::string_view page;
  bool holds_values = false;  ///< it belongs to the tree that holds the values of one key
  /// The nodes of its small half, from `first` to `last`. Each has a key, and a write between them is safe for this
  /// page.
  std::size_t first = 0;
  std::size_t last = 0;
};

/// The pages from the root of a table to the place where a cursor stands, or where its search has ended. LMDB has no
/// function that returns them, so this reads the cursor itself.
class CursorPath {
 public:
  /// `in_values`: the cursor has searched among the values of a key, in a table with duplicates.
  CursorPath(MDB_cursor* cursor, std::size_t page_bytes, bool in_values) noexcept;

  /// Whether this build of LMDB has the expected cursors. The other functions require it.
  bool is_readable() const noexcept;
  /// The record of the table; nullopt if LMDB could not read it.
  std::optional<TreeRecord> record() const noexcept;
  /// Requires: the cursor has searched.
  std::uint64_t leaf_pages() const noexcept;
  /// The highest page on the path that a write at this place might split wrongly. A removal cannot split a leaf, but it
  /// can split the pages above, because it may replace a key there with a longer one.
  std::optional<LopsidedPage> find_lopsided(bool removes) const noexcept;

 private:
  struct Layout;
  /// The levels of the tree of values; 0 if the key has none.
  std::size_t value_levels() const noexcept;
  std::optional<LopsidedPage> find_in(const Layout& tree, bool removes) const noexcept;

  MDB_cursor* cursor_;
  std::size_t page_bytes_;
  bool in_values_;
};

}  // namespace flotilla::state
