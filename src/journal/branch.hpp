// Finds the parts of an archive that belong to one history.
//
// An archive can hold several histories, called branches: a database may go back to an old copy, or a member may
// compute wrong data. A reader must never mix them. It starts from one entry that is known to be in the wanted history,
// and includes chains by two rules (FORMAT.md#branches):
//
// 1. A digest covers all earlier entries. So a chain that shares a digest with the history belongs to it up to that
// entry, even if it was invalidated. Each included chain can link further ones.
// 2. No digest reaches across a gap. A chain before a gap is included up to its invalidation, and up to the point at
// which a succession (succession.hpp) separates it from the history. For consumers, it is only included as far as it was confirmed.
//
// For example, a member archives the entries 1 to 50 in chain A, goes back to a copy from entry 30, and archives other
// entries 31 to 60 in chain B:
//
//     A:  1 ------- 30 ------- 50       abandoned after 30
//     B:             30 ----------- 60  live
//
// B starts with the digest that A has at 30, so the history is A up to 30, and then B. If B's first volumes are lost,
// rule 2 gives the same limit for A, because B's succession has ended A after entry 30.
//
// Invariants:
// - While a history is traced, the included part of a chain only grows. That is why tracing ends.
// - The confirmed part of a chain lies within its included part.
// - The history of a member's database includes nothing after its anchor.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "journal/archive.hpp"
#include "journal/fingerprints.hpp"

namespace flotilla::journal {

/// An entry that is known to be in the history of a member's current database.
struct Anchor {
  Index index;
  std::optional<std::uint64_t> digest;  ///< unknown after an invalidation
};

/// Returns the chains that have led to a member's database, including those of earlier clusters. Chain::usable() ends
/// where a chain leaves that history, or where neither a digest nor a confirmation shows that it belongs to it.
[[nodiscard]] Result<std::vector<Chain>> history_of(files::FileSystem& files, std::vector<Chain> chains,
                                                    const ClusterId& cluster, const Anchor& anchor,
                                                    const Lineage& lineage);

struct Branch {
  /// A chain whose entries differ from those of the branch.
  struct DivergentChain {
    std::string path;
    Index first;  ///< the first entry that differs
    ArchiveFile end;
    bool is_abandoned = false;  ///< true if a fork explains it, false if members have computed different data

    std::string text() const;
  };

  /// The first chain has the end of the branch. Chain::usable() ends where a chain leaves the branch.
  std::vector<Chain> chains = {};
  std::vector<DivergentChain> divergent_chains = {};
  /// Set if the database has since gone on with another branch, which has the same entries up to this one.
  std::optional<Index> abandoned_after = {};
  /// With `abandoned_after`: a log time by which that had happened, unless the entries show exactly when.
  std::optional<std::uint64_t> abandoned_by = {};
  /// A chain with Chain::is_mixed whose writers never noticed that. Entries after its end may be of either history.
  std::optional<Chain> mixed = {};

  /// Returns `index` if a majority is known to have confirmed it, and otherwise the last such entry before it.
  Index confirmed_through(Index index) const;
};

/// Returns the branch that ends with the chain at `path`. Its `divergent_chains` are all whose digests differ from it.
Branch trace_branch(FingerprintReader& fingerprints, std::vector<Chain> chains, const std::string& path);

/// Returns the branch of this cluster that was live at the log time `time`, or else the one that has succeeded all
/// others. With a `folder`, it considers only the branches that have all of that chain. Its `divergent_chains` are the
/// ends of other branches. Errors: diverged, if the archive does not show which of several branches is live.
[[nodiscard]] Result<Branch> live_branch(files::FileSystem& files, const std::string& archive, const ClusterId& cluster,
                                         std::optional<std::uint64_t> time = {}, std::string_view folder = {});

}  // namespace flotilla::journal
