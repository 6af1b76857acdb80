// The journal of one member: a record of the effects of each log entry, for restores and consumers. Start reading here.
// docs/design.md, "The journal", has the reasons for the design, and FORMAT.md describes the files.
//
// Records travel in volumes (volume.hpp) through three places, and consumers read from all three:
//
//   apply thread -> backlog (memory) -> spool (data directory) -> archive (Options::journal_dir)
//                              spool()                    copy()
//
// A volume is added to the next place before it is removed from the previous one. The backlog and the spool are
// bounded, so that a slow archive never stops commands. Records that they drop leave a gap (finder.hpp), which the
// member fills from the journals of the others.
//
// These terms are used throughout the folder:
// - A digest is a hash of the effects of an entry and of all entries before it. So two databases that have the same
//   digest at an entry have the same history up to there.
// - A position is the last entry that a reader has already seen.
// - An entry is confirmed once a majority of the voters is known to have this member's digest for it. Fields named
//   `agreed` hold the newest such entry. Consumers only get confirmed entries.
// - A record is trusted if it is known to belong to the history of the member's current database.
// - An invalidation says that the records written so far may be wrong after some entry. The member issues one when its
//   database diverges from the majority, or is replaced by a snapshot.
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <memory>
#include <mutex>
#include <optional>
#include <vector>

#include "files/deadline_file.hpp"
#include "flotilla/options.hpp"
#include "flotilla/status.hpp"
#include "journal/archiver.hpp"
#include "journal/backlog.hpp"
#include "journal/finder.hpp"
#include "journal/spool.hpp"

namespace flotilla::journal {

/// Thread: any. Only one thread at a time may call spool(), and only one may call copy() or change the archiver.
class Journal {
 public:
  /// The state of the member when it opens its journal.
  struct Start {
    NodeId member = {};
    DigestAt applied = {};                 ///< the last entry that the database has applied
    Index log_end = {};                    ///< the last entry of the log
    files::FileSystem* archive = nullptr;  ///< the archive's file system; if set, its calls get timeouts
    std::uint64_t time = UINT64_MAX;       ///< the log time at which this run starts
  };
  /// Does not touch the archive, which may hang. Without Options::journal_dir, the records stay in the spool.
  static Result<std::unique_ptr<Journal>> open(files::FileSystem& files, const Options& options, const Start& start);

  const Options& options() const { return options_; }
  Backlog& backlog() { return backlog_; }
  Archiver& archiver() { return archiver_; }
  OwnLineage& lineage() { return lineage_; }
  bool has_archive() const { return !options_.journal_dir.empty(); }
  files::FileSystem& archive_files() { return writing_ ? *writing_ : files_; }
  /// Shortens the timeouts of the archive, so that a hanging one cannot delay the member's shutdown for long.
  void begin_closing();

  /// Sets the digests that the log recorded when its entries were first applied. If the replay of these entries yields
  /// other digests, the journal records a fork. `time` is the log time of the log's last entry.
  void expect_digests(const std::vector<DigestAt>& digests, const ClusterId& cluster, std::uint64_t time);
  /// Copies the records that the member in `data_dir` has not archived into this spool, up to the entry at which this
  /// journal starts.
  Result<void> inherit(files::FileSystem& files, const std::filesystem::path& data_dir);

  /// Moves the sealed volumes up to the number `newest` from the backlog to the spool. Requires: their entries are
  /// durable in the log.
  Result<void> spool(std::uint64_t newest);
  /// Adds confirmed records that were fetched from another member to fill a gap.
  Result<void> spool_fetched(Volume volume);
  /// Whether the spool has room for fetched volumes.
  bool has_room() const { return spool_.state().has_room; }
  /// See DiskBudget::reserve_for_optional_work().
  Result<std::uint64_t> reserve_for_optional_work() const { return spool_.reserve_for_optional_work(); }
  /// Lets the spool keep some archived volumes with entries after `consumed`, so that consumers that keep up do not
  /// depend on the archive.
  void keep_after(Index consumed) { consumed_ = consumed; }

  /// Moves a few items from the spool to the archive, and returns whether more are waiting. After an error, the next
  /// call tries again.
  Result<bool> copy(const ClusterId& cluster);
  /// The number of the newest volume of the backlog that has reached the archive.
  std::uint64_t archived() const { return archived_; }
  /// Calls spool(), and then copy() until the spool has nothing more for the archive or `cancelled` returns true.
  Result<void> write(const ClusterId& cluster, std::uint64_t newest, const files::Cancelled& cancelled = {});

  /// Fills in the fields that depend neither on a clock nor on coverage().
  Status::Journal report() const;
  /// The newest entry whose record the backlog or the spool has dropped.
  Index lost_through() const;

  using Found = journal::Found;
  /// Returns a volume that contains the entry after `position`, or nullopt if that entry is not confirmed yet. The
  /// error `damaged` means that this member does not have the record. After any other error, it may still have it;
  /// `timeout` means that it is still opening its archive.
  Result<std::optional<Found>> read(Index position) const;
  /// Like read(), but returns the digest after this entry.
  Result<std::optional<std::uint64_t>> digest_at(Index index) const;
  /// Finds the gaps that matter to a restore, or to consumers at these positions. This may list the whole archive.
  Coverage coverage(const std::vector<Index>& positions) const;
  /// The newest entry that was needed but that no member had; 0 if there is none, or if it has turned up since.
  Index missing_everywhere() const { return missing_everywhere_; }
  void note_missing_everywhere(Index index);

 private:
  Journal(files::FileSystem& files, Options options, const Start& start);
  template <class Take>
  Result<void> drain_backlog(Take take);
  Result<void> detect_changed_replay(const Backlog::Waiting& waiting);
  Result<void> archive(const SpoolItem& item);
  Result<bool> copy_spooled();
  void note_found(const Span& span) const;

  files::FileSystem& files_;
  const Options options_;
  const Start start_;
  const std::unique_ptr<files::DeadlineFileSystem> writing_;
  const std::unique_ptr<files::DeadlineFileSystem> reading_;
  OwnLineage lineage_;
  Backlog backlog_;
  Spool spool_;
  Archiver archiver_;
  Finder finder_;
  /// The entries of the volumes up to this number are durable in the log.
  std::atomic<std::uint64_t> durable_ = 0;
  std::atomic<std::uint64_t> archived_ = 0;
  std::atomic<Index> drained_through_;  ///< the last entry that has left the backlog
  std::atomic<Index> consumed_ = no_end;
  mutable std::atomic<Index> missing_everywhere_;
  std::atomic<bool> is_closing_ = false;
  /// Is held while volumes leave the backlog, and guards `expected_` and `expected_fork_`.
  std::mutex drain_mutex_;
  std::deque<DigestAt> expected_;  ///< the digests of the log that the replay has not passed yet
  Fork expected_fork_;             ///< what to record if one of them differs
  mutable std::mutex mutex_;
  std::optional<Error> spool_failure_;  ///< guarded by mutex_
};

}  // namespace flotilla::journal
