#include "state/lmdb/tree_search.hpp"

#include <algorithm>

#include "state/lmdb/page.hpp"

namespace flotilla::state {
namespace {

/// With more nodes in a page, most of the requested memory would not be used.
constexpr std::size_t prefetched_nodes_max = 64;

/// Compares like memcmp(), and then by length. Keys are short, so a call would take longer than the comparison.
int compare_keys(std::string_view left, std::string_view right) noexcept {
  const std::size_t common = std::min(left.size(), right.size());
  std::size_t done = 0;
  for (; done + sizeof(std::uint64_t) <= common; done += sizeof(std::uint64_t)) {
    const auto one = at<std::uint64_t>(left, done);
    const auto other = at<std::uint64_t>(right, done);
    if (one != other) return __builtin_bswap64(one) < __builtin_bswap64(other) ? -1 : 1;
  }
  for (; done < common; ++done) {
    if (left[done] != right[done]) return at<std::uint8_t>(left, done) - at<std::uint8_t>(right, done);
  }
  return static_cast<int>(left.size()) - static_cast<int>(right.size());
}

/// Returns the map from the beginning of a page on; nothing if that page is not in use.
std::string_view from_page(const MappedTree& tree, std::uint64_t number) noexcept {
  std::size_t offset = 0;
  if (__builtin_mul_overflow(number, tree.page_bytes, &offset) || offset >= tree.pages.size()) return {};
  return tree.pages.substr(offset);
}

Found value_of(const MappedTree& tree, const PageNode& node) noexcept {
  std::string_view bytes = node.rest;
  if (node.flags != 0) {
    if (node.flags != node_big || bytes.size() < sizeof(std::uint64_t)) return {};
    bytes = from_page(tree, at<std::uint64_t>(bytes, 0));
    if (bytes.empty()) return {};
    bytes.remove_prefix(page_header_bytes);
  }
  if (node.data_size > bytes.size()) return {};
  return {true, bytes.substr(0, node.data_size)};
}

}  // namespace

[[gnu::flatten]] Found search(const MappedTree& tree, std::string_view key) noexcept {
  std::uint64_t number = tree.root;
  for (unsigned level = 1; level <= tree.depth; ++level) {
    const bool is_leaf = level == tree.depth;
    const std::string_view page = from_page(tree, number).substr(0, tree.page_bytes);
    if (page.empty() || at<std::uint16_t>(page, 10) != (is_leaf ? page_leaf : page_branch)) return {};
    const std::size_t offsets_end = at<std::uint16_t>(page, 12);
    if (offsets_end <= page_header_bytes || offsets_end > page.size()) return {};
    const std::size_t count = (offsets_end - page_header_bytes) / 2;
    if (is_leaf && count <= prefetched_nodes_max) {
      for (std::size_t i = 0; i < count; ++i) __builtin_prefetch(page.data() + node_offset(page, i));
    }
    // Finds the last node whose key is not greater than `key`. In a branch page, the first node has no key.
    std::size_t low = 0;
    PageNode node;
    for (std::size_t high = count; high - low > 1;) {
      const std::size_t middle = (low + high) / 2;
      if (!read_node(page, middle, node)) return {};
      const int order = compare_keys(node.key, key);
      if (order > 0) {
        high = middle;
      } else {
        low = middle;
        if (order == 0) break;
      }
    }
    if (!read_node(page, low, node)) return {};
    if (is_leaf) return compare_keys(node.key, key) == 0 ? value_of(tree, node) : Found{true, std::nullopt};
    number = node.child;
  }
  return {};
}

}  // namespace flotilla::state
