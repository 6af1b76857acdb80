// LMDB's lock file `lock.mdb`: which process has a database open, and the table of its readers.
#pragma once

#include <sys/types.h>

#include <compare>
#include <filesystem>

#include "flotilla/error.hpp"

namespace flotilla::state {

/// The process that has the environment of this lock file open; 0 if there is none, -1 if the process is not visible
/// from here, for example because it runs in another container. Requires: this process does not have it open.
Result<pid_t> lock_holder(const std::filesystem::path& lock_path);

/// Replaces the lock file in `directory` by a new one with `slots` places for readers. Waits up to two seconds for
/// other processes to close the database; then the error is in_use.
Result<void> renew_lock_file(const std::filesystem::path& directory, unsigned slots);

// Prevents this process from opening a database file twice.
//
// LMDB locks its files with record locks. The system drops all record locks of a process on a file as soon as the
// process closes any descriptor of that file. So if one file were open twice, closing one environment would silently
// unlock the other.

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
