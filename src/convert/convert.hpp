// Converts the log and the identity of version 0.1.0, together with its database. FORMAT.md has the old formats, the steps, and what a
// crash leaves after each of them.
#pragma once

#include <cstdint>
#include <filesystem>
#include <optional>

#include "convert/database.hpp"
#include "files/file.hpp"
#include "flotilla/command.hpp"
#include "flotilla/error.hpp"
#include "flotilla/options.hpp"
#include "flotilla/types.hpp"

namespace flotilla::convert {

/// The contents of the file `node` in a directory that is not converted yet.
struct OldIdentity {
  ClusterId cluster_id;
  NodeId node_id;
  std::uint64_t incarnation = 0;
  /// Whether a conversion has passed step 2, its commit point. It can then only be finished, not undone.
  bool is_decided = false;
};

/// Returns nullopt if the file is missing, damaged, or of another version.
[[nodiscard]] Result<std::optional<OldIdentity>> read_old_identity(files::FileSystem& files,
                                                                   const std::filesystem::path& data_dir);

/// Converts the log and the database in Options::data_dir, or finishes that. The caller then writes the file `node` in
/// today's format. After an error, the call may be repeated, and its message says whether 0.1.0 can still open the
/// directory. Requires: this process has locked the directory.
[[nodiscard]] Result<void> convert(files::FileSystem& files, const Options& options, const Commands& commands,
                                   const OldIdentity& identity, const DatabaseOptions& database);

/// For a directory without the file `node`: removes the log, if an interrupted first start of 0.1.0 has left it.
[[nodiscard]] Result<void> clear_unfinished(files::FileSystem& files, const std::filesystem::path& data_dir);

}  // namespace flotilla::convert
