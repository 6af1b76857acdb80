// The steps of a search in LMDB's map. None of them reads outside of MappedTree::pages.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "engine/lmdb/page.hpp"
#include "engine/lmdb/tree_search.hpp"

namespace flotilla::state {

/// Compares like memcmp(), and then by length. Keys are short, so a call would take longer than the comparison.
inline int compare_keys(std::string_view left, std::string_view right) noexcept {
  const std::size_t common = std::min(left.size(), right.size());
  std::size_t done = 0;
  for (; done + sizeof(std::uint64_t) <= common; done += sizeof(std::uint64_t)) {
    const auto one = at<std::uint64_t>(left, done);
    const auto other = at<std::uint64_t>(right, done);
    if (one != other) return __builtin_bswap64(one) < __builtin_bswap64(other) ? -1 : 1;
  }
  if (done + sizeof(std::uint32_t) <= common) {
    const auto one = at<std::uint32_t>(left, done);
    const auto other = at<std::uint32_t>(right, done);
    if (one != other) return __builtin_bswap32(one) < __builtin_bswap32(other) ? -1 : 1;
    done += sizeof(std::uint32_t);
  }
  for (; done < common; ++done) {
    if (left[done] != right[done]) return at<std::uint8_t>(left, done) - at<std::uint8_t>(right, done);
  }
  return left.size() < right.size() ? -1 : left.size() > right.size() ? 1 : 0;
}

/// Prefetches these bytes into the processor's cache. The addresses need not be valid. Without `always_inline`, GCC
/// removes the call, because it has no visible effect.
[[gnu::always_inline]] inline void prefetch(const char* bytes, std::size_t size) noexcept {
  constexpr std::size_t line_bytes = 64;
  for (std::size_t at = 0; at < size; at += line_bytes) __builtin_prefetch(bytes + at);
  __builtin_prefetch(bytes + size);
}
[[gnu::always_inline]] inline void prefetch_beginning(std::string_view bytes) noexcept {
  prefetch(bytes.data(), std::min<std::size_t>(bytes.size(), 192));
}

/// Returns the map from the beginning of a page on, or an empty view if the page is beyond the last one in use.
inline std::string_view from_page(const MappedTree& tree, std::uint64_t number) noexcept {
  std::size_t offset = 0;
  if (__builtin_mul_overflow(number, tree.page_bytes, &offset) || offset >= tree.pages.size()) return {};
  return tree.pages.substr(offset);
}

struct MappedPage {
  std::string_view bytes;
  unsigned count = 0;  ///< of its nodes; 0 if the page is not as expected
};

/// Returns the page if its header is that of a leaf or a branch, as expected. The header has the flags at offset 10,
/// and the end of the node offsets at 12.
inline MappedPage check_page(const MappedTree& tree, std::uint64_t number, bool is_leaf) noexcept {
  const std::string_view page = from_page(tree, number).substr(0, tree.page_bytes);
  if (page.empty() || at<std::uint16_t>(page, 10) != (is_leaf ? page_leaf : page_branch)) return {};
  const std::size_t offsets_end = at<std::uint16_t>(page, 12);
  if (offsets_end <= page_header_bytes || offsets_end > page.size()) return {};
  return {page, static_cast<unsigned>((offsets_end - page_header_bytes) / 2)};
}

/// Like check_page(), but also prefetches the nodes of a leaf.
inline MappedPage load_page(const MappedTree& tree, std::uint64_t number, bool is_leaf) noexcept {
  constexpr unsigned prefetched_nodes_max = 64;  // with more, most of the requested memory would not be used
  const auto [page, count] = check_page(tree, number, is_leaf);
  if (is_leaf && count <= prefetched_nodes_max) {
    for (unsigned i = 0; i < count; ++i) __builtin_prefetch(page.data() + node_offset(page, i));
  }
  return {page, count};
}

/// Finds the last node whose key is not greater than `key`, or else the first one, which has no key in a branch page.
/// Returns false if the page is damaged.
inline bool find_node(const MappedPage& page, std::string_view key, unsigned& position, PageNode& node) noexcept {
  unsigned low = 0;
  for (unsigned high = page.count; high - low > 1;) {
    const unsigned middle = (low + high) / 2;
    if (!read_node(page.bytes, middle, node)) return false;
    const int order = compare_keys(node.key, key);
    (order > 0 ? high : low) = middle;
    if (order == 0) break;
  }
  position = low;
  return read_node(page.bytes, low, node);
}

/// Returns false if the node is not that of a plain table, or its value is not in the map.
inline bool read_value(const MappedTree& tree, const PageNode& node, std::string_view& value) noexcept {
  std::string_view bytes = node.rest;
  if (node.flags != 0) [[unlikely]] {
    if (node.flags != node_big || bytes.size() < sizeof(std::uint64_t)) return false;
    bytes = from_page(tree, at<std::uint64_t>(bytes, 0));
    if (bytes.empty()) return false;
    bytes.remove_prefix(page_header_bytes);
  }
  if (node.data_size > bytes.size()) return false;
  value = {bytes.data(), node.data_size};
  return true;
}

}  // namespace flotilla::state
