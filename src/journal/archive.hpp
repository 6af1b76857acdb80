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

/// One folder, with what one member has written without a gap.
struct Chain {
  std::string path;
  NodeId member;
  std::uint64_t number = 0;  ///< counts the chains of that member
  Index begin;               ///< the entry before its first record
  std::deque<Item> volumes = {};
  std::deque<Item> backups = {};
  std::optional<Index> wrong_after = {};  ///< later records and backups must not be used

  static Chain make(const std::string& archive, const ClusterId& cluster, NodeId member, std::uint64_t number,
                    Index begin);
  std::string volume_path(const Item& volume) const;
  std::string backup_path(const Item& backup) const;
  std::string warning_path(Index last_right) const;

  /// Returns `index`, or the last entry before it that may be used.
  Index usable(Index index) const { return wrong_after && *wrong_after < index ? *wrong_after : index; }
  /// The volume with a usable record of this entry; nullptr if there is none.
  const Item* find(Index index) const;
};

/// These ignore all names that no member makes. The chains are sorted by member and number.
[[nodiscard]] Result<std::vector<ClusterId>> list_clusters(files::FileSystem& files, const std::string& archive);
[[nodiscard]] Result<std::vector<Chain>> list_chains(files::FileSystem& files, const std::string& archive,
                                                     const ClusterId& cluster);

/// These also check that the file is what its name says. Errors name the file.
[[nodiscard]] Result<Volume> read_volume(files::FileSystem& files, const std::string& path, const Item& item);
[[nodiscard]] Result<state::Backup> read_backup(files::FileSystem& files, const std::string& path, const Item& item,
                                                const ClusterId& cluster);

}  // namespace flotilla::journal
