#include "engine/buffer/key_order.hpp"

#include <algorithm>
#include <span>
#include <utility>

namespace flotilla::state::buffer {
namespace {

constexpr Offset leaf_bit = 1;         ///< marks the link to a leaf; pages begin at whole cache lines
constexpr unsigned cached_levels = 3;  ///< the highest levels of a tree stay in the processor's cache

bool is_before(const Arena& arena, Offset node, const SortKey* sort_key) noexcept {
  return compare(arena.at<Node>(node)->sort_key(), *sort_key) < 0;
}

}  // namespace

struct KeyOrder::Leaf {
  static constexpr unsigned capacity = 14;
  /// Groups of four bits, from the lowest on: the number of nodes, and then the numbers of their slots in key order.
  std::atomic<std::uint64_t> order;
  std::array<Offset, capacity> slots;

  static Leaf& at(const Arena& arena, Offset link) noexcept { return *arena.at<Leaf>(link & ~leaf_bit); }
  static Offset make(Arena& arena, std::span<const Offset> nodes) {
    const Offset page = arena.add_page(sizeof(Leaf));
    auto* const leaf = new (arena.at<Leaf>(page)) Leaf{0x0dcb'a987'6543'2100 | nodes.size(), {}};
    std::ranges::copy(nodes, leaf->slots.begin());
    return page | leaf_bit;
  }
};

struct KeyOrder::Branch {
  static constexpr unsigned capacity = 16;
  unsigned count;
  std::array<Offset, capacity - 1> firsts;  ///< the first node of each child but the first
  std::array<std::atomic<Offset>, capacity> children;

