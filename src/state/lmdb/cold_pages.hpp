// Announces the pages of a tree to the kernel, which then reads them together, before a thread waits for them one by one.
// No result depends on any of this. Damaged pages are passed over, because their real readers report them.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

#include "state/lmdb/tree_search.hpp"

namespace flotilla::state {

/// Roughly how many pages this thread has requested from a disk so far. This is a system call.
std::uint64_t pages_read() noexcept;

/// Announcing cached pages would only cost time. This tells when it is worth it. Thread: one.
class DiskWatch {
 public:
  /// Whether this thread has needed the disk since the last call. The first call continues from that of any other watch.
  bool has_read() noexcept;

 private:
  std::uint64_t seen_ = 0;
};

struct WantedKey {
  MappedTree tree;
  std::string_view key;
};
/// Descends all trees level by level, and leaves in each `tree` only the leaf of its key. Does not wait for the leaves.
void announce_leaves(std::span<WantedKey> keys) noexcept;
/// Waits for the leaves, and announces those values that have pages of their own.
void announce_values(std::span<const WantedKey> keys) noexcept;

/// Stays ahead of one scan by at most as many leaves as it has passed, so a scan that ends early wastes little.
class ScanAhead {
 public:
  /// Counts a leaf, and returns whether announce() should follow.
  bool passes_leaf() noexcept { return ++passed_ >= next_look_ && look(); }
  /// `key` is where the scan is now.
  void announce(const MappedTree& tree, std::string_view key, bool forward) noexcept;

 private:
  static constexpr std::uint64_t leaves_min = 16;
  static constexpr std::uint64_t leaves_max = 1024;
  bool look() noexcept;

  std::uint64_t passed_ = 0;
  std::uint64_t next_look_ = leaves_min;
  std::uint64_t last_announced_ = 0;
  DiskWatch disk_;
};

}  // namespace flotilla::state
