// Makes a new cluster from any moment in an archive.
#pragma once

#include <cstdint>
#include <filesystem>
#include <functional>
#include <optional>
#include <string>

#include "base/digest_at.hpp"
#include "datadir/start.hpp"

namespace flotilla::repair {

struct ArchiveRestore {
  std::string archive;
  ClusterId cluster;
  /// The last entry to include, or the log time up to which entries are included. Default: the newest entry.
  std::optional<Index> index = {};
  std::optional<std::uint64_t> time = {};
  /// Gets each file that cannot be used. The restore goes on only if another one has the same entries.
  /// Also gets `diverged` for other branches, and for entries that no majority is known to have confirmed.
  std::function<void(const Error&)> on_unusable = [](const Error&) {};
  std::size_t map_bytes = Options().map_size;  ///< at least
};

struct RestoredMoment {
  DigestAt last;
  std::uint64_t time = 0;
  Index backup;  ///< with which the restore has begun
};

/// Like restore(). It computes the digest of each entry anew, and compares it with the recorded one. Further errors: not_found, if the
/// moment is outside of the archive; damaged, if a file on the way to it is missing or damaged; diverged, if
/// members differ before it, and no majority has confirmed either side.
[[nodiscard]] Result<RestoredMoment> restore_moment(const datadir::Surroundings& surroundings,
                                                    const ArchiveRestore& wanted,
                                                    const std::filesystem::path& data_dir);

}  // namespace flotilla::repair
