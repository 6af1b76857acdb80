// The file data/skipped, which lists the entries that this member skips. state/FORMAT.md#skipped
#pragma once

#include <filesystem>
#include <string>

#include "files/file.hpp"
#include "flotilla/error.hpp"
#include "state/values/skipped.hpp"

namespace flotilla::member {

std::string skipped_path(const std::filesystem::path& data_dir);
/// Without the file, no entry is skipped. Errors: damaged if a line is not the id of an entry.
Result<state::SkippedEntries> read_skipped(files::FileSystem& files, const std::filesystem::path& data_dir);
/// Replaces the file durably.
[[nodiscard]] Result<void> write_skipped(files::FileSystem& files, const std::filesystem::path& data_dir,
                                         const state::SkippedEntries& entries);

}  // namespace flotilla::member
