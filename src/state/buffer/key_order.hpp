// The nodes of one table in one layer, in order: a B+tree that one thread extends while others read it without waiting.
//
// Each insertion takes effect by one atomic store. A leaf with room gets a new order of its slots. Otherwise the pages that change
// are copied, and one link is replaced. A reader may go on in old pages, because they lack only nodes that are too new for it.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <span>

#include "state/buffer/arena.hpp"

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
  bool ends_before(const Arena& arena, const Place& place) const noexcept {
    return empty() || compare(arena.at<Node>(last_)->place(), place) < 0;
  }
  /// Requires: no other node has its place.
  void insert(Arena& arena, Offset node);

  /// A place that will be inserted soon, and the page that approach() has reached for it.
  struct Approach {
    const Place* place;
    Offset page;
  };
  Approach approach_to(const Place& place) const noexcept { return {&place, root_.load(std::memory_order_relaxed)}; }
  /// Loads what their insertions will read into the processor's cache, for all of them in step.
  static void approach(const Arena& arena, std::span<Approach> approaches) noexcept;

  class Cursor {
   public:
    /// Moves to the first node that is not before `place`, or else to the last one that is. nullptr is behind all places.
    void seek(const Arena& arena, const KeyOrder& order, const Place* place, bool forward) noexcept;
    /// Requires: node() is not nullptr.
    void step(bool forward) noexcept;
    const Node* node() const noexcept { return node_; }

   private:
    friend class KeyOrder;
    struct Level {
      Branch* branch;
      unsigned child;
    };
    /// Finds the leaf of `place`, and how many of its nodes are before it.
    void find(const Arena& arena, Offset root, const Place* place) noexcept;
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
