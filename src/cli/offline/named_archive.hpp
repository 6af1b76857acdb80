// The archive that a data directory names. It often reaches further than the directory's log, in both directions, so the
// subcommands for a directory consult it.
#pragma once

#include <filesystem>
#include <optional>
#include <string>

#include "flotilla/error.hpp"
#include "flotilla/types.hpp"

namespace flotilla::cli {

struct NamedArchive {
  std::string path;
  ClusterId cluster;

  /// Returns nullopt unless the member of this directory has written to an archive in its present cluster. The archive
  /// may be missing, for example on another machine.
  static std::optional<NamedArchive> of(const std::filesystem::path& data_dir);

  struct End {
    Term term;
    Index index;
  };
  /// Returns the newest entry. Errors: not_found, if the archive has no files of the cluster; those of reading it.
  Result<End> end() const;
  /// Returns the command line that makes a new cluster from it.
  std::string restore_command() const;
};

/// If `path` is a data directory that names an archive, this replaces it by that archive, says so, and returns true. It
/// sets `cluster` unless the user has chosen one.
bool switch_to_named_archive(std::string& path, ClusterId& cluster);

}  // namespace flotilla::cli
