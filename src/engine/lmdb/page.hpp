// LMDB's pages, read without LMDB. These are the structures of LMDB 0.9 on a 64-bit machine: MDB_page, MDB_node and
// MDB_db.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>
#include <vector>

#include "base/codec.hpp"

namespace flotilla::state {

constexpr std::size_t page_header_bytes = 16;
constexpr std::size_t node_header_bytes = 8;
constexpr std::size_t tree_record_bytes = 48;
constexpr std::size_t root_in_tree_record = 40;
constexpr std::uint64_t first_page = 2;               ///< the pages before it are the meta pages
constexpr std::uint64_t no_page = ~std::uint64_t{0};  ///< the root of an empty tree
constexpr std::uint32_t page_bytes_max = 65'536;

constexpr std::uint16_t page_branch = 0x01;
constexpr std::uint16_t page_leaf = 0x02;
constexpr std::uint16_t page_overflow = 0x04;
constexpr std::uint16_t page_dirty = 0x10;
constexpr std::uint16_t page_sub = 0x40;

constexpr std::uint16_t node_big = 0x01;         ///< the value is in pages of its own
constexpr std::uint16_t node_tree = 0x02;        ///< the value is the record of a tree
constexpr std::uint16_t node_duplicates = 0x04;  ///< the value is a page of values; with node_tree, a tree of values

template <class T>
T at(std::string_view bytes, std::size_t offset) {
  return get_fixed<T>(bytes.data() + offset);
}

/// The record of a tree. An empty tree has no root page.
struct TreeRecord {
  std::uint32_t pad = 0;
  std::uint16_t flags = 0;
  std::uint16_t depth = 0;
  std::uint64_t branch_pages = 0;
  std::uint64_t leaf_pages = 0;
  std::uint64_t overflow_pages = 0;
  std::uint64_t entries = 0;
  std::uint64_t root = no_page;

  static TreeRecord of(std::string_view record) {
    return {at<std::uint32_t>(record, 0),  at<std::uint16_t>(record, 4),
            at<std::uint16_t>(record, 6),  at<std::uint64_t>(record, 8),
            at<std::uint64_t>(record, 16), at<std::uint64_t>(record, 24),
            at<std::uint64_t>(record, 32), at<std::uint64_t>(record, root_in_tree_record)};
  }
};

struct PageNode {
  std::uint16_t flags = 0;
  std::uint64_t child = 0;      ///< page below a branch page
  std::uint32_t data_size = 0;  ///< size of the value in a leaf page
  std::string_view key;
  std::string_view rest;  ///< the page from the end of the key on
};

/// Bytes that LMDB reserves for a node. When it writes to a page, it moves nodes by this size.
inline std::size_t bytes_of(const PageNode& node, bool leaf) {
  const std::size_t value = !leaf ? 0 : (node.flags & node_big) != 0 ? sizeof(std::uint64_t) : node.data_size;
  return (node_header_bytes + node.key.size() + value + 1) & ~std::size_t{1};
}

inline std::size_t node_offset(std::string_view page, std::size_t position) noexcept {
  return at<std::uint16_t>(page, page_header_bytes + 2 * position);
}

/// Returns false if the node is not inside the page.
inline bool read_node(std::string_view page, std::size_t position, PageNode& node) noexcept {
  const std::size_t offset = node_offset(page, position);
  const std::size_t key_offset = offset + node_header_bytes;
  if (key_offset > page.size()) return false;
  const std::size_t key_end = key_offset + at<std::uint16_t>(page, offset + 6);
  if (key_end > page.size()) return false;
  node.data_size = at<std::uint32_t>(page, offset);
  node.flags = at<std::uint16_t>(page, offset + 4);
  node.child = node.data_size | std::uint64_t{node.flags} << 32;
  node.key = {page.data() + key_offset, key_end - key_offset};
  node.rest = {page.data() + key_end, page.size() - key_end};
  return true;
}

/// Reads the nodes of a page, or of a page of values inside a leaf page. Returns nullptr, or what is wrong with the
/// page.
const char* parse_nodes(std::string_view page, bool leaf, std::vector<PageNode>& nodes);

}  // namespace flotilla::state
