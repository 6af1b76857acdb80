#include "engine/lmdb/pages_in_use.hpp"

#include <string>

#include <fmt/format.h>

#include "engine/lmdb/page.hpp"

namespace flotilla::state {
namespace {

tl::unexpected<Error> damaged(std::uint64_t page) {
  return fail(Errc::damaged, fmt::format("the list of free pages of data.mdb is damaged at page {}", page));
}

}  // namespace

Result<PagesInUse> PagesInUse::of(files::File& data_file, const MetaPage& meta) {
  PagesInUse pages(meta.last_page() + 1);
  const TreeRecord free_pages = TreeRecord::of(meta.free_tree());
  if (free_pages.root != no_page) {
    if (free_pages.depth == 0 || free_pages.depth > tree_depth_max) return damaged(free_pages.root);
    auto done = pages.leave_out_list(data_file, meta.page_bytes(), free_pages.root, free_pages.depth);
    if (!done) return fail(done.error());
  }
  std::uint64_t before = 0;
  for (Part& part : pages.parts_) {
    part.before = before;
    before += static_cast<std::uint64_t>(std::popcount(part.used));
  }
  return pages;
}

Result<void> PagesInUse::leave_out(std::uint64_t page, std::uint64_t count) {
  if (page < first_page || page >= end_ || count > end_ - page) return damaged(page);
  for (const std::uint64_t end = page + count; page < end; ++page) {
    std::uint64_t& used = parts_[page / 64].used;
    const std::uint64_t bit = std::uint64_t{1} << page % 64;
    if ((used & bit) == 0) return damaged(page);  // so a damaged list cannot lead in a circle
    used &= ~bit;
  }
  return {};
}

/// Leaves out a page of the list, all below it, and all that they list.
Result<void> PagesInUse::leave_out_list(files::File& data_file, std::uint32_t page_bytes, std::uint64_t page,
                                        unsigned depth) {
  if (auto done = leave_out(page, 1); !done) return done;
  const auto bytes = data_file.read_at(page * page_bytes, page_bytes);
  if (!bytes) return fail(bytes.error());
  std::vector<PageNode> nodes;
  if (bytes->size() < page_bytes || parse_nodes(*bytes, depth == 1, nodes) != nullptr) return damaged(page);
  for (const PageNode& node : nodes) {
    if (depth > 1) {
      if (auto done = leave_out_list(data_file, page_bytes, node.child, depth - 1); !done) return done;
      continue;
    }
    // A record has the number of its pages, and then the pages.
    std::string value(node.rest.substr(0, node.data_size));
    if ((node.flags & node_big) != 0) {
      if (node.rest.size() < sizeof(std::uint64_t)) return damaged(page);
      const auto first = at<std::uint64_t>(node.rest, 0);
      auto pages = data_file.read_at(first * page_bytes, page_header_bytes + node.data_size);
      if (!pages) return fail(pages.error());
      if (pages->size() < page_header_bytes + node.data_size) return damaged(first);
      if (auto done = leave_out(first, at<std::uint32_t>(*pages, 12)); !done) return done;
      value = pages->substr(page_header_bytes);
    }
    constexpr std::size_t word = sizeof(std::uint64_t);
    if (value.size() < word || at<std::uint64_t>(value, 0) > value.size() / word - 1) return damaged(page);
    for (std::uint64_t which = at<std::uint64_t>(value, 0); which > 0; --which) {
      if (auto done = leave_out(at<std::uint64_t>(value, which * word), 1); !done) return done;
    }
  }
  return {};
}

}  // namespace flotilla::state
