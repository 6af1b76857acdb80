// The writes of consecutive batches, with all their versions. A hash table finds a place, and a tree for each table has their order.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string_view>

#include "base/stripe.hpp"
#include "state/buffer/arena.hpp"
#include "state/buffer/key_order.hpp"
#include "state/pairs/pairs.hpp"

namespace flotilla::state::buffer {

class Gaps;

/// A place in a table, with its hash.
struct Sought {
  Sought() = default;
  Sought(MDB_dbi dbi, const Place& where) noexcept;
  /// The place whose value is the number of pairs that a table has. It is in no order, and is never stored.
  static Sought count_of(MDB_dbi dbi) noexcept { return {static_cast<MDB_dbi>(handles_max + dbi), {"#", {}}}; }

  MDB_dbi table = 0;
  Place place;
  std::uint64_t hash = 0;
};

/// What decides how much space the flush of a layer can take.
struct Extent {
  std::uint64_t places = 0;
  std::uint64_t growing = 0;  ///< writes that have added a pair or changed its size, and so may split a page
  std::uint64_t bytes = 0;    ///< at least what its pairs need in LMDB's pages, after any of its commits
};

/// Thread: any, but only the apply thread calls the functions for writing.
class Layer {
 public:
  /// Is full at `bytes`, and has room for a quarter more. Throws std::bad_alloc.
  explicit Layer(std::size_t bytes);
  ~Layer();

  /// nullptr if the place was never written.
  Node* find(const Sought& sought) const noexcept;
  // These ask the processor for what find() reads first, and for what it probably reads next.
  [[gnu::always_inline]] void prefetch_slot(const Sought& sought) const noexcept {
    __builtin_prefetch(&slots_[slot_of(sought)]);
  }
  [[gnu::always_inline]] void prefetch_node(const Sought& sought) const noexcept {
    const std::uint64_t entry = slots_[slot_of(sought)].load(std::memory_order_relaxed);
    if (entry >> 32 == static_cast<std::uint32_t>(sought.hash))
      prefetch(arena_.at<char>(static_cast<Offset>(entry)), 32);
  }
  [[gnu::always_inline]] void prefetch_version(const Node& node) const noexcept {
    prefetch(arena_.at<char>(node.newest.load(std::memory_order_relaxed)), 2 * Arena::line_bytes);
  }
  /// What the place held after this commit; nullptr if no commit up to it has written there.
  const Version* version_of(const Node& node, Commit commit) const noexcept;
  const Arena& arena() const noexcept { return arena_; }
  const KeyOrder& order(MDB_dbi dbi) const noexcept { return orders_[dbi]; }

  Commit committed() const noexcept { return committed_.load(std::memory_order_acquire); }
  /// The number of places, and how full the layer is, as of that commit. It is full from 1 on.
  std::uint64_t committed_places() const noexcept { return committed_places_.load(std::memory_order_relaxed); }
  double committed_load() const noexcept { return committed_load_.load(std::memory_order_relaxed); }
  /// The last commit that LMDB has.
  Commit stored() const noexcept { return stored_; }
  void set_stored(Commit commit) noexcept { stored_ = commit; }
  bool is_stored() const noexcept { return stored() == committed(); }
  Gaps& gaps() const noexcept { return *gaps_; }

  // ---- writing

  /// One write, and what it has replaced.
  struct Change {
    Node* node;
    Offset before;
    Offset after;

    void undo() const noexcept { node->newest.store(before, std::memory_order_release); }
  };
  /// Whether so many writes fit, whose keys and values have so many bytes together.
  bool has_room(std::size_t writes, std::size_t bytes) const noexcept;
  /// Adds a version for the next commit. Requires: has_room().
  Change write(const Sought& sought, bool removes, std::string_view value, std::string_view suffix = {});
  void count_growing() noexcept { ++growing_; }
  void commit() noexcept;
  double load() const noexcept;
  Extent extent() const noexcept { return {places_, growing_, pair_bytes_}; }

 private:
  using Slot = std::atomic<std::uint64_t>;  ///< the low half of a hash, and the offset of a node
  std::size_t slot_of(const Sought& sought) const noexcept { return (sought.hash >> 32) * slot_count_ >> 32; }
  std::size_t next_slot(std::size_t slot) const noexcept { return slot + 1 == slot_count_ ? 0 : slot + 1; }
  Node* insert(const Sought& sought);

  Arena arena_;
  const std::size_t bytes_;
  const std::size_t slot_count_;
  Slot* const slots_;
  const std::unique_ptr<Gaps> gaps_;
  std::array<KeyOrder, handles_max> orders_;
  alignas(stripe_alignment) std::atomic<Commit> committed_ = 0;
  std::atomic<Commit> stored_ = 0;
  std::atomic<std::uint64_t> committed_places_ = 0;
  std::atomic<double> committed_load_ = 0;
  alignas(stripe_alignment) std::uint64_t places_ = 0;
  std::uint64_t growing_ = 0;
  std::uint64_t pair_bytes_ = 0;
};

}  // namespace flotilla::state::buffer
