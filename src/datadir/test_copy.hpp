// A test copy is a data directory with the file `test_copy`. Its member runs alone and writes no archive, whatever its
// options say, so that the options of production cannot make it harm production.
#pragma once

#include <filesystem>

#include "datadir/layout.hpp"
#include "files/file.hpp"
#include "flotilla/options.hpp"

namespace flotilla::datadir {

/// Creates that file, and makes the directory forget its archive. Requires: its member does not run.
[[nodiscard]] Result<void> mark_test_copy(files::FileSystem& files, const std::filesystem::path& data_dir);

/// If Options::data_dir is a test copy, removes the archive and the other members from the options, and logs that. Fails
/// if the options give it the address of one of several members, because their clients would then write to the copy.
[[nodiscard]] Result<void> isolate_test_copy(files::FileSystem& files, Options& options);

}  // namespace flotilla::datadir
