// The journal of one member: it takes the volumes from the backlog to the archive, and finds them again for consumers.
// docs/design.md, "The journal"
#pragma once

#include <cstdint>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "flotilla/options.hpp"
#include "flotilla/status.hpp"
#include "journal/archive.hpp"
#include "journal/backlog.hpp"
#include "journal/retention.hpp"

namespace flotilla::journal {

/// Thread: any, but only one at a time calls the functions that are not const. No lock is held while the archive is used.
class Journal {
 public:
  /// Does not touch the archive, which may hang. `log_end` is the last entry that the log has at this start.
  Journal(files::FileSystem& files, Options options, NodeId member, Index log_end);

  /// Thread: any.
  Backlog& backlog() { return backlog_; }

  /// Writes the sealed volumes up to this number. After an error, the next call tries again. Requires: the log is durable up to their end.
  Result<void> write(const ClusterId& cluster, std::uint64_t newest);

  /// Returns where a backup should be written now, if one is due. backup_ended() must then follow.
  std::optional<std::string> begin_backup();
  /// The backup gets its name from the first write() that reaches its entry.
  void backup_ended(const Result<void>& result);

  /// Removes some of the files that have expired: its own, and those of `removed` members. See Holdings for the rest.
  void prune(std::uint64_t time, Index consumed, const std::set<NodeId>& removed);

  /// Has all but how far the journal is behind.
  Status::Journal report() const;

  // reading.cpp

  struct Found {
    Volume volume;
    Index through;  ///< later records of it must not be used
  };
  /// Returns the record after `position`, with its neighbors; nullopt if it may not be read yet. `damaged` means that this member will
  /// never have it, and any other error that it may. `timeout` means that it is still opening its archive.
  Result<std::optional<Found>> read(Index position) const;
  /// The newest entry that a consumer has sought in vain at all members. Thread: any.
  Index missing_everywhere() const;
  void note_missing_everywhere(Index index);

 private:
  struct Unnamed {
    std::string path;
    std::optional<Item> item = {};  ///< set once it is written
  };
  Result<void> load(const ClusterId& cluster);
  Result<void> measure(Chain& chain) const;
  Result<void> notice_losses(const ClusterId& cluster);
  void report_gap(std::string text);
  Result<void> write_one(const Backlog::Waiting& waiting);
  Result<void> warn(Index last_right);
  Result<void> begin_chain(const Volume& first, std::string_view why);
  Result<void> name_backup();
  bool remove_oldest(Chain& chain, const Expiry& expiry);
  /// The newest chain of this member; nullptr if there is none.
  Chain* own() { return chains_.empty() || chains_.back().member != member_ ? nullptr : &chains_.back(); }
  Result<std::optional<Found>> read_before(const ClusterId& cluster, const DigestAt& origin, Index position) const;

  files::FileSystem& files_;
  const Options options_;
  const NodeId member_;
  Backlog backlog_;
  Index log_end_;  ///< a chain that ends later has another history than this member
  bool is_loaded_ = false;
  bool has_begun_ = false;       ///< this run has written a volume
  std::optional<DigestAt> end_;  ///< of own(), if that can go on
  Index agreed_;                 ///< of its last volume
  std::uint64_t bytes_since_backup_ = 0;
  std::size_t probes_ = 0;
  std::optional<Unnamed> unnamed_;
  mutable std::mutex mutex_;
  // Changed under mutex_:
  ClusterId cluster_;
  std::vector<Chain> chains_;  ///< of this cluster; those of this member come last
  Status::Journal status_;
  Index whole_after_;  ///< own() lacks no volume after this entry
  Index missing_everywhere_;
  bool is_continued_ = false;  ///< own() is known to have the history of the present database
  std::optional<Error> backup_failure_;
  std::optional<Error> removal_failure_;
};

}  // namespace flotilla::journal
