// Reserves the space that flushes may need. Buffered commands are already acknowledged, so their flush must not run out
// of space. Each batch therefore reserves it first: in LMDB's map, and as disk blocks beyond the end of the data file.
#pragma once

#include <cstdint>
#include <filesystem>
#include <span>
#include <utility>

#include "engine/buffer/layer.hpp"
#include "engine/buffer/limits.hpp"
#include "engine/lmdb/lmdb.hpp"
#include "files/file.hpp"

namespace flotilla::state::buffer {

/// An upper bound for the growth of the data file if these layers are flushed one after the other, and no free page can
/// be reused.
std::uint64_t flush_bytes_max(std::span<const LayerSize> layers, std::uint64_t contents_bytes,
                              std::uint64_t page_bytes) noexcept;

/// Frees the disk blocks beyond the end of the data file, which a killed process may have left reserved.
void release_leftover_room(MDB_env* env);

/// Thread: one at a time.
class FlushRoom {
 public:
  FlushRoom(MDB_env* env, files::FileSystem& files, std::filesystem::path directory, const Limits& limits)
      : env_(env), files_(files), directory_(std::move(directory)), limits_(limits) {}

  /// Tries to reserve `bytes` beyond the last page in use, and returns whether they are reserved now.
  [[nodiscard]] bool reserve(std::uint64_t bytes);
  /// Whether reserve() would succeed, and leave `spare_bytes` more of the disk than it has to.
  bool is_affordable(std::uint64_t bytes, std::uint64_t spare_bytes) const;
  /// Frees the reserved blocks. Requires: this thread has no write transaction.
  void release();

 private:
  MDB_env* const env_;
  files::FileSystem& files_;
  const std::filesystem::path directory_;
  const Limits limits_;
  std::uint64_t end_ = 0;  ///< of the reserved part of the file
  bool may_hold_blocks_ = false;
};

}  // namespace flotilla::state::buffer
