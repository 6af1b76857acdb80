#include "engine/lmdb/splits.hpp"

#include <algorithm>
#include <cstdint>

#include "engine/lmdb/data_file.hpp"
#include "engine/lmdb/page.hpp"
#include "flotilla/txn.hpp"

namespace flotilla::state {

/// The layout of MDB_cursor, which is the same in all versions that lmdb::check_library() accepts.
struct [[gnu::may_alias]] CursorPath::Layout {
  const void* next;
  const void* backup;
  const Layout* values;
  const MDB_txn* txn;
  MDB_dbi dbi;
  const char* record;
  const void* functions;
  const unsigned char* record_flags;
  std::uint16_t levels;
  std::uint16_t top;
  unsigned flags;
  const char* pages[tree_depth_max];
  std::uint16_t positions[tree_depth_max];
};

namespace {

/// LMDB splits a page with fewer nodes by size. Later versions have raised this number.
constexpr std::size_t counted_nodes_min = 20;
constexpr std::size_t offset_bytes = 2;  ///< each node also has an offset in the head of its page
constexpr std::size_t node_bytes_min = offset_bytes + node_header_bytes;
constexpr std::size_t branch_node_bytes_max = node_bytes_min + key_bytes_max + 1;

/// Whether the nodes from `begin` to before `end` have fewer bytes than `limit`. Damage is left for LMDB to report.
bool are_smaller(std::string_view page, bool leaf, std::size_t begin, std::size_t end, std::size_t limit) noexcept {
  if ((end - begin) * node_bytes_min >= limit) return false;
  std::size_t bytes = 0;
  for (PageNode node; begin < end && bytes < limit; ++begin) {
    if (!read_node(page, begin, node)) return false;
    bytes += offset_bytes + bytes_of(node, leaf);
  }
  return bytes < limit;
}

/// Returns the page if a write at `position` might split it wrongly. A write adds or replaces at most one node of each
/// page: that at `position`, or the next one.
std::optional<LopsidedPage> examine(std::string_view page, bool leaf, std::size_t position) noexcept {
  // The page's free space lies between these two offsets, which its header holds.
  const std::size_t lower = at<std::uint16_t>(page, 12);
  const std::size_t upper = at<std::uint16_t>(page, 14);
  if (lower < page_header_bytes + counted_nodes_min * offset_bytes || lower > upper || upper > page.size()) return {};
  // For a larger node, LMDB splits by size.
  const std::size_t counted_bytes_max = (page.size() - page_header_bytes) / 16;
  const std::size_t new_bytes = leaf ? counted_bytes_max : std::min(counted_bytes_max, branch_node_bytes_max);
  if (upper - lower >= new_bytes) return {};
  const std::size_t missing = new_bytes - (upper - lower);
  const std::size_t count = (lower - page_header_bytes) / offset_bytes;
  const std::size_t head_end = count / 2;
  const std::size_t tail_begin = (count + 1) / 2;
  if (position + 1 >= head_end && are_smaller(page, leaf, 0, head_end, missing)) {
    return LopsidedPage{.page = page, .first = 1, .last = head_end - 2};
  }
  if (position < tail_begin && are_smaller(page, leaf, tail_begin, count, missing)) {
    return LopsidedPage{.page = page, .first = tail_begin + 1, .last = count - 1};
  }
  return {};
}

}  // namespace

CursorPath::CursorPath(MDB_cursor* cursor, std::size_t page_bytes, bool in_values) noexcept
    : cursor_(cursor), page_bytes_(page_bytes), in_values_(in_values) {}

bool CursorPath::is_readable() const noexcept {
  const auto& table = *reinterpret_cast<const Layout*>(cursor_);
  return table.txn == mdb_cursor_txn(cursor_) && table.dbi == mdb_cursor_dbi(cursor_) &&
         table.levels <= tree_depth_max && (table.levels == 0 || table.levels == table.top + 1);
}

std::optional<TreeRecord> CursorPath::record() const noexcept {
  constexpr unsigned stale = 0x02;
  const auto& table = *reinterpret_cast<const Layout*>(cursor_);
  if ((*table.record_flags & stale) != 0) return std::nullopt;
  return TreeRecord::of({table.record, tree_record_bytes});
}

std::uint64_t CursorPath::leaf_pages() const noexcept {
  return TreeRecord::of({reinterpret_cast<const Layout*>(cursor_)->record, tree_record_bytes}).leaf_pages;
}

std::size_t CursorPath::value_levels() const noexcept {
  if (!in_values_) return 0;
  const auto& table = *reinterpret_cast<const Layout*>(cursor_);
  PageNode node;
  const bool has_tree = read_node({table.pages[table.top], page_bytes_}, table.positions[table.top], node) &&
                        (node.flags & node_tree) != 0;
  return has_tree ? table.values->levels : 0;
}

std::optional<LopsidedPage> CursorPath::find_lopsided(bool removes) const noexcept {
  const auto& table = *reinterpret_cast<const Layout*>(cursor_);
  auto found = find_in(table, removes);
  if (found || value_levels() == 0) return found;
  found = find_in(*table.values, removes);
  if (found) found->holds_values = true;
  return found;
}

std::optional<LopsidedPage> CursorPath::find_in(const Layout& tree, bool removes) const noexcept {
  for (std::size_t level = 0; level < tree.levels; ++level) {
    const bool leaf = level == tree.top;
    if (leaf && removes) break;
    if (auto found = examine({tree.pages[level], page_bytes_}, leaf, tree.positions[level])) return found;
  }
  return {};
}

}  // namespace flotilla::state
