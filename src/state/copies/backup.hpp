// A backup: one file with a compacted copy of the database, and a last page that says what it is (FORMAT.md).
#pragma once

#include <cstdint>
#include <filesystem>
#include <functional>
#include <string_view>

#include "files/cancellable_file.hpp"
#include "files/file.hpp"
#include "flotilla/error.hpp"
#include "flotilla/types.hpp"
#include "state/copies/content.hpp"
#include "state/copies/snapshot.hpp"

namespace flotilla::state {

/// What the last page of a backup says.
struct Backup {
  ClusterId cluster_id;
  Index index;              ///< the last entry that the data include
  Term term;                ///< of that entry
  std::uint64_t time = 0;   ///< of the data: highest log time, in microseconds since the epoch
  std::uint64_t bytes = 0;  ///< size of the data, which are a data file of LMDB
  SnapshotHash hash;        ///< of the data
};

/// The name of the backup `path` until it is durable.
std::filesystem::path unfinished_name(const std::filesystem::path& path);

/// Returns `invalid_argument` if a file or a link is called `path`. Check again before the rename, which replaces it.
[[nodiscard]] Result<void> check_backup_name(files::FileSystem& files, const std::filesystem::path& path);
/// Also checks unfinished_name(), which another program may be writing.
[[nodiscard]] Result<void> check_backup_can_begin(files::FileSystem& files, const std::filesystem::path& path);

/// Creates the file `path`. `copy` writes a compacted copy to the path that it gets. The file has a temporary name until
/// it is durable. An error leaves no file. Errors: invalid_argument if a file has one of these names; those of `copy`;
/// disk_full, io_error; stopped, if it was cancelled.
[[nodiscard]] Result<void> write_backup(files::FileSystem& files, const std::filesystem::path& path,
                                        const ClusterId& cluster_id,
                                        const std::function<Result<Copied>(const std::filesystem::path&)>& copy,
                                        const files::Cancelled& cancelled = {});

/// Verifies a new compacted copy, which repeats any damage of its original. Errors: damaged, if the original is damaged;
/// io_error, if only the copy is.
[[nodiscard]] Result<void> verify_copy(files::File& file, const std::filesystem::path& path, const MetaPage& meta,
                                       const Copied& copied, const files::Cancelled& cancelled);

/// Reads the last page only. Errors: not_found; version_unsupported; damaged, also if the file is no backup.
[[nodiscard]] Result<Backup> read_backup(files::FileSystem& files, const std::filesystem::path& path);

/// Receives the number of bytes that were read so far.
using OnRead = std::function<void(std::uint64_t bytes)>;

/// Passes the data to `take`, in order.
[[nodiscard]] Result<void> read_data(files::File& file, const Backup& backup, const OnRead& progress,
                                     const std::function<Result<void>(std::string_view)>& take);

/// Reads everything. Returns `damaged` unless the data have the hash that the last page says, and every page of the
/// database is sound. `read` is read_unchecked_content(), or a function like it.
using ReadContent = std::function<Result<Content>(files::File&, const MetaPage&)>;
[[nodiscard]] Result<Content> verify_backup(files::FileSystem& files, const std::filesystem::path& path,
                                            const Backup& backup, const OnRead& progress,
                                            const ReadContent& read = read_unchecked_content);

/// The error of a backup that cannot be used.
Error damaged_backup(const std::filesystem::path& path, std::string_view what);

}  // namespace flotilla::state
