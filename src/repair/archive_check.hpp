// Reads all files that an archive has of one cluster, for `flotilla verify`.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "journal/branch.hpp"

namespace flotilla::repair {

struct ArchiveReport {
  /// A restore can reach each entry from a backup to the end of a volume.
  struct Span {
    journal::Item first;
    journal::Item last;
  };
  std::vector<Span> spans;            ///< in order, with gaps between them
  std::vector<std::string> problems;  ///< each names a file or a folder
  Index newest;                       ///< that any file of the newest branch has
  std::uint64_t backups = 0;
  std::uint64_t volumes = 0;
  std::uint64_t bytes = 0;
  journal::Lineage forks = {};
  std::vector<journal::Branch::Rival> abandoned = {};
};

[[nodiscard]] Result<ArchiveReport> check_archive(files::FileSystem& files, const std::string& archive,
                                                  const ClusterId& cluster);

}  // namespace flotilla::repair
