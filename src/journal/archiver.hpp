// The archiver writes and removes the files that one member has in the archive.
//
// It appends each volume from the spool to the member's current chain, as long as their digests show the same history.
// Otherwise it begins a new chain. For example, if the current chain ends at entry 30:
// - (30, 40] with the same digest at 30 is appended.
// - (20, 30] with the same digest at 30 is skipped. A restart has applied these entries again.
// - (50, 60] begins a new chain, and the entries 31 to 50 are a gap.
// - (20, 40] with another digest at 30 begins a new chain too. If the member has computed other effects for the same
//   log entries, the unconfirmed end of the old chain is invalidated. If the entries themselves differ, the data
//   directory was replaced by an old copy. The lineage then gets a fork, and the new chain ends the earlier ones.
//
// Volumes that were fetched from other members go into separate chains.
//
// Invariants:
// - While `end_` is set, the current chain is the last of `chains_`, and its newest volume ends at `end_`. Retention
//   never removes that volume.
// - A volume that is appended to the current chain begins at or before `end_`, and ends after it.
// - A backup gets its final name only once the trusted volumes of its chain have reached its entry.
#pragma once

#include <cstdint>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/assert.hpp"
#include "flotilla/options.hpp"
#include "flotilla/status.hpp"
#include "journal/branch.hpp"
#include "journal/retention.hpp"
#include "journal/spool.hpp"

namespace flotilla::journal {

/// Thread: any, but only one at a time may call the non-const functions. The const ones never access the archive, so
/// they do not block if it hangs.
class Archiver {
 public:
  struct Parts {
    files::FileSystem& archive;
    files::FileSystem& local;  ///< has the data directory
    const Options& options;
    OwnLineage& lineage;
  };
  /// Journal::Start explains the other arguments.
  Archiver(const Parts& parts, NodeId member, const DigestAt& applied, Index log_end, std::uint64_t start_time);

  // Defined in archiver.cpp. A round calls begin_round(), take() for each item, and end_round(). After an error, the
  // next round may pass the last item again.

  Result<void> begin_round(const ClusterId& cluster);
  Result<void> take(SpoolItem item);
  /// `done` is the result of the round so far, and `is_complete` says that no more items are waiting.
  Result<void> end_round(Result<void> done, bool is_complete);

  // Defined in upkeep.cpp.

  /// If a backup is due, returns the temporary path to write it to. The caller must then call backup_ended().
  std::optional<std::string> begin_backup();
  /// The backup keeps its temporary name until a round has archived its entry.
  void backup_ended(const Result<void>& result);
  /// Measures a few files, removes a few expired ones of this member and of `removed` members, and merges a few. Returns whether more
  /// such work is left. RetentionInput explains `time` and `consumed`.
  bool prune(std::uint64_t time, Index consumed, const std::set<NodeId>& removed);

  Status::Journal report() const;
  /// A consumer whose position is before this entry prevents the removal of expired files.
  Index held_before() const;

  /// What a reader can know without listing the archive.
  struct View {
    ClusterId cluster = {};  ///< 0 until the archive was opened
    Anchor anchor = {};      ///< the newest entry of the database's history that the archiver knows
    /// Whether the archiver has taken a trusted volume that reaches the anchor. Until then, the spool may still hold
    /// volumes of earlier runs.
    bool is_anchored = false;
    std::uint64_t revision = 0;             ///< grows whenever an earlier listing may have become misleading
    Index pruned_through = {};              ///< retention has removed volumes up to this entry in this run
    std::optional<Error> failure = {};      ///< of the last round
    std::vector<Span> spans = {};           ///< the trusted entries of the member's chains
    std::vector<Index> backups = {};        ///< the entries of the backups in the trusted parts
    std::vector<Span> earlier_chains = {};  ///< all entries of its chains except the current one, trusted or not
  };
  View view() const;
  /// Finds a trusted record of the entry after `position`.
  std::optional<Location> locate(Index position) const;

 private:
  /// A backup that still has its temporary name.
  struct PendingBackup {
    std::string path;
    std::optional<ArchiveFile> file = {};  ///< set once the backup is complete
  };
  Result<void> load();
  Result<std::vector<Chain>> list_own();
  Result<void> take_own(const SpoolItem& item);
  Result<void> take_fetched(const Volume& volume);
  Result<bool> continues(const SpoolItem& item);
  Result<void> record_old_copy(const SpoolItem& item, Index shared, bool is_exact);
  Result<void> begin_chain(const SpoolItem& item);
  Result<void> append_to(Chain& chain, const Volume& volume);
  Result<void> invalidate_after(Index last_valid);
  void trust(const SpoolItem& item, Index last);
  void distrust_after(Index last_valid);
  void report_gap(std::string text);
  Chain next_chain(Index begin, bool is_fetched) const;
  std::string own_prefix() const;
  Result<void> publish_backup();
  bool measure();
  bool list_removed_chain(const std::set<NodeId>& removed);
  bool remove_oldest(Chain& chain, const Expiry& expiry);
  // Defined in watching.cpp.
  Result<void> watch();
  bool has_changed();
  std::vector<const Chain*> written_chains() const;
  Succession find_rivals() const;
  void note_conflicts();
  // Defined in merging.cpp. merge() returns whether there may be more to do.
  bool merge(std::uint64_t time);
  Index merge_parts(Chain& chain, const std::vector<ArchiveFile>& parts);
  bool remove_covered(Chain& chain);

  bool has_own() const { return !chains_.empty() && chains_.back().member == member_ && !chains_.back().is_fetched; }
  /// The current chain, which is the newest with the member's own records. Requires: has_own().
  Chain& own() {
    FLOTILLA_ASSERT(has_own());
    return chains_.back();
  }
  void check_invariants() const;

  files::FileSystem& files_;
  files::FileSystem& local_;
  const Options& options_;
  OwnLineage& lineage_;
  const NodeId member_;
  const Index start_log_end_;
  const std::uint64_t start_time_;
  ClusterId cluster_;
  bool is_loaded_ = false;
  bool has_archive_note_ = false;        ///< the data directory names this archive
  bool has_begun_ = false;               ///< this run has taken an item with own records
  bool has_written_ = false;             ///< it has archived a record that it has made itself
  bool knows_removed_ = false;           ///< chains_ includes the chains of removed members
  std::optional<DigestAt> end_;          ///< the end of own(); unset if nothing may be appended to it
  Index agreed_;                         ///< Volume::agreed of the last volume of own()
  std::optional<SpoolItem> newest_;      ///< an empty volume at the last entry that was taken
  std::optional<DigestAt> fetched_end_;  ///< the end of the chain in `fetched_path_`
  std::string fetched_path_;             ///< the chain that got the last fetched volume
  std::uint64_t bytes_since_backup_ = 0;
  Index attempted_through_;         ///< this run has written no later entry to own(), not even with a call that failed
  Succession rivals_;               ///< the other writers that the next chain must name
  std::size_t listing_credit_ = 0;  ///< see has_changed()
  std::optional<PendingBackup> pending_backup_;
  mutable std::mutex mutex_;
  // Changed under mutex_:
  std::vector<Chain> chains_;  ///< of this member and of removed ones; own() is the last
  View view_;
  Status::Journal status_;
  Index held_before_;
  std::optional<Error> conflict_;
  std::optional<Error> backup_failure_;
  std::optional<Error> removal_failure_;
};

}  // namespace flotilla::journal
