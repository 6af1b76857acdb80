// Writes a database of an earlier format again in today's. The original is only read.
#pragma once

#include <cstdint>
#include <filesystem>
#include <functional>

#include "engine/lmdb/data_file.hpp"
#include "files/file.hpp"
#include "flotilla/error.hpp"
#include "state/copies/content.hpp"

namespace flotilla::convert {

struct CopyOptions {
  std::filesystem::path directory;  ///< is replaced by the copy, with a durable checkpoint
  bool installed = false;           ///< see state::Checkpoint
  bool accepts_damage = false;      ///< wrong checksums are no error, so the damaged pairs get right ones
  std::function<void(unsigned percent)> progress = [](unsigned) {};
};

/// Verifies all pages as it goes, and returns what the original contains. Its memory does not grow with the database, except by one
/// bit for each page. After an error, there is no copy. Errors: damaged, disk_full, io_error. Requires: earlier_format() has returned
/// `format`.
[[nodiscard]] Result<state::Content> copy_converted(files::File& data_file, const state::MetaPage& meta,
                                                    std::uint32_t format, files::FileSystem& files,
                                                    const CopyOptions& options);

}  // namespace flotilla::convert
