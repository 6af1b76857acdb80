// Files that are not in the page cache.
#pragma once

#include <fcntl.h>
#include <sys/resource.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <system_error>

#include "support/temp_dir.hpp"

namespace flotilla::test {

/// The pages of 4 KiB that this thread, or with RUSAGE_SELF this process, has requested from a disk.
inline long requested_pages(int who = RUSAGE_THREAD) {
  rusage used{};
  ::getrusage(who, &used);
  return used.ru_inblock / 8;
}

/// Requires: no process has mapped the file.
inline void evict_file(const std::filesystem::path& path) {
  const int file = ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
  ::fdatasync(file);
  ::posix_fadvise(file, 0, 0, POSIX_FADV_DONTNEED);
  ::close(file);
}

/// A temporary directory in /var/tmp, because the usual place is often in memory.
struct DiskDir {
  DiskDir() { std::filesystem::create_directory(path, error); }
  ~DiskDir() { std::filesystem::remove_all(path, error); }

  TempDir name;
  std::filesystem::path path = "/var/tmp" / name.path().filename();
  std::error_code error;
};

/// Whether the files of a DiskDir can be evicted, and the system counts their reads.
inline bool has_cold_files() {
  static const bool has = [] {
    const DiskDir directory;
    std::ofstream(directory.path / "probe") << std::string(8192, 'x');
    evict_file(directory.path / "probe");
    const long before = requested_pages();
    return std::ifstream(directory.path / "probe").get() == 'x' && requested_pages() > before;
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
