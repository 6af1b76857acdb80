// The files that a start finds. A member has synced what it wrote, but `cp` and `mv` sync nothing. A power loss soon after
// a move would then take away the older files, and with them all commands that the member has acknowledged since.
#pragma once

#include <filesystem>

#include "files/file.hpp"
#include "flotilla/error.hpp"

namespace flotilla::member {

/// Makes everything durable that a later start needs. Skips missing files, because the start reports those by itself.
/// Requires: the directory is locked, and its log and database are not open.
[[nodiscard]] Result<void> sync_inherited_files(files::FileSystem& files, const std::filesystem::path& data_dir);

}  // namespace flotilla::member
