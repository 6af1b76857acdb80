// Finds a key in a table without LMDB's help, because that is faster. Most of the time of a search is spent waiting for
// memory, and LMDB waits for one node after the other. This search asks for all nodes of a leaf page at once.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

namespace flotilla::state {

/// A table without duplicates, as one committed transaction sees it. Thread: any.
struct MappedTree {
  std::string_view pages;  ///< LMDB's map, up to the last page in use; empty if it is not known
  std::size_t page_bytes = 0;
  std::uint64_t root = 0;
  unsigned depth = 0;
};

struct Found {
  /// false: the pages are not as expected. Ask LMDB, which reports damage.
  bool is_certain = false;
  std::optional<std::string_view> value;
};

/// Reads nothing outside of `tree.pages`. Requires: a read transaction keeps the pages of the tree from being reused.
Found search(const MappedTree& tree, std::string_view key) noexcept;

inline constexpr std::size_t searches_max = 16;
struct Search {
  MappedTree tree;
  std::string_view key;
  Found found;
};
/// Does the same for up to searches_max keys. The searches take turns, so each uses the time in which the others wait for memory.
void search_together(std::span<Search> searches) noexcept;

}  // namespace flotilla::state