  std::span<const Offset> separators() const noexcept { return {firsts.data(), count - 1}; }
  unsigned child_for(const Arena& arena, const SortKey* sort_key) const noexcept {
    if (sort_key == nullptr) return count - 1;
    const auto end =
        std::ranges::partition_point(separators(), [&](Offset node) { return is_before(arena, node, sort_key); });
    return static_cast<unsigned>(end - separators().begin());
  }
  static Offset make(Arena& arena, std::span<const Offset> children, const Offset* firsts) {
    const Offset page = arena.add_page(sizeof(Branch));
    auto* const branch = new (arena.at<Branch>(page)) Branch{static_cast<unsigned>(children.size()), {}, {}};
    std::copy_n(firsts, children.size() - 1, branch->firsts.begin());
    for (std::size_t i = 0; i < children.size(); ++i) branch->children[i].store(children[i], std::memory_order_relaxed);
    return page;
  }
};

Offset KeyOrder::Cursor::slot(unsigned position) const noexcept {
  return Leaf::at(*arena_, leaf_).slots[(order_ >> (4 * position + 4)) & 15];
}

void KeyOrder::Cursor::enter(Offset leaf) noexcept {
  const Leaf& page = Leaf::at(*arena_, leaf);
  leaf_ = leaf;
  order_ = page.order.load(std::memory_order_acquire);
  for (unsigned i = 0; i < count(); ++i) __builtin_prefetch(arena_->at<Node>(page.slots[i]) + 1);
}

[[gnu::flatten]] void KeyOrder::Cursor::find(const Arena& arena, Offset root, const SortKey* sort_key) noexcept {
  arena_ = &arena;
  Offset page = root;
  for (depth_ = 0; (page & leaf_bit) == 0; ++depth_) {
    Branch* const branch = arena.at<Branch>(page);
    __builtin_prefetch(&branch->children);
    if (depth_ >= cached_levels && sort_key != nullptr) {
      for (const Offset first : branch->separators()) __builtin_prefetch(arena.at<Node>(first) + 1);
    }
    const unsigned child = branch->child_for(arena, sort_key);
    path_[depth_] = {branch, child};
    page = branch->children[child].load(std::memory_order_acquire);
  }
  enter(page);
  position_ = sort_key == nullptr ? count() : 0;
  for (unsigned high = count(); position_ < high;) {
    const unsigned middle = (position_ + high) / 2;
    is_before(arena, slot(middle), sort_key) ? position_ = middle + 1 : high = middle;
  }
}

void KeyOrder::Cursor::seek(const Arena& arena, const KeyOrder& order, const SortKey* sort_key, bool forward) noexcept {
  node_ = nullptr;
  const Offset root = order.root_.load(std::memory_order_acquire);
  if (root == 0) return;
  find(arena, root, sort_key);
  if (forward) --position_;
  step(forward);
}

void KeyOrder::Cursor::step(bool forward) noexcept {
  forward ? ++position_ : --position_;  // it may wrap around
  node_ = position_ < count() || next_leaf(forward) ? arena_->at<Node>(slot(position_)) : nullptr;
}

bool KeyOrder::Cursor::next_leaf(bool forward) noexcept {
  const auto end_of = [](const Branch* branch, bool last) { return last ? branch->count - 1 : 0; };
  const auto below = [](const Level& level) {
    return level.branch->children[level.child].load(std::memory_order_acquire);
  };
  unsigned level = depth_;
  while (level > 0 && path_[level - 1].child == end_of(path_[level - 1].branch, forward)) --level;
  if (level == 0) return false;
  forward ? ++path_[level - 1].child : --path_[level - 1].child;
  for (; level < depth_; ++level) {
    Branch* const branch = arena_->at<Branch>(below(path_[level - 1]));
    path_[level] = {branch, end_of(branch, !forward)};
  }
  enter(below(path_[depth_ - 1]));
  for (unsigned i = 0; i < count(); ++i)
    prefetch(arena_->at<char>(arena_->at<Node>(slot(i))->newest.load(std::memory_order_relaxed)), sizeof(Version));
  position_ = forward ? 0 : count() - 1;
  return true;
}

[[gnu::flatten]] void KeyOrder::prefetch_paths(const Arena& arena, std::span<PrefetchPath> paths) noexcept {
  for (unsigned depth = 0; std::ranges::any_of(paths, &PrefetchPath::page); ++depth) {
    for (auto& [sort_key, page] : paths) {
      std::span<const Offset> nodes;
      if ((page & leaf_bit) != 0) {
        const Leaf& leaf = Leaf::at(arena, std::exchange(page, 0));
        nodes = std::span(leaf.slots).first(leaf.order.load(std::memory_order_relaxed) & 15);
      } else if (page != 0 && depth >= cached_levels) {
        nodes = arena.at<Branch>(page)->separators();
      }
      for (const Offset node : nodes) __builtin_prefetch(arena.at<Node>(node) + 1);
    }
    for (auto& [sort_key, page] : paths) {
      if (page == 0) continue;
      const Branch& branch = *arena.at<Branch>(page);
      page = branch.children[branch.child_for(arena, sort_key)].load(std::memory_order_relaxed);
      prefetch(arena.at<char>(page), Arena::line_bytes);
    }
  }
}

void KeyOrder::insert(Arena& arena, Offset node) {
  static_assert(sizeof(Leaf) == Arena::line_bytes && sizeof(Branch) == 2 * Arena::line_bytes);
  const SortKey sort_key = arena.at<Node>(node)->sort_key();
  if (ends_before(arena, sort_key)) last_ = node;
  if (empty()) return root_.store(Leaf::make(arena, {&node, 1}), std::memory_order_release);
  Cursor at;
  at.find(arena, root_.load(std::memory_order_relaxed), last_ == node ? nullptr : &sort_key);
  if (at.count() < Leaf::capacity) {
    Leaf& leaf = Leaf::at(arena, at.leaf_);
    leaf.slots[at.count()] = node;
    const unsigned shift = 4 * at.position_ + 4;
    const std::uint64_t before = at.order_ & ((std::uint64_t{1} << shift) - 1);
    const std::uint64_t rest = (at.order_ >> shift) << 4 | at.count();
    return leaf.order.store(rest << shift | (before + 1), std::memory_order_release);
  }
  // A key after the end of a full leaf starts a new leaf, so that ascending keys fill their leaves completely.
  if (at.position_ == Leaf::capacity) return link(arena, at, {at.leaf_, node, Leaf::make(arena, {&node, 1})});
  std::array<Offset, Leaf::capacity + 1> nodes{};
  for (unsigned i = 0; i < Leaf::capacity; ++i) nodes[i < at.position_ ? i : i + 1] = at.slot(i);
  nodes[at.position_] = node;
  const std::size_t half = nodes.size() / 2;
  link(arena, at,
       {Leaf::make(arena, std::span(nodes).first(half)), nodes[half],
        Leaf::make(arena, std::span(nodes).subspan(half))});
}

/// Replaces the cursor's leaf with the two pages of `split`. It copies the parent, and goes on upwards while that must
/// be split too.
void KeyOrder::link(Arena& arena, const Cursor& at, Split split) {
  for (unsigned level = at.depth_; level-- > 0;) {
    const auto [old, child] = at.path_[level];
    std::array<Offset, Branch::capacity + 1> children{};
    std::array<Offset, Branch::capacity> firsts{};
    for (unsigned i = 0; i < old->count; ++i)
      children[i < child ? i : i + 1] = old->children[i].load(std::memory_order_relaxed);
    for (unsigned i = 0; i + 1 < old->count; ++i) firsts[i < child ? i : i + 1] = old->firsts[i];
    children[child] = split.left;
    children[child + 1] = split.right;
    firsts[child] = split.first;
    const std::span all(children.data(), old->count + 1);
    if (all.size() <= Branch::capacity) {
      std::atomic<Offset>& above = level == 0 ? root_ : at.path_[level - 1].branch->children[at.path_[level - 1].child];
      return above.store(Branch::make(arena, all, firsts.data()), std::memory_order_release);
    }
    const std::size_t half = all.size() / 2 + 1;
    split = {Branch::make(arena, all.first(half), firsts.data()), firsts[half - 1],
             Branch::make(arena, all.subspan(half), &firsts[half])};
  }
  FLOTILLA_ASSERT(at.depth_ < depth_max);
  root_.store(Branch::make(arena, std::array{split.left, split.right}, &split.first), std::memory_order_release);
}

}  // namespace flotilla::state::buffer
