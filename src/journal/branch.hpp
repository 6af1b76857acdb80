// Finds the parts of an archive that belong to one history. A digest covers all earlier entries, so a chain that shares
// one with the history belongs to it up to there. Only across a gap do the lineage and the recorded agreements decide.
// FORMAT.md#branches
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "journal/archive.hpp"

namespace flotilla::journal {

/// An entry of the history that a member has now.
struct Anchor {
  Index index;
  std::optional<std::uint64_t> digest;
};

/// Returns the chains that have led to a member's database, of whichever cluster. Chain::usable() ends where one leaves that
/// history, or where neither a digest nor a majority vouches for it.
[[nodiscard]] Result<std::vector<Chain>> history_of(files::FileSystem& files, std::vector<Chain> chains,
                                                    const ClusterId& cluster, const Anchor& anchor,
                                                    const Lineage& lineage);

struct Branch {
  /// A chain with other entries than the branch.
  struct Rival {
    std::string path;
    Index first;  ///< of these entries
    Item end;
    bool is_abandoned = false;  ///< a fork explains it. Otherwise, members have computed different data

    std::string text() const;
  };

  /// The first one has the end of the branch. Chain::usable() ends where a chain leaves the branch.
  std::vector<Chain> chains;
  std::vector<Rival> rivals;
  bool is_abandoned = false;  ///< the database has since gone on with another branch

  /// Returns `index` if a majority is known to have confirmed it, and otherwise the last such entry before it.
  Index confirmed_through(Index index) const;
};

/// Returns the branch of this cluster that was live at the log time `time`, or else the newest one.
[[nodiscard]] Result<Branch> live_branch(files::FileSystem& files, const std::string& archive, const ClusterId& cluster,
                                         std::optional<std::uint64_t> time = {});

}  // namespace flotilla::journal
