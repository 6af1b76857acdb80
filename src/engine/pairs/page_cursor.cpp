#include "engine/pairs/page_cursor.hpp"

#include <algorithm>
#include <utility>

#include "engine/lmdb/mapped_pages.hpp"

namespace flotilla::state {
namespace {

bool read_pair(const MappedTree& tree, std::string_view page, unsigned position, KeyValue& pair) noexcept {
  PageNode node;
  if (!read_node(page, position, node)) return false;
  pair.first = node.key;
  return read_value(tree, node, pair.second);
}

}  // namespace

bool PageCursor::enter(unsigned level) noexcept {
  PageNode node;
  if (level > 0 && !read_node(page_of(path_[level - 1]), path_[level - 1].position, node)) return false;
  const MappedPage page = load_page(tree_, level == 0 ? tree_.root : node.child, level == leaf_);
  path_[level] = {page.bytes.data(), page.count, 0};
  return page.count > 0;
}

int PageCursor::descend(unsigned level, bool to_first) noexcept {
  for (; level <= leaf_; ++level) {
    if (!enter(level)) return MDB_CORRUPTED;
    if (!to_first) path_[level].position = path_[level].count - 1;
  }
  return 0;
}

int PageCursor::seek(std::string_view key) noexcept {
  PageNode node;
  for (unsigned level = 0; level <= leaf_; ++level) {
    Level& here = path_[level];
    if (!enter(level) || !find_node({page_of(here), here.count}, key, here.position, node)) return MDB_CORRUPTED;
  }
  return compare_keys(node.key, key) < 0 ? step(true) : 0;
}

int PageCursor::step(bool forward) noexcept {
  unsigned level = leaf_;
  for (; path_[level].left(forward) == 0; --level) {
    if (level == 0) return MDB_NOTFOUND;
  }
  forward ? ++path_[level].position : --path_[level].position;
  if (level == leaf_) return 0;
  if (PageNode passed; ahead_.passes_leaf() && read_node(page_of(path_[leaf_]), 0, passed))
    ahead_.request(tree_, passed.key, forward);
  return descend(level + 1, forward);
}

[[gnu::flatten]] int PageCursor::move(MDB_cursor_op op, KeyValue& pair) {
  const std::string_view key = pair.first;
  int code = MDB_INCOMPATIBLE;
  if (op == MDB_NEXT || op == MDB_NEXT_NODUP || op == MDB_PREV) {
    code = step(op != MDB_PREV);
  } else {
    ahead_ = {};
  }
  if (op == MDB_FIRST || op == MDB_LAST) code = descend(0, op == MDB_FIRST);
  if (op == MDB_SET_KEY || op == MDB_SET_RANGE) code = seek(key);
  if (code != 0) return code;
  if (!read_pair(tree_, page_of(path_[leaf_]), path_[leaf_].position, pair)) return MDB_CORRUPTED;
  return op == MDB_SET_KEY && pair.first != key ? MDB_NOTFOUND : 0;
}

[[gnu::flatten]] int PageCursor::read_many(MDB_cursor_op op, std::span<const KeyValue>& pairs) {
  const bool forward = op == MDB_NEXT;
  if (const int code = step(forward); code != 0) return code;
  const Level leaf = path_[leaf_];
  const std::string_view page = page_of(leaf);
  const unsigned wanted = std::min<unsigned>(read_many_max, leaf.left(forward) + 1);
  const unsigned stride = forward ? 1 : -1U;
  if (PageNode next; std::exchange(prefetched_after_, leaf.page) != leaf.page && leaf_ > 0) {
    const Level& above = path_[leaf_ - 1];
    for (unsigned ahead = 1; ahead <= std::min(3U, above.left(forward)); ++ahead) {
      if (read_node(page_of(above), above.position + ahead * stride, next))
        prefetch_beginning(from_page(tree_, next.child).substr(0, 64));
    }
  }
  unsigned count = 0;
  while (count < wanted && read_pair(tree_, page, leaf.position + count * stride, read_pairs_[count])) ++count;
  if (count == 0) return MDB_CORRUPTED;
  path_[leaf_].position += (count - 1) * stride;
  pairs = {read_pairs_.data(), count};
  return 0;
}

}  // namespace flotilla::state
