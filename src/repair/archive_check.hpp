// Reads and checks all files that an archive has for one cluster, for `flotilla verify`.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "journal/branch.hpp"

namespace flotilla::repair {

struct ArchiveReport {
  /// A range in which a restore can reach every entry. It begins with a backup.
  struct Span {
    journal::ArchiveFile first;
    journal::ArchiveFile last;
  };
  std::vector<Span> spans;            ///< in order, with gaps between them
  std::vector<std::string> problems;  ///< each names a file or a folder
  Index newest;                       ///< the last entry in any file of the newest branch
  std::uint64_t backups = 0;
  std::uint64_t volumes = 0;
  std::uint64_t bytes = 0;
  journal::Lineage forks = {};
  std::vector<journal::Branch::DivergentChain> abandoned = {};
};

/// `branch` is a folder of the branch to check, as for journal::live_branch().
[[nodiscard]] Result<ArchiveReport> check_archive(files::FileSystem& files, const std::string& archive,
                                                  const ClusterId& cluster, std::string_view branch = {});

}  // namespace flotilla::repair
