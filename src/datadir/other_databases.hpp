// The databases state.N to which the link does not lead. Usually, an interrupted compaction or snapshot has left them. But
// after damage, or after somebody has copied old files back, one of them may be the only good copy of the data.
#pragma once

#include <filesystem>
#include <optional>
#include <string>
#include <vector>

#include "datadir/data_dir.hpp"
#include "files/file.hpp"
#include "flotilla/error.hpp"
#include "flotilla/options.hpp"

namespace flotilla::datadir {

/// Returns the name under which a start keeps `leftover` for good, or nullopt if it may be removed. A database is kept if
/// it has entries after `last_index` of the log that it did not receive as a snapshot, or if its checkpoint is missing or unreadable.
std::optional<std::string> name_to_keep(files::FileSystem& files, const std::filesystem::path& leftover,
                                        Index last_index);

/// Returns a warning for each database that an earlier start has renamed.
std::vector<std::string> warnings_about_kept(files::FileSystem& files, const std::filesystem::path& data_dir);

/// Removes or renames them. While the linked database has wrong data, none is removed. Requires: the log continues it.
[[nodiscard]] Result<void> remove_other_databases(files::FileSystem& files, const Options& options,
                                                  const Opened& started, bool needs_copy);

/// Names them in the error of a start that has failed on a full disk.
Error with_room_of_others(const Error& full, files::FileSystem& files, const std::filesystem::path& data_dir);

/// Logs a warning for each one that is still there.
void warn_about_other_databases(files::FileSystem& files, const Options& options, const Opened& started);

}  // namespace flotilla::datadir
