// The space that flushes can need. Buffered commands are acknowledged, so their flush must fit. Each batch therefore reserves
// that space first: in LMDB's map, and as disk blocks behind the end of the data file.
#pragma once

#include <cstdint>
#include <filesystem>
#include <span>
#include <utility>

#include "files/file.hpp"
#include "state/buffer/layer.hpp"
#include "state/buffer/limits.hpp"
#include "state/lmdb/lmdb.hpp"

namespace flotilla::state::buffer {

/// The most by which the data file grows if these layers are stored one after the other, and no free page can be used.
std::uint64_t flush_bytes_max(std::span<const Extent> layers, std::uint64_t contents_bytes,
                              std::uint64_t page_bytes) noexcept;

/// Gives back the blocks behind the end of the data file, which a killed process may have left there.
void release_leftover_room(MDB_env* env);

/// Thread: one at a time.
class FlushRoom {
 public:
  FlushRoom(MDB_env* env, files::FileSystem& files, std::filesystem::path directory, const Limits& limits)
      : env_(env), files_(files), directory_(std::move(directory)), limits_(limits) {}

  /// Returns whether so many bytes are now reserved behind the last page in use.
  [[nodiscard]] bool reserve(std::uint64_t bytes);
  /// Requires: this thread has no write transaction.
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
