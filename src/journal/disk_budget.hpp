// Who gets the last free space of the data directory's disk, in bytes and in inodes. There are three kinds of users:
//
// 1. Commands, which are refused when only Options::disk_reserve_bytes are left.
// 2. Records that wait in the spool. They are dropped shortly before that, because a gap is better than an outage.
// 3. Optional work: backups, compactions, and copies that are only kept for convenience. It is refused while the spool
//    could still double in size, so that it never costs records.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

#include "files/file.hpp"
#include "flotilla/options.hpp"

namespace flotilla::journal {

/// Thread: any. Each function asks the file system.
class DiskBudget {
 public:
  /// An amount of disk space.
  struct Space {
    std::uint64_t bytes = 0;
    std::uint64_t inodes = 0;
  };

  DiskBudget(files::FileSystem& files, const Options& options)
      : files_(files), directory_(options.data_dir), reserve_bytes_(options.disk_reserve_bytes) {}

  /// Returns how large a spool may become that takes `used` now.
  Space spool_limit(const Space& used) const;
  /// Returns how many bytes optional work must leave free beside these waiting records. Errors: disk_full, if the work
  /// must not begin for lack of inodes.
  [[nodiscard]] Result<std::uint64_t> reserve_for_optional_work(const Space& waiting) const;

 private:
  Space free_space() const;

  files::FileSystem& files_;
  const std::string directory_;
  const std::uint64_t reserve_bytes_;
};

}  // namespace flotilla::journal
