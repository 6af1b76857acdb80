// Makes a new cluster from a backup, or from another database.
#pragma once

#include <cstdint>
#include <filesystem>
#include <functional>
#include <optional>
#include <string_view>

#include "datadir/start.hpp"
#include "flotilla/error.hpp"
#include "state/copies/backup.hpp"

namespace flotilla::repair {

/// Creates in `data_dir` the only member of a new cluster, with the data of the backup `file`. The directory must be
/// empty or missing, or hold what an interrupted restore has left. The new cluster keeps the results of named
/// requests, but begins without the members and sessions of the old cluster. Its tokens are suspended; see
/// restored_access.hpp.
///
/// A crash leaves the complete member, an empty directory, or one that a start refuses until this is repeated. After an
/// error, the directory is empty except for its lock. Errors: invalid_argument if `data_dir` is not empty; those of
/// verify_backup(); disk_full, io_error, in_use.
[[nodiscard]] Result<state::Backup> restore(const datadir::Surroundings& surroundings,
                                            const std::filesystem::path& file, const std::filesystem::path& data_dir,
                                            const state::OnRead& progress);

/// Creates the database of the backup `file` in `directory`. Every page is verified before it is used.
[[nodiscard]] Result<void> unpack(files::FileSystem& files, const std::filesystem::path& file,
                                  const state::Backup& backup, const std::filesystem::path& directory,
                                  const state::OnRead& progress);

/// Writes the lineage of a directory that is made from this backup.
[[nodiscard]] Result<void> record_restore(files::FileSystem& files, const std::filesystem::path& data_dir,
                                          const state::Backup& backup);

/// Creates a database in the empty `directory`, with a checkpoint that is marked as installed. Returns its log time.
using MakeDatabase = std::function<Result<std::uint64_t>(const std::filesystem::path& directory)>;

/// Like restore(), but with any database. `verb` is the one of `flotilla` that repeats this after an interruption.
/// With an `origin`, which is asked once the database exists, the member forms its cluster only when it starts; see datadir::make_unformed().
[[nodiscard]] Result<void> make_cluster(const datadir::Surroundings& surroundings,
                                        const std::filesystem::path& data_dir, std::string_view verb,
                                        const MakeDatabase& make_database,
                                        const std::function<std::uint64_t()>& origin = {});

}  // namespace flotilla::repair
