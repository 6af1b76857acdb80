// The nodes of one table in one layer, in key order: a B+tree that one thread extends while others read it without
// locks.
//
// Each insertion takes effect by one atomic store. In a leaf with room, that store replaces the word that holds the
// order of its slots. Otherwise the pages that change are copied, and the store replaces one link. A reader may
// continue in the old pages, because they lack only nodes that are newer than its snapshot.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <span>

#include "engine/buffer/arena.hpp"

namespace flotilla::state::buffer {

class KeyOrder {
  struct Leaf;
  struct Branch;
  static constexpr std::size_t depth_max = 12;  ///< each branch but the root has at least 8 children

 public:
  /// The most that insert() takes from the arena.
  static constexpr std::size_t inserted_bytes_max = (depth_max + 1) * 4 * Arena::line_bytes;

  bool empty() const noexcept { return root_.load(std::memory_order_acquire) == 0; }
  /// Thread: the one that inserts.
  /// Whether all nodes are before `sort_key`.
  bool ends_before(const Arena& arena, const SortKey& sort_key) const noexcept {
    return empty() || compare(arena.at<Node>(last_)->sort_key(), sort_key) < 0;
  }
  /// Requires: no other node has the same sort key.
  void insert(Arena& arena, Offset node);

  /// A sort key that will be inserted soon, and the page that prefetch_paths() has reached for it.
  struct PrefetchPath {
    const SortKey* sort_key;
    Offset page;
  };
  PrefetchPath path_to(const SortKey& sort_key) const noexcept {
    return {&sort_key, root_.load(std::memory_order_relaxed)};
  }
  /// Prefetches the pages that these insertions will read. It descends for all keys together, so their cache misses
  /// overlap.
  static void prefetch_paths(const Arena& arena, std::span<PrefetchPath> paths) noexcept;

  class Cursor {
   public:
    /// Moves forward to the first node at or after `sort_key`, or backward to the last node before it. nullptr stands
    /// for a key after all others.
    void seek(const Arena& arena, const KeyOrder& order, const SortKey* sort_key, bool forward) noexcept;
    /// Requires: node() is not nullptr.
    void step(bool forward) noexcept;
    const Node* node() const noexcept { return node_; }

   private:
    friend class KeyOrder;
    struct Level {
      Branch* branch;
      unsigned child;
    };
    /// Finds the leaf for `sort_key`, and the number of its nodes that come before that key.
    void find(const Arena& arena, Offset root, const SortKey* sort_key) noexcept;
    void enter(Offset leaf) noexcept;
    bool next_leaf(bool forward) noexcept;
    unsigned count() const noexcept { return order_ & 15; }
    Offset slot(unsigned position) const noexcept;

    const Node* node_ = nullptr;
    const Arena* arena_;
    Offset leaf_;
    unsigned position_;
    std::uint64_t order_;  ///< of the leaf, when the cursor entered it
    unsigned depth_;
    std::array<Level, depth_max> path_;
  };

 private:
  /// Two pages that replace one, and the first node of the right one.
  struct Split {
    Offset left;
    Offset first;
    Offset right;
  };
  void link(Arena& arena, const Cursor& at, Split split);

  std::atomic<Offset> root_ = 0;
  Offset last_ = 0;  ///< the last node; belongs to the writer
};

}  // namespace flotilla::state::buffer
