// Prevents this process from opening a database file twice.
//
// LMDB locks its files with record locks. The system drops all record locks of a process on a file as soon as the
// process closes any descriptor of that file. So if one file were open twice, closing one environment would silently
// unlock the other.
#pragma once

#include <sys/types.h>

#include <compare>
#include <filesystem>

#include "flotilla/error.hpp"

namespace flotilla::state {

/// Identifies a file, whatever its path is.
struct FileId {
  dev_t device;
  ino_t inode;
  friend auto operator<=>(const FileId&, const FileId&) = default;
};

/// While a claim exists, this process cannot claim the same file again. Thread: any.
class FileClaim {
 public:
  /// in_use: this process has claimed the file.
  static Result<FileClaim> of(const std::filesystem::path& file);
  FileClaim(FileClaim&& other) noexcept;
  FileClaim& operator=(FileClaim&&) = delete;
  ~FileClaim();
  /// To be called in a forked child, because the claim belongs to its parent.
  void forget() noexcept { held_ = false; }

 private:
  FileClaim(FileId id, int descriptor) : id_(id), descriptor_(descriptor), held_(true) {}
  FileId id_;
  int descriptor_;  ///< keeps the inode number from being reused for another file
  bool held_;
};

}  // namespace flotilla::state
