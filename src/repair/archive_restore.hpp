// Point-in-time recovery: makes a new cluster from any entry in an archive. It picks the branch that was live at the
// wanted time, unpacks the newest backup before the target, and replays the records from there.
#pragma once

#include <cstdint>
#include <filesystem>
#include <functional>
#include <optional>
#include <string>

#include "base/digest_at.hpp"
#include "datadir/start.hpp"
#include "repair/restored_access.hpp"

namespace flotilla::repair {

struct ArchiveRestore {
  std::string archive;
  ClusterId cluster;
  /// The last entry to include, or the log time up to which entries are included. Default: the newest entry.
  std::optional<Index> index = {};
  std::optional<std::uint64_t> time = {};
  /// Receives the warnings of the restore. There is one for each file that cannot be used; the restore then goes on
  /// only if another file has the same entries. Warnings with the code `diverged` are about other branches, and about
  /// entries that no majority is known to have confirmed.
  std::function<void(const Error&)> on_unusable = [](const Error&) {};
  std::size_t map_bytes = Options().map_size;  ///< the minimum size of LMDB's map
  std::string branch = {};                     ///< a folder of the branch to follow; see journal::live_branch()
  RestrictUser restrict_user = {};
  bool is_only_read = false;  ///< no member will start there, so the tokens and consumers stay as they were
};

struct RestoredMoment {
  DigestAt last;
  std::uint64_t time = 0;
  Index backup;                              ///< the entry of the backup from which the restore started
  std::vector<std::string> restricted = {};  ///< see RestoredAccess::restricted()
};

/// Like restore(), but from an archive. It recomputes the digest of each entry, and compares it with the recorded one.
/// Further errors:
/// - not_found, if the target is outside of the archive;
/// - damaged, if a file on the way to the target is missing or damaged;
/// - diverged, if members differ before the target, and no majority has confirmed either side. Also if the archive
///   does not show which branch is live.
[[nodiscard]] Result<RestoredMoment> restore_moment(const datadir::Surroundings& surroundings,
                                                    const ArchiveRestore& wanted,
                                                    const std::filesystem::path& data_dir);

}  // namespace flotilla::repair
