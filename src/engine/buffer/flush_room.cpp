#include "engine/buffer/flush_room.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>

namespace flotilla::state::buffer {
namespace {

int descriptor_of(MDB_env* env) noexcept {
  mdb_filehandle_t file = -1;
  mdb_env_get_fd(env, &file);  // fails only for null pointers
  return file;
}

/// Truncating a file to its own size frees the blocks beyond its end. A failure only leaves them reserved.
void free_blocks_beyond_end(MDB_env* env) {
  const auto writer = lmdb::Txn::begin_write(env);  // so no commit extends the file between the next two calls
  struct stat status {};
  if (!writer || ::fstat(descriptor_of(env), &status) != 0) return;
  [[maybe_unused]] const int failed = ::ftruncate(descriptor_of(env), status.st_size);
}

}  // namespace

std::uint64_t flush_bytes_max(std::span<const LayerSize> layers, std::uint64_t contents_bytes,
                              std::uint64_t page_bytes) noexcept {
  // These pages are for LMDB's lists of tables and of free pages, and for detours (lmdb/writes.hpp).
  constexpr std::uint64_t fixed_pages = 64;
  std::uint64_t all = 0;
  std::uint64_t full_bytes = contents_bytes;  // of the pages that may be so full that any write splits them
  for (const LayerSize& layer : layers) {
    if (layer.sort_keys == 0) continue;
    // A write copies its leaf, and a removal also a neighbor. Even with the longest keys, most pages are leaves.
    const std::uint64_t branches = std::min(contents_bytes / 3, 16 * layer.sort_keys * page_bytes);
    const std::uint64_t copied = std::min(contents_bytes, 2 * layer.sort_keys * page_bytes + branches);
    const std::uint64_t split = std::min(full_bytes, 2 * layer.growing * page_bytes);
    full_bytes -= split;
    const std::uint64_t added = split + 4 * layer.bytes;  // new pages may stay a quarter full
    const std::uint64_t free_list = 2 * sizeof(std::uint64_t) * (contents_bytes / page_bytes);
    all += copied + added + free_list + fixed_pages * page_bytes;
    contents_bytes += added;
  }
  return all;
}

void release_leftover_room(MDB_env* env) {
  constexpr off_t block_bytes = 512;
  constexpr off_t ignored_bytes = 128 << 10;  // a file system has blocks of its own for each file
  struct stat status {};
  if (::fstat(descriptor_of(env), &status) == 0 && status.st_blocks * block_bytes > status.st_size + ignored_bytes)
    free_blocks_beyond_end(env);
}

bool FlushRoom::reserve(std::uint64_t bytes) {
  const std::uint64_t used = lmdb::used_bytes(env_);
  if (used + bytes > limits_.file_bytes_max) return false;
  if (used + bytes <= end_) return true;
  const std::uint64_t begin = std::max(used, end_);
  const std::uint64_t end = used + bytes + bytes / 8;  // so that few batches need a system call
  // The disk must keep as much free space as is reserved here, so that the buffer is never the reason why commands are
  // refused.
  if (files_.free_bytes(directory_).value_or(0) < limits_.disk_reserve_bytes + (end - begin) + (end - used))
    return false;
  may_hold_blocks_ = true;
  const bool failed = ::fallocate(descriptor_of(env_), FALLOC_FL_KEEP_SIZE, static_cast<off_t>(begin),
                                  static_cast<off_t>(end - begin)) != 0;
  if (failed && errno != EOPNOTSUPP) return false;
  end_ = end;
  return true;
}

bool FlushRoom::is_affordable(std::uint64_t bytes, std::uint64_t spare_bytes) const {
  const std::uint64_t used = lmdb::used_bytes(env_);
  const std::uint64_t reserved = std::max(used, end_) - used;
  const std::uint64_t needed = limits_.disk_reserve_bytes + 2 * (bytes + bytes / 8) + spare_bytes;
  return used + bytes <= limits_.file_bytes_max && files_.free_bytes(directory_).value_or(0) + reserved >= needed;
}

void FlushRoom::release() {
  if (std::exchange(may_hold_blocks_, false)) free_blocks_beyond_end(env_);
  end_ = 0;
}

}  // namespace flotilla::state::buffer
