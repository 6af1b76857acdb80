#include "state/copies/stored_tree.hpp"

#include <algorithm>
#include <utility>

#include "engine/pairs/pair_checksum.hpp"
#include "flotilla/txn.hpp"

namespace flotilla::state {
namespace {

tl::unexpected<Error> changed_page() {
  return fail(Errc::damaged, "a page of data.mdb has changed while it was read");
}

/// A damaged page number must not look like an error of the file.
Result<std::string> read_in_page(files::File& file, std::uint32_t page_bytes, std::uint64_t number, std::size_t offset,
                                 std::size_t bytes) {
  constexpr std::uint64_t file_bytes_max = std::uint64_t{1} << 62;
  if (number > file_bytes_max / page_bytes) return changed_page();
  return file.read_at(number * page_bytes + offset, bytes);
}

}  // namespace

Result<void> StoredTree::load(std::size_t level, std::uint64_t number) {
  Level& kept = levels_[level];
  if (kept.number == number) return {};
  auto page = read_in_page(file_, page_bytes_, number, 0, page_bytes_);
  if (!page) return fail(page.error());
  kept.number = no_page;
  kept.page = std::move(*page);
  kept.nodes.clear();
  const bool is_whole =
      kept.page.size() == page_bytes_ && parse_nodes(kept.page, level + 1 == levels_.size(), kept.nodes) == nullptr;
  if (!is_whole || kept.nodes.empty()) return changed_page();
  kept.number = number;
  return {};
}

Result<std::string_view> StoredTree::value_of(const PageNode& node) {
  std::string_view stored = node.rest.substr(0, node.data_size);
  if ((node.flags & node_big) != 0) {
    if (node.rest.size() < sizeof(std::uint64_t) || node.data_size > value_bytes_max + pair_checksum_bytes)
      return changed_page();
    auto value = read_in_page(file_, page_bytes_, at<std::uint64_t>(node.rest, 0), page_header_bytes, node.data_size);
    if (!value) return fail(value.error());
    stored = large_value_ = std::move(*value);
  }
  return has_checksums_ ? without_checksum(stored) : stored;
}

Result<bool> StoredTree::visit_below(std::size_t level, std::uint64_t number, const Visit& visit) {
  if (auto loaded = load(level, number); !loaded) return fail(loaded.error());
  for (const PageNode& node : levels_[level].nodes) {
    const Result<bool> goes_on =
        level + 1 < levels_.size() ? visit_below(level + 1, node.child, visit)
                                   : value_of(node).map([&](std::string_view value) { return visit(node.key, value); });
    if (!goes_on || !*goes_on) return goes_on;
  }
  return true;
}

Result<void> StoredTree::each(const Visit& visit) {
  return levels_.empty() ? Result<void>() : visit_below(0, root_, visit).map([](bool) {});
}

Result<std::optional<std::string_view>> StoredTree::get(std::string_view key) {
  std::uint64_t number = root_;
  for (std::size_t level = 0; level < levels_.size(); ++level) {
    if (auto loaded = load(level, number); !loaded) return fail(loaded.error());
    const std::vector<PageNode>& nodes = levels_[level].nodes;
    // The first key of a branch page has no meaning.
    const PageNode& node = *(std::ranges::upper_bound(nodes.begin() + 1, nodes.end(), key, {}, &PageNode::key) - 1);
    number = node.child;
    if (level + 1 == levels_.size() && node.key == key)
      return value_of(node).map([](std::string_view value) { return std::optional(value); });
  }
  return std::nullopt;
}

}  // namespace flotilla::state
