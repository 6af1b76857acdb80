#pragma once

#include <sys/types.h>

#include <filesystem>
#include <memory>

#include "base/not_inherited.hpp"
#include "files/file.hpp"
#include "flotilla/error.hpp"

namespace flotilla::datadir {

/// Makes sure that only one DB in one process uses a data directory. It locks data/LOCK, and also the directory itself,
/// because the file may be deleted. The lock ends with the process, even if a forked child continues to run.
/// A directory whose lock, log or database is a symbolic link cannot be locked: invalid_argument.
class DirectoryLock {
 public:
  static Result<DirectoryLock> take(const std::filesystem::path& data_dir,
                                    files::FileSystem& files = files::posix_file_system());
  /// Takes a shared lock, to examine the directory without writing to it. While the lock is held, no member can start,
  /// but other tools can share it. Errors: in_use if a member uses the directory, not_found if none ever did.
  static Result<DirectoryLock> share(const std::filesystem::path& data_dir);
  /// Returns the process that locked the directory last, according to data/LOCK; 0 if none is recorded.
  static pid_t holder(const std::filesystem::path& data_dir);
  DirectoryLock(DirectoryLock&& other) noexcept;
  DirectoryLock& operator=(DirectoryLock&& other) noexcept;
  ~DirectoryLock();

 private:
  DirectoryLock(std::unique_ptr<files::File> file, std::unique_ptr<files::File> directory);
  static Result<DirectoryLock> open(files::FileSystem& files, const std::filesystem::path& data_dir,
                                    Result<std::unique_ptr<files::File>> file);
  bool try_lock(int how) const;
  std::unique_ptr<files::File> file_;
  std::unique_ptr<files::File> directory_;
  int taker_ = 0;  ///< the process that took the lock
  NotInherited file_not_inherited_;
  NotInherited directory_not_inherited_;
};

/// Returns invalid_argument if `data_dir` is within the log or a database of another member. No lock prevents that.
[[nodiscard]] Result<void> check_not_nested(const std::filesystem::path& data_dir);

}  // namespace flotilla::datadir
