// The map of the database has no read-ahead, so a reader of uncached data waits for the disk once per page. Readers that
// know what they will need ask for it here.
#pragma once

#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <cstdint>
#include <string_view>
#include <unordered_set>

namespace flotilla::state {

/// One request loads no more than the disk's read-ahead size, which is usually this.
inline constexpr std::size_t read_ahead_bytes = 128u << 10;
/// A shorter value is not worth a system call.
inline constexpr std::size_t read_ahead_bytes_min = read_ahead_bytes / 4;

/// Loads a large value of the map with few requests.
[[gnu::noinline]] inline void read_ahead(std::string_view value) noexcept {
  static const auto page_bytes = static_cast<std::uintptr_t>(::sysconf(_SC_PAGESIZE));
  const char* const end = value.data() + value.size();
  const char* at = value.data() - reinterpret_cast<std::uintptr_t>(value.data()) % page_bytes;
  while (at < end) {
    const std::size_t bytes = std::min(read_ahead_bytes, static_cast<std::size_t>(end - at));
    ::madvise(const_cast<char*>(at), bytes, MADV_WILLNEED);
    at += bytes;
  }
}

/// For a reader of the whole database. It visits pages in the order of their keys, but needs their neighbors sooner or later.
/// Each block is loaded only once, so a database that is larger than the memory costs at most one more pass.
class Neighbors {
 public:
  void load(std::string_view mapped) {
    each_new_block(reinterpret_cast<std::uintptr_t>(mapped.data()), mapped.size(), [](std::uintptr_t at) {
      ::madvise(reinterpret_cast<void*>(at), read_ahead_bytes, MADV_WILLNEED);  // NOLINT: it was a pointer
    });
  }
  void load(int descriptor, std::uint64_t offset, std::uint64_t bytes) {
    each_new_block(offset, bytes, [descriptor](std::uint64_t at) {
      ::posix_fadvise(descriptor, static_cast<off_t>(at), read_ahead_bytes, POSIX_FADV_WILLNEED);
    });
  }

 private:
  void each_new_block(std::uint64_t begin, std::uint64_t bytes, auto load_block) {
    for (std::uint64_t at = begin - begin % read_ahead_bytes; at < begin + bytes; at += read_ahead_bytes) {
      if (at != last_ && loaded_.insert(at).second) load_block(at);
      last_ = at;
    }
  }

  std::unordered_set<std::uint64_t> loaded_;
  std::uint64_t last_ = 1;  ///< the last block; none begins at 1
};

}  // namespace flotilla::state
