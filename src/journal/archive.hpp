// The folders and file names of an archive. FORMAT.md#the-archive
//
// An archive has a folder for each cluster, and in it a folder for each chain. The name of a file says which entries it
// has, so most questions can be answered from a listing, without opening any file.
#pragma once

#include <array>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "files/file.hpp"
#include "flotilla/error.hpp"
#include "flotilla/types.hpp"
#include "journal/lineage.hpp"
#include "journal/succession.hpp"
#include "journal/volume.hpp"
#include "state/copies/backup.hpp"

namespace flotilla::journal {

/// A volume or a backup, as its name describes it.
struct ArchiveFile {
  Index before;  ///< the entry before a volume's first record; 0 for a backup
  Index last;
  std::uint64_t time = 0;   ///< the log time of `last`
  std::uint64_t bytes = 0;  ///< 0 unless the archiver has written or measured the file

  bool is_older_than(const ArchiveFile& other) const {
    return time != other.time ? time < other.time : last < other.last;
  }
};

/// Where a record is in the archive.
struct Location {
  std::string path;
  ArchiveFile file;
  Index through;  ///< later records of the volume must not be used
};

/// A chain is one folder with the volumes and backups that one member has written without a gap. Both lists are sorted
/// by their last entry.
struct Chain {
  static constexpr std::size_t merge_passes = 2;

  std::string path;
  NodeId member;
  std::uint64_t number = 0;  ///< counts the chains of that member
  Index begin;               ///< the entry before its first record
  ClusterId cluster = {};
  bool is_fetched = false;  ///< its records come from other members
  Lineage lineage = {};
  std::optional<Succession> succession = {};  ///< list_chains() infers it for a chain of an earlier release
  std::deque<ArchiveFile> volumes = {};
  std::deque<ArchiveFile> backups = {};
  std::optional<Index> wrong_after = {};  ///< records and backups after this entry must not be used
  std::vector<ArchiveFile> covered = {};  ///< further volumes, each of which lies within one of `volumes`
  /// Two writers have put different histories into this folder. The lists end where these may part.
  bool is_mixed = false;
  // The remaining fields are not stored in the archive.
  /// The chain is known to be right up to this entry. For the archiver, that means trusted. In the results of
  /// history_of() and live_branch(), it means confirmed.
  Index trusted = {};
  Index whole_after = {};                               ///< no volume is missing after this entry
  std::size_t unmeasured = 0;                           ///< the size of this many of the oldest volumes may be unknown
  std::array<Index, merge_passes> merged_through = {};  ///< how far each pass of merging.cpp has come

  static Chain make(const std::string& archive, const ClusterId& cluster, NodeId member, std::uint64_t number,
                    Index begin, bool is_fetched = false);
  /// The last part of `path`.
  std::string_view folder() const { return std::string_view(path).substr(path.rfind('/') + 1); }
  std::string volume_path(const ArchiveFile& volume) const;
  std::string backup_path(const ArchiveFile& backup) const;
  /// The empty file whose name invalidates the chain after this entry.
  std::string invalidation_path(Index last_valid) const;

  /// Inserts a volume, and moves those that it covers to `covered`.
  void add_volume(const ArchiveFile& volume);

  /// Returns `index`, or the last entry before it that may be used.
  Index usable(Index index) const { return wrong_after && *wrong_after < index ? *wrong_after : index; }
  /// The volume with a usable record of this entry; nullptr if there is none.
  const ArchiveFile* find(Index index) const;
  /// Like find(), for the entry after `position`. The result allows no record beyond `last`.
  std::optional<Location> locate(Index position, Index last) const;
  /// The first and the last entry whose digest its files have, usable or not.
  Index first_held() const;
  Index last_held() const;
  /// The last usable entry, with the time of the newest file.
  ArchiveFile usable_end() const;
  /// Returns the fork that abandons `previous`, the member's preceding chain, if this chain's lineage records one.
  std::optional<Fork> fork_from(const Chain& previous) const;
  /// Describes a chain with `is_mixed`.
  std::string mixture_text() const;
  /// Returns what the succession of this chain records about `other`; nullptr if nothing.
  const OtherChain* says_of(const Chain& other) const;
};

/// These functions ignore names that a member would not produce. The chains are sorted by member and number.
[[nodiscard]] Result<std::vector<ClusterId>> list_clusters(files::FileSystem& files, const std::string& archive);
[[nodiscard]] Result<std::vector<Chain>> list_chains(files::FileSystem& files, const std::string& archive,
                                                     const ClusterId& cluster);
/// These are the steps of list_chains(). A damaged lineage or succession is treated as an empty one.
[[nodiscard]] Result<std::vector<Chain>> list_folders(files::FileSystem& files, const std::string& archive,
                                                      const ClusterId& cluster);
[[nodiscard]] Result<void> list_files(files::FileSystem& files, Chain& chain);
/// Like list_files(), but opens no file. So it finds neither the lineage, the succession, nor whether the chain is mixed.
[[nodiscard]] Result<void> list_names(files::FileSystem& files, Chain& chain);
/// Errors: not_found for a chain of an earlier release; damaged.
[[nodiscard]] Result<Succession> read_succession(files::FileSystem& files, const std::string& folder);

/// These functions also check that the contents match the file's name. Their errors name the file. If a volume has been
/// merged since the listing, read_volume() returns the merged one up to `file.last`, so it may begin before `file.before`.
[[nodiscard]] Result<Volume> read_volume(files::FileSystem& files, const std::string& path, const ArchiveFile& file);
[[nodiscard]] Result<state::Backup> read_backup(files::FileSystem& files, const std::string& path,
                                                const ArchiveFile& file, const ClusterId& cluster);

}  // namespace flotilla::journal
