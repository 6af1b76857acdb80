// Who owns the files of a data directory. They are private, so one that root leaves behind would stop the member of
// another user.
#pragma once

#include <filesystem>
#include <string>
#include <string_view>

namespace flotilla::files {

/// A data directory has this file before it has any other.
inline constexpr std::string_view lock_file_name = "LOCK";

/// If root has just created `path`, gives it to the owner of the directory that holds it, or of the lock file there. This
/// applies to directories, and to everything in a data directory. So a backup elsewhere stays with root. Does nothing if the system refuses,
/// because root can still use the file then.
void give_to_owner(const std::filesystem::path& path);

/// Explains why an access to `path` failed with EACCES, and how to repair that. Empty if it is unknown.
std::string why_denied(const std::filesystem::path& path);

/// Names a file in `data_dir` that the owner of the directory cannot read, and how to repair that. Empty if there is none.
std::string find_foreign_file(const std::filesystem::path& data_dir);

}  // namespace flotilla::files
