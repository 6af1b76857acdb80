// The folders and file names of an archive. FORMAT.md#the-archive
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <vector>

#include "files/file.hpp"
#include "flotilla/error.hpp"
#include "flotilla/types.hpp"
#include "journal/lineage.hpp"
#include "journal/volume.hpp"
#include "state/copies/backup.hpp"

namespace flotilla::journal {

/// A volume or a backup, as its name describes it.
struct Item {
  Index before;  ///< 0 for a backup
  Index last;
  std::uint64_t time = 0;
  std::uint64_t bytes = 0;  ///< only known to the member that keeps it

  bool is_older_than(const Item& other) const { return time != other.time ? time < other.time : last < other.last; }
};

struct Location {
  std::string path;
  Item item;
  Index through;  ///< later records of the volume must not be used
};

/// One folder, with what one member has written without a gap.
struct Chain {
  std::string path;
  NodeId member;
  std::uint64_t number = 0;  ///< counts the chains of that member
  Index begin;               ///< the entry before its first record
  ClusterId cluster = {};
  bool is_fetched = false;  ///< its records come from other members
  Lineage lineage = {};
  std::deque<Item> volumes = {};
  std::deque<Item> backups = {};
  std::optional<Index> wrong_after = {};  ///< later records and backups must not be used
  // Not stored:
  Index trusted = {};          ///< up to here, it is known to have the history of its reader
  Index whole_after = {};      ///< it lacks no volume after this entry
  std::size_t unmeasured = 0;  ///< so many of the first volumes may lack Item::bytes

  static Chain make(const std::string& archive, const ClusterId& cluster, NodeId member, std::uint64_t number,
                    Index begin, bool is_fetched = false);
  std::string volume_path(const Item& volume) const;
  std::string backup_path(const Item& backup) const;
  std::string warning_path(Index last_right) const;

  /// Returns `index`, or the last entry before it that may be used.
  Index usable(Index index) const { return wrong_after && *wrong_after < index ? *wrong_after : index; }
  /// The volume with a usable record of this entry; nullptr if there is none.
  const Item* find(Index index) const;
  /// The same for the entry after `position`, if that is not beyond `last`.
  std::optional<Location> locate(Index position, Index last) const;
  /// The first and the last entry whose digest its files have, usable or not.
  Index first_held() const;
  Index last_held() const;
  /// The last usable entry, with the time of the newest file.
  Item usable_end() const;
  /// The recorded fork with which its member has left the previous chain, if it has.
  std::optional<Fork> fork_from(const Chain& previous) const;
};

/// These ignore all names that no member makes. The chains are sorted by member and number.
[[nodiscard]] Result<std::vector<ClusterId>> list_clusters(files::FileSystem& files, const std::string& archive);
[[nodiscard]] Result<std::vector<Chain>> list_chains(files::FileSystem& files, const std::string& archive,
                                                     const ClusterId& cluster);
/// The two steps of list_chains(). A damaged lineage counts as none.
[[nodiscard]] Result<std::vector<Chain>> list_folders(files::FileSystem& files, const std::string& archive,
                                                      const ClusterId& cluster);
[[nodiscard]] Result<void> list_files(files::FileSystem& files, Chain& chain);

/// These also check that the file is what its name says. Errors name the file.
[[nodiscard]] Result<Volume> read_volume(files::FileSystem& files, const std::string& path, const Item& item);
[[nodiscard]] Result<state::Backup> read_backup(files::FileSystem& files, const std::string& path, const Item& item,
                                                const ClusterId& cluster);

}  // namespace flotilla::journal
