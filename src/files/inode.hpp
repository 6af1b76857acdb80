// Tells whether a name still leads to a file that is open. This needs no descriptor and changes nothing.
#pragma once

#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdint>
#include <string>

#include "files/file.hpp"

namespace flotilla::files {

/// Whether this error of stat() says that no file has the path, for example because its directory was replaced by a file.
inline bool means_missing(int number) {
  return number == ENOENT || number == ENOTDIR || number == ELOOP;
}

/// Returns the size of a real file; 0 if the system does not tell.
inline std::uint64_t real_bytes(const File& file) {
  struct stat opened {};
  return ::fstat(file.descriptor(), &opened) == 0 ? static_cast<std::uint64_t>(opened.st_size) : 0;
}

/// Whether a real file is only a hole from `offset` to its end. Returns false if the system does not tell.
inline bool ends_with_hole(const File& file, std::uint64_t offset) {
  return ::lseek(file.descriptor(), static_cast<off_t>(offset), SEEK_DATA) < 0 && errno == ENXIO;
}

/// Whether the real file system has no file at `path`, or one of fewer than `bytes_min` bytes. With `file`, any other file
/// than that one counts as none. Returns false if the system does not tell.
inline bool is_lost(const std::string& path, std::uint64_t bytes_min, const File* file = nullptr) {
  struct stat named {};
  if (::stat(path.c_str(), &named) != 0) return means_missing(errno);
  if (static_cast<std::uint64_t>(named.st_size) < bytes_min) return true;
  struct stat opened {};
  return file != nullptr && ::fstat(file->descriptor(), &opened) == 0 && opened.st_ino != named.st_ino;
}

}  // namespace flotilla::files
