// Decides when an automatic write buffer is worth its cost (docs/design.md, "The write buffer").
//
// It estimates from the keys alone how many pages the batches would rewrite, so it works the same with and without the buffer.
// It measures in log time, so a simulation repeats exactly, unless large values meet a fragmented file. No result depends on it.
#pragma once

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "engine/lmdb/lmdb.hpp"

namespace flotilla::state::buffer {

/// Thread: apply.
class Policy {
 public:
  /// See Automatic::unit_bytes.
  explicit Policy(std::size_t unit_bytes) noexcept : unit_bytes_(unit_bytes) {}

  /// Counts a write of the running batch.
  void wrote(MDB_dbi dbi, std::string_view key, std::size_t value_bytes) noexcept;
  /// Counts a batch that begins at this log time. Returns whether enough time has passed to call decide().
  bool begin_batch(std::uint64_t time) noexcept;
  /// Returns whether the writes since the last call are worth buffering. `merged_steps` is how often cursors had to merge the
  /// buffer with LMDB in that time. `searched` is PageSearches::time().
  bool decide(std::uint64_t merged_steps, std::chrono::nanoseconds searched) noexcept;
  /// Keeps the buffer off for a second, because there is no room for it.
  void wait_for_room() noexcept;

 private:
  struct LastKey {
    std::array<char, 48> bytes;
    std::size_t size;
    std::uint64_t ascents;  ///< how many keys in a row were above the one before
  };

  const std::size_t unit_bytes_;
  std::array<LastKey, 32> last_keys_{};           ///< by the handle of the table
  std::array<std::uint64_t, 1024> seen_pages_{};  ///< hashes of pages that the running batch has written
  std::uint64_t batches_ = 0;
  // These three are counted since the last decision:
  std::uint64_t since_ = 0;
  std::uint64_t pages_ = 0;
  std::uint64_t bytes_ = 0;
  std::uint64_t now_ = 0;
  std::uint64_t off_until_ = 0;
  std::uint64_t on_until_ = 0;
  std::chrono::nanoseconds searched_{};  ///< at the last decision
  std::uint64_t pause_ = 0;              ///< the last one for the sake of scans
  bool is_on_ = false;
};

}  // namespace flotilla::state::buffer
