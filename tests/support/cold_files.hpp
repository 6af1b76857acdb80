// Files that are not in the page cache.
#pragma once

#include <fcntl.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <cstddef>
#include <filesystem>
#include <fstream>
#include <string>
#include <system_error>
#include <vector>

#include "support/temp_dir.hpp"

namespace flotilla::test {

/// The pages of 4 KiB that this thread has requested from a disk.
inline long requested_pages() {
  rusage used{};
  ::getrusage(RUSAGE_THREAD, &used);
  return used.ru_inblock / 8;
}

/// Requires: no process has mapped the file.
inline void evict_file(const std::filesystem::path& path) {
  const int file = ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
  ::fdatasync(file);
  ::posix_fadvise(file, 0, 0, POSIX_FADV_DONTNEED);
  ::close(file);
}

inline std::size_t cached_bytes(const std::filesystem::path& path) {
  const std::size_t bytes = std::filesystem::file_size(path);
  const std::size_t page_bytes = ::sysconf(_SC_PAGESIZE);
  std::vector<unsigned char> pages(bytes / page_bytes + 1);
  const int file = ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
  void* const map = ::mmap(nullptr, bytes, PROT_READ, MAP_SHARED, file, 0);
  ::mincore(map, bytes, pages.data());
  ::munmap(map, bytes);
  ::close(file);
  return page_bytes * std::ranges::count(pages, 1);
}

/// A temporary directory in /var/tmp, because the usual place is often in memory.
struct DiskDir {
  DiskDir() { std::filesystem::create_directory(path, error); }
  ~DiskDir() { std::filesystem::remove_all(path, error); }

  TempDir name;
  std::filesystem::path path = "/var/tmp" / name.path().filename();
  std::error_code error;
};

/// Whether the files of a DiskDir can be evicted, and the system reads and counts them in pages of 4 KiB.
inline bool has_cold_files() {
  static const bool has = [] {
    const DiskDir directory;
    std::ofstream(directory.path / "probe") << std::string(8192, 'x');
    evict_file(directory.path / "probe");
    const long before = requested_pages();
    return ::sysconf(_SC_PAGESIZE) == 4096 && std::ifstream(directory.path / "probe").get() == 'x' &&
           requested_pages() > before;
  }();
  return has;
}

}  // namespace flotilla::test

/// Begins a test that needs them.
#define FLOTILLA_NEEDS_COLD_FILES()                                       \
  if (!flotilla::test::has_cold_files()) {                                \
    MESSAGE("left out: /var/tmp is not on a disk that counts its reads"); \
    return;                                                               \
  }
