// Finds the directory that holds the database, and puts another database in its place.
//
//   data/state          a symbolic link to state.N, the database that is in force
//   data/state.N        data.mdb, lock.mdb and checkpoint (FORMAT.md)
//   data/state.M.tmp    a snapshot that is being received (M: one more than N was at the start)
//   data/quarantine     a wrong database that was replaced, if there was one
//
// A change takes effect when the link is renamed and its directory synced. An interruption may leave other state.N,
// state.N.tmp, state.copy-N.tmp and state.compact-N.tmp. The next start removes them.
#pragma once

#include <cstdint>
#include <filesystem>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "files/file.hpp"
#include "flotilla/error.hpp"
#include "flotilla/types.hpp"

namespace flotilla::state {

/// Thread: one at a time, but incoming(), outgoing(), compacted() and discard() on any.
class Directory {
 public:
  /// Makes state.1 and the link. With `sync`, every step of this and of all later calls is durable before the next one;
  /// tests of pure logic turn it off. Requires: there is no link.
  static Result<Directory> create(const std::filesystem::path& data_dir, bool sync,
                                  files::FileSystem& files = files::posix_file_system());
  /// Follows the link, and removes the temporary files of interrupted changes. Returns not_found if there is no link,
  /// and damaged if it leads nowhere.
  static Result<Directory> open(const std::filesystem::path& data_dir, bool sync,
                                files::FileSystem& files = files::posix_file_system());
  /// Whether `name` has the form state.N.
  static bool is_database(std::string_view name);
  struct Found {
    std::uint64_t number = 0;
    std::vector<std::string> leftovers;  ///< names
  };
  /// Returns what a start would use and what it would remove. Changes nothing.
  static Result<Found> look(const std::filesystem::path& data_dir,
                            files::FileSystem& files = files::posix_file_system());
  /// The databases that a start has renamed to state.N.kept. They are never removed.
  static std::vector<std::filesystem::path> kept(const std::filesystem::path& data_dir, files::FileSystem& files);
  /// Adds to an error about a full disk that the `unused` and the kept databases take room.
  static Error with_unused(const Error& error, std::vector<std::filesystem::path> unused,
                           const std::filesystem::path& data_dir, files::FileSystem& files);
  /// Checks that the link does not lead to an outdated database, as it does after an old one was copied back. The log
  /// begins at `first_index`, which is nullopt if it cannot be read. Error: damaged, with the command that repairs it.
  static Result<void> check_link(const std::filesystem::path& data_dir, std::optional<Index> first_index,
                                 files::FileSystem& files);
  /// If a link to the wrong database may be the cause of `error`, adds the name of the other database.
  static Error with_other_database(const Error& error, const std::filesystem::path& data_dir, files::FileSystem& files);
  /// Checks that remove() would delete nothing but what a first start can have left: databases that were never used. Error:
  /// damaged, with the name of anything else.
  static Result<void> check_removable(const std::filesystem::path& data_dir,
                                      files::FileSystem& files = files::posix_file_system());
  /// Removes the link and every database. For a first start that did not finish.
  static Result<void> remove(const std::filesystem::path& data_dir,
                             files::FileSystem& files = files::posix_file_system());

  files::FileSystem& files() const noexcept { return *files_; }
  std::filesystem::path path() const { return numbered(number_); }
  /// The other databases that open() found, as far as they still exist. None of them is ever put in force. Thread: any.
  std::vector<std::filesystem::path> unused() const;
  /// Where a snapshot is received.
  std::filesystem::path incoming() const;
  /// Where a copy to be sent is made. Each copy has a `number` of its own.
  std::filesystem::path outgoing(std::uint64_t number) const;
  /// Where a compacted copy is made. Each copy has a `number` of its own.
  std::filesystem::path compacted(std::uint64_t number) const;
  /// A database that has its final name, but is not in force.
  struct Staged {
    std::uint64_t number = 0;
    std::filesystem::path path;
  };
  /// Gives `made` (such as incoming()) its final name. Requires: the database there is complete and durable.
  Result<Staged> stage(const std::filesystem::path& made);
  /// Puts the staged database in force. After disk_full the previous one is in force. After any other error either may
  /// be.
  Result<void> publish(const Staged& staged);
  /// Creates the link again after it was lost.
  Result<void> link_again() const { return link_to(number_); }
  /// Removes the database that publish() replaced. Those who still read it keep its files open. Requires: no checkpoint
  /// is written there any more.
  void remove_replaced();
  /// Like remove_replaced(), but keeps that database as data/quarantine, where people can examine it. It replaces the
  /// one that was kept before.
  void quarantine_replaced();
  /// Returns whether there was a database in quarantine, and it is gone now. Thread: any, but not during
  /// quarantine_replaced().
  static bool remove_quarantine(const std::filesystem::path& data_dir, files::FileSystem& files);
  /// Removes a database that is not in force. If that fails, the next start removes it.
  static void discard(const std::filesystem::path& database, files::FileSystem& files);
  /// Renames a state.N before it removes it, so that no start takes the rest of it for a database that has lost files.
  [[nodiscard]] static Result<void> remove_database(const std::filesystem::path& database, files::FileSystem& files);
  /// The database that publish() replaced.
  std::filesystem::path replaced() const { return numbered(replaced_); }

 private:
  Directory(files::FileSystem& files, std::filesystem::path data_dir, bool sync, std::uint64_t number)
      : files_(&files),
        data_dir_(std::move(data_dir)),
        sync_(sync),
        first_number_(number),
        number_(number),
        staged_(number) {}
  std::filesystem::path numbered(std::uint64_t number) const;
  Result<void> link_to(std::uint64_t number) const;

  files::FileSystem* files_;
  std::filesystem::path data_dir_;
  bool sync_;
  std::uint64_t first_number_;  ///< of this run
  std::uint64_t number_;        ///< in force
  std::uint64_t staged_;        ///< the newest one; numbers are not used again
  std::uint64_t replaced_ = 0;  ///< was in force before
  std::vector<std::uint64_t> unused_;
};

}  // namespace flotilla::state
