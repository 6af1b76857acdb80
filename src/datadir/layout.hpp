// `flotilla recover`, `restore` and `replay` change several files of a data directory. A file there makes sure that no
// member starts before all of them are changed.
#pragma once

#include <filesystem>
#include <string>
#include <string_view>

#include "files/file.hpp"
#include "flotilla/error.hpp"

namespace flotilla::member {

/// The file that exists while `flotilla VERB` changes the directory.
std::string unfinished_path(const std::filesystem::path& data_dir, std::string_view verb);
/// Creates that file. `advice` says what to do if the change is interrupted.
[[nodiscard]] Result<void> begin_change(files::FileSystem& files, const std::filesystem::path& data_dir,
                                        std::string_view verb, std::string_view advice);
[[nodiscard]] Result<void> end_change(files::FileSystem& files, const std::filesystem::path& data_dir,
                                      std::string_view verb);
/// Returns `damaged` with the advice if `flotilla VERB` was interrupted.
[[nodiscard]] Result<void> check_finished(files::FileSystem& files, const std::filesystem::path& data_dir,
                                          std::string_view verb);

}  // namespace flotilla::member
