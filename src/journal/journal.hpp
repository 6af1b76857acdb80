// The journal of one member. Its records pass from the backlog in memory through the spool into the archive, and consumers
// read all three. docs/design.md, "The journal"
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

/// Thread: any, but only one at a time calls spool(), and only one copies or changes the archiver.
class Journal {
 public:
  struct Start {
    NodeId member = {};
    DigestAt applied = {};
    Index log_end = {};
    files::FileSystem* archive = nullptr;  ///< if set, the archive is there, and its calls get deadlines
    std::uint64_t time = UINT64_MAX;       ///< the log time from which this run goes on
  };
  /// Does not touch the archive, which may hang. Without Options::journal_dir, the records stay in the spool.
  static Result<std::unique_ptr<Journal>> open(files::FileSystem& files, const Options& options, const Start& start);

  const Options& options() const { return options_; }
  Backlog& backlog() { return backlog_; }
  Archiver& archiver() { return archiver_; }
  OwnLineage& lineage() { return lineage_; }
  bool has_archive() const { return !options_.journal_dir.empty(); }
  files::FileSystem& archive_files() { return writing_ ? *writing_ : files_; }
  /// The member closes, so it no longer waits long for the archive.
  void hurry();

  /// Records a fork if a replay yields other digests than these, which a log has that ends at `time`.
  void expect(const std::vector<DigestAt>& marks, const ClusterId& cluster, std::uint64_t time);
  /// Takes over what the member in `data_dir` has not archived, up to where this journal begins.
  Result<void> inherit(files::FileSystem& files, const std::filesystem::path& data_dir);

  /// Makes the sealed volumes up to this number durable. Requires: the log is durable up to their end.
  Result<void> spool(std::uint64_t newest);
  /// Adds confirmed records of another member.
  Result<void> spool_fetched(Volume volume);
  bool has_room() const { return spool_.state().has_room; }
  /// The spool keeps some archived entries after this one, so that consumers that keep up need no archive.
  void keep_after(Index consumed) { consumed_ = consumed; }

  /// Takes a few parcels to the archive, and returns whether more wait. After an error, the next call tries again.
  Result<bool> copy(const ClusterId& cluster);
  /// The number of the newest volume of the backlog that has reached the archive.
  std::uint64_t archived() const { return archived_; }
  /// Spools, and then copies until nothing waits or it is `cancelled`.
  Result<void> write(const ClusterId& cluster, std::uint64_t newest, const files::Cancelled& cancelled = {});

  /// Has all that does not depend on time or on cover().
  Status::Journal report() const;
  /// The newest entry that neither memory nor the spool had room for.
  Index lost_through() const;

  using Found = journal::Found;
  /// Returns the record after `position`, with its neighbors; nullopt if it may not be read yet. `damaged` means that this
  /// member lacks it, and any other error that it may have it. `timeout` means that it is still opening its archive.
  Result<std::optional<Found>> read(Index position) const;
  /// Like read(), but returns the digest after this entry.
  Result<std::optional<std::uint64_t>> digest_at(Index index) const;
  /// May list the archive.
  Coverage cover(const std::vector<Index>& positions) const;
  /// The newest entry that was sought in vain at all members.
  Index missing_everywhere() const { return missing_everywhere_; }
  void note_missing_everywhere(Index index);

 private:
  Journal(files::FileSystem& files, Options options, const Start& start);
  template <class Take>
  Result<void> pass_on(Take take);
  Result<void> note_fork(const Backlog::Waiting& waiting);
  Result<void> archive(const Parcel& parcel);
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
  std::atomic<std::uint64_t> durable_ = 0;  ///< the log has the volumes up to this number
  std::atomic<std::uint64_t> archived_ = 0;
  std::atomic<Index> passed_;  ///< the last entry that has left the backlog
  std::atomic<Index> consumed_ = no_end;
  mutable std::atomic<Index> missing_everywhere_;
  std::atomic<bool> is_closing_ = false;
  std::mutex passing_mutex_;  ///< is held while volumes leave the backlog, and guards the next two
  std::deque<DigestAt> expected_;
  Fork expected_fork_;
  mutable std::mutex mutex_;
  std::optional<Error> spool_failure_;  ///< guarded by mutex_
};

}  // namespace flotilla::journal
