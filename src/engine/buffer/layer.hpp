// One layer of the write buffer, like a memtable: the writes of consecutive batches, with all their versions. A hash
// table serves lookups, and a tree for each table serves cursors.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string_view>

#include "base/stripe.hpp"
#include "engine/buffer/arena.hpp"
#include "engine/buffer/key_order.hpp"
#include "engine/pairs/pairs.hpp"

namespace flotilla::state::buffer {

class EmptyRanges;

/// A sort key in a table, with its hash, which is computed once for all layers.
struct LookupKey {
  LookupKey() = default;
  LookupKey(MDB_dbi dbi, const SortKey& where) noexcept;
  /// The special key whose value is the number of pairs in a table. No cursor sees it, and it is never flushed.
  static LookupKey count_of(MDB_dbi dbi) noexcept { return {static_cast<MDB_dbi>(handles_max + dbi), {"#", {}}}; }

  MDB_dbi table = 0;
  SortKey sort_key;
  std::uint64_t hash = 0;
};

/// The figures that bound the space which the flush of a layer can take.
struct LayerSize {
  std::uint64_t sort_keys = 0;
  std::uint64_t growing = 0;  ///< writes that have added a pair or changed its size, and so may split a page
  std::uint64_t bytes = 0;    ///< an upper bound for the size of its pairs in LMDB's pages, after any commit
};

/// Thread: any, but only the apply thread calls the functions for writing.
class Layer {
 public:
  /// The layer counts as full at `bytes`, and has room for a quarter more, so that the running batch can finish. Throws
  /// std::bad_alloc.
  Layer(std::size_t bytes, std::shared_ptr<SpareMemory> spare);
  ~Layer();

  /// Returns nullptr if the key was never written in this layer.
  Node* find(const LookupKey& lookup) const noexcept;
  // These prefetch what a lookup reads first, and what it will probably read next.
  [[gnu::always_inline]] void prefetch_slot(const LookupKey& lookup) const noexcept {
    __builtin_prefetch(&slots_[slot_of(lookup)]);
  }
  [[gnu::always_inline]] void prefetch_node(const LookupKey& lookup) const noexcept {
    const std::uint64_t entry = slots_[slot_of(lookup)].load(std::memory_order_relaxed);
    if (entry >> 32 == static_cast<std::uint32_t>(lookup.hash))
      prefetch(arena_.at<char>(static_cast<Offset>(entry)), 32);
  }
  [[gnu::always_inline]] void prefetch_version(const Node& node) const noexcept {
    prefetch(arena_.at<char>(node.newest.load(std::memory_order_relaxed)), 2 * Arena::line_bytes);
  }
  /// Returns the version that a reader of this commit sees, or nullptr if no commit up to it has written the key.
  const Version* version_of(const Node& node, Commit commit) const noexcept;
  std::size_t bytes() const noexcept { return bytes_; }
  const Arena& arena() const noexcept { return arena_; }
  const KeyOrder& order(MDB_dbi dbi) const noexcept { return orders_[dbi]; }

  /// The last commit that readers and flushes see.
  Commit published() const noexcept { return published_.load(std::memory_order_acquire); }
  /// The last commit that the next batch sees. Those after published() are pending.
  Commit committed() const noexcept { return committed_.load(std::memory_order_acquire); }
  bool has_pending() const noexcept { return published() < committed(); }
  /// Requires: the commits of an older layer are published.
  void publish(Commit commit) noexcept { published_.store(commit, std::memory_order_release); }
  /// The number of sort keys, and how full the layer is, as of the last commit. A load of 1 or more means full.
  std::uint64_t committed_keys() const noexcept { return committed_keys_.load(std::memory_order_relaxed); }
  double committed_load() const noexcept { return committed_load_.load(std::memory_order_relaxed); }
  /// The last commit that was flushed to LMDB.
  Commit stored() const noexcept { return stored_; }
  void set_stored(Commit commit) noexcept { stored_ = commit; }
  bool is_stored() const noexcept { return stored() == committed(); }
  bool awaits_flush() const noexcept { return stored() < published(); }
  EmptyRanges& empty_ranges() const noexcept { return *empty_ranges_; }

  // ---- writing

  /// One write, and what it has replaced.
  struct Change {
    Node* node;
    Offset before;
    Offset after;

    void undo() const noexcept { node->newest.store(before, std::memory_order_release); }
  };
  /// Whether the layer has room for this many writes, whose keys and values have `bytes` bytes in all.
  bool has_room(std::size_t writes, std::size_t bytes) const noexcept;
  /// Adds a version for the next commit. Requires: has_room().
  Change write(const LookupKey& lookup, bool removes, std::string_view value, std::string_view suffix = {});
  void count_growing() noexcept { ++growing_; }
  void commit() noexcept;
  /// Takes back the last commit. Requires: it is pending, and its writes are undone.
  void uncommit() noexcept { committed_.store(committed() - 1, std::memory_order_release); }
  double load() const noexcept;
  LayerSize size() const noexcept { return {sort_keys_, growing_, pair_bytes_}; }

 private:
  using Slot = std::atomic<std::uint64_t>;  ///< the low half of a hash, and the offset of a node
  std::size_t slot_of(const LookupKey& lookup) const noexcept { return (lookup.hash >> 32) * slot_count_ >> 32; }
  std::size_t next_slot(std::size_t slot) const noexcept { return slot + 1 == slot_count_ ? 0 : slot + 1; }
  Node* insert(const LookupKey& lookup);

  Arena arena_;
  const std::size_t bytes_;
  const std::size_t slot_count_;
  Slot* const slots_;
  const std::unique_ptr<EmptyRanges> empty_ranges_;
  std::array<KeyOrder, handles_max> orders_;
  alignas(stripe_alignment) std::atomic<Commit> published_ = 0;
  std::atomic<Commit> committed_ = 0;
  std::atomic<Commit> stored_ = 0;
  std::atomic<std::uint64_t> committed_keys_ = 0;
  std::atomic<double> committed_load_ = 0;
  alignas(stripe_alignment) std::uint64_t sort_keys_ = 0;
  std::uint64_t growing_ = 0;
  std::uint64_t pair_bytes_ = 0;
};

}  // namespace flotilla::state::buffer
