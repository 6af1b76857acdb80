// Writes and removes the files that one member has in the archive.
#pragma once

#include <cstdint>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "flotilla/options.hpp"
#include "flotilla/status.hpp"
#include "journal/branch.hpp"
#include "journal/retention.hpp"
#include "journal/spool.hpp"

namespace flotilla::journal {

/// Thread: any, but only one at a time calls the functions that are not const. The const ones do not use the archive.
class Archiver {
 public:
  struct Parts {
    files::FileSystem& archive;
    files::FileSystem& local;
    const Options& options;
    OwnLineage& lineage;
  };
  /// `start_time`: see Journal::Start::time.
  Archiver(const Parts& parts, NodeId member, const DigestAt& applied, std::uint64_t start_time);

  // archiver.cpp. A round consists of these three steps. After an error, the next one may repeat the last parcel.

  Result<void> begin_round(const ClusterId& cluster);
  Result<void> take(Parcel parcel);
  /// `is_complete`: no parcel waits.
  Result<void> end_round(Result<void> done, bool is_complete);

  // upkeep.cpp

  /// Returns where a backup should be written now, if one is due. backup_ended() must then follow.
  std::optional<std::string> begin_backup();
  /// The backup gets its name from the first round that reaches its entry.
  void backup_ended(const Result<void>& result);
  /// Measures a few files, and removes a few that have expired: its own, and those of `removed` members. Returns whether
  /// more such work waits. See Holdings for the rest.
  bool prune(std::uint64_t time, Index consumed, const std::set<NodeId>& removed);

  Status::Journal report() const;
  /// Consumers before this entry keep files that have expired.
  Index held_before() const;

  /// What a reader can know without listing the archive.
  struct View {
    ClusterId cluster = {};  ///< 0 until the archive was opened
    Anchor anchor = {};
    bool is_anchored = false;    ///< the archive has got all that earlier runs have left in the spool
    std::uint64_t revision = 0;  ///< changes if an earlier listing may mislead
    Index pruned_through = {};
    std::optional<Error> failure = {};
    std::vector<Span> spans = {};     ///< for which locate() works
    std::vector<Index> backups = {};  ///< in those
    std::vector<Span> ended = {};     ///< what the member's other chains hold, right or wrong
  };
  View view() const;
  std::optional<Location> locate(Index position) const;

 private:
  struct Unnamed {
    std::string path;
    std::optional<Item> item = {};  ///< set once it is written
  };
  Result<void> load();
  Result<std::vector<Chain>> list_own();
  Result<void> take_own(const Parcel& parcel);
  Result<void> take_fetched(const Volume& volume);
  Result<bool> continues(const Parcel& parcel);
  Result<void> record_old_copy(const Parcel& parcel, Index shared, bool is_exact);
  Result<void> begin_chain(const Parcel& parcel);
  Result<void> append_to(Chain& chain, const Volume& volume);
  Result<void> warn(Index last_right);
  void trust(const Parcel& parcel, Index last);
  void distrust_after(Index last_right);
  void report_gap(std::string text);
  Chain next_chain(Index begin, bool is_fetched) const;
  std::string own_prefix() const;
  Result<void> notice_losses();
  Result<void> name_backup();
  bool measure();
  bool adopt_removed(const std::set<NodeId>& removed);
  bool remove_oldest(Chain& chain, const Expiry& expiry);
  bool has_own() const { return !chains_.empty() && chains_.back().member == member_ && !chains_.back().is_fetched; }
  /// The newest chain with the member's own records. Requires: has_own().
  Chain& own() { return chains_.back(); }

  files::FileSystem& files_;
  files::FileSystem& local_;
  const Options& options_;
  OwnLineage& lineage_;
  const NodeId member_;
  const std::uint64_t start_time_;
  ClusterId cluster_;
  bool is_loaded_ = false;
  bool is_noted_ = false;         ///< the data directory names this archive
  bool has_begun_ = false;        ///< this run has taken a parcel
  bool knows_removed_ = false;    ///< chains_ has those of removed members
  std::optional<DigestAt> end_;   ///< of own(), if that can go on
  Index agreed_;                  ///< of its last volume
  std::optional<Parcel> newest_;  ///< an empty volume at the last entry that was taken
  std::optional<DigestAt> fetched_end_;
  std::string fetched_path_;
  std::uint64_t bytes_since_backup_ = 0;
  std::size_t probes_ = 0;
  std::optional<Unnamed> unnamed_;
  mutable std::mutex mutex_;
  // Changed under mutex_:
  std::vector<Chain> chains_;  ///< of this member and of removed ones; own() is the last
  View view_;
  Status::Journal status_;
  Index held_before_;
  std::optional<Error> backup_failure_;
  std::optional<Error> removal_failure_;
};

}  // namespace flotilla::journal
