// Read-ahead for LMDB's trees. It asks the kernel to read many pages together, before a thread would wait for them one
// by one. No result depends on it. Damaged pages are skipped, because the code that needs them reports the damage.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

#include "engine/lmdb/tree_search.hpp"

namespace flotilla::state {

/// Roughly how many pages this thread has requested from a disk so far. This is a system call.
std::uint64_t pages_read() noexcept;

/// Detects whether this thread is reading from the disk. Otherwise the pages are cached, and read-ahead would only cost
/// time. Thread: one.
class DiskReadDetector {
 public:
  /// Whether this thread has read from the disk since the last call. The first call compares with the thread's last
  /// call on any other detector.
  bool has_read() noexcept;

 private:
  std::uint64_t seen_ = 0;
};

struct WantedKey {
  MappedTree tree;
  std::string_view key;
};
/// Requests the leaves of these keys, without waiting for them. It descends all trees level by level, and replaces each
/// `tree` with the leaf of its key.
void read_ahead_leaves(std::span<WantedKey> keys) noexcept;
/// Waits for those leaves, and requests the values that have pages of their own.
void read_ahead_values(std::span<const WantedKey> keys) noexcept;

/// Reads ahead of one scan by at most as many leaves as the scan has passed, so a scan that ends early wastes little.
class ScanReadAhead {
 public:
  /// Counts a leaf, and returns whether request() should be called now.
  bool passes_leaf() noexcept { return ++passed_ >= next_check_ && check_disk(); }
  /// Requests the next leaves. `key` is the current position of the scan.
  void request(const MappedTree& tree, std::string_view key, bool forward) noexcept;

 private:
  static constexpr std::uint64_t leaves_min = 16;
  static constexpr std::uint64_t leaves_max = 1024;
  bool check_disk() noexcept;

  std::uint64_t passed_ = 0;
  std::uint64_t next_check_ = leaves_min;
  std::uint64_t last_requested_ = 0;
  DiskReadDetector disk_;
};

}  // namespace flotilla::state
