#include "engine/lmdb/tree_search.hpp"

#include <array>

#include "engine/lmdb/mapped_pages.hpp"

namespace flotilla::state {

namespace {

Found found_at(const MappedTree& tree, const PageNode& node, std::string_view key) noexcept {
  if (compare_keys(node.key, key) != 0) return {true, std::nullopt};
  std::string_view value;
  return read_value(tree, node, value) ? Found{true, value} : Found();
}

/// A search whose steps each end by asking for the memory that the next one reads.
struct Descent {
  Search* search;
  std::uint64_t number;
  unsigned level;
  std::string_view page;
  unsigned low;
  unsigned high;  ///< 0 until the page is loaded

  /// Returns whether another step must follow.
  bool step() noexcept {
    const MappedTree& tree = search->tree;
    PageNode node;
    if (high == 0) {
      const MappedPage loaded = check_page(tree, number, level == tree.depth);
      if (loaded.count == 0) return false;
      page = loaded.bytes;
      high = loaded.count;
    } else {
      const unsigned middle = (low + high) / 2;
      if (!read_node(page, middle, node)) return false;
      const bool is_above = compare_keys(node.key, search->key) > 0;
      high = is_above ? middle : high;
      low = is_above ? low : middle;
    }
    if (high - low > 1) {
      prefetch(page.data() + node_offset(page, (low + high) / 2), node_header_bytes + sizeof(std::uint64_t));
      return true;
    }
    if (!read_node(page, low, node)) return false;
    if (level == tree.depth) {
      search->found = found_at(tree, node, search->key);
      if (search->found.value) prefetch_beginning(*search->found.value);
      return false;
    }
    *this = {search, node.child, level + 1, {}, 0, 0};
    prefetch_beginning(from_page(tree, number));
    return true;
  }
};

}  // namespace

[[gnu::flatten]] void search_together(std::span<Search> searches) noexcept {
  std::array<Descent, searches_max> running;
  std::size_t count = 0;
  for (Search& search : searches) {
    search.found = {};
    if (search.tree.depth > 0) running[count++] = {&search, search.tree.root, 1, {}, 0, 0};
  }
  while (count > 0) {
    for (std::size_t i = 0; i < count; ++i) {
      if (!running[i].step()) running[i] = running[--count];
    }
  }
}

[[gnu::flatten]] Found search(const MappedTree& tree, std::string_view key) noexcept {
  std::uint64_t number = tree.root;
  for (unsigned level = 1; level <= tree.depth; ++level) {
    const bool is_leaf = level == tree.depth;
    const MappedPage page = load_page(tree, number, is_leaf);
    unsigned position = 0;
    PageNode node;
    if (page.count == 0 || !find_node(page, key, position, node)) return {};
    if (is_leaf) return found_at(tree, node, key);
    number = node.child;
  }
  return {};
}

}  // namespace flotilla::state
