// Names everything at the top of a data directory, and reads and writes the small files, which are called markers.
//
// Every member has these:
//
//   LOCK             is locked while a process uses the directory (directory_lock.hpp)
//   node             the ids of the member, its cluster and its last runs. It is written last, so it says that a member exists
//   log/             the Raft log (log/FORMAT.md)
//   state            a link to the directory state.N with the database. Others like it are copies (state/checkpoints/directory.hpp)
//   redo/            the effects of the entries since the last checkpoint (redo_owner.hpp)
//   running          the command that runs, so that the next start knows which one has ended the process (interruption.hpp)
//
// These appear when they are needed:
//
//   differences      the commands for which this member has differed from the others
//   skipped          the entries that an operator has told it to skip
//   expected         the address of a cluster that has called this member while it was empty
//   former_members   the addresses of the other members before `flotilla recover`
//   recovered        says for people what `flotilla recover` has done
//   rolled_back      the directory is an older copy of itself, so no member may start
//   unfinished_VERB  `flotilla VERB` is changing the directory, so no member may start
//   test_copy        the member runs alone and writes no archive (test_copy.hpp)
//   journaled        the last run has written a journal (journal_marker.hpp)
//   journal_spool    the part of the journal that waits for the archive (journal/spool.hpp)
//   lineage          where the history of this data has forked from others (journal/lineage.hpp)
//   quarantine/      a wrong database that was replaced
//   damaged/         all earlier files, after Options::rejoin_if_damaged has emptied the directory (set_aside.hpp)
#pragma once

#include <filesystem>
#include <string>
#include <string_view>
#include <vector>

#include "files/file.hpp"
#include "flotilla/error.hpp"
#include "flotilla/types.hpp"
#include "raft/configuration.hpp"
#include "state/values/skipped.hpp"

namespace flotilla::datadir {

inline constexpr std::string_view lock_name = "LOCK";
inline constexpr std::string_view identity_name = "node";
inline constexpr std::string_view log_name = "log";
inline constexpr std::string_view state_name = "state";  ///< a link; see state::Directory

std::string lock_path(const std::filesystem::path& data_dir);
std::string identity_path(const std::filesystem::path& data_dir);
std::string log_path(const std::filesystem::path& data_dir);
std::string state_path(const std::filesystem::path& data_dir);
std::string redo_path(const std::filesystem::path& data_dir);
std::string journal_marker_path(const std::filesystem::path& data_dir);
std::filesystem::path test_copy_marker_path(const std::filesystem::path& data_dir);
std::string set_aside_path(const std::filesystem::path& data_dir);
/// The file of state::CommandTrace.
std::string trace_path(const std::filesystem::path& data_dir);

/// The file of member::Differences.
inline std::string differences_path(const std::filesystem::path& data_dir) {
  return data_dir / "differences";
}

/// The markers that a running member needs.
struct Markers {
  Address expected_by;
  std::vector<Address> former_members;
};

/// Creates the directory and the missing ones above it.
Result<void> make_durably(files::FileSystem& files, const std::filesystem::path& data_dir);
/// Makes everything durable that a later start needs. A member has synced what it wrote, but `cp` and `mv` sync nothing.
/// A power loss soon after a move would then take away the older files, and with them all commands that the member has
/// acknowledged since. Skips missing files, because the start reports those by itself.
/// Requires: the directory is locked, and its log and database are not open.
[[nodiscard]] Result<void> sync_inherited_files(files::FileSystem& files, const std::filesystem::path& data_dir);

// `flotilla recover`, `restore` and `replay` change several files. A marker makes sure that no member starts before all
// of them are changed.

/// The file that exists while `flotilla VERB` changes the directory.
std::string unfinished_path(const std::filesystem::path& data_dir, std::string_view verb);
/// Creates that file. `advice` says what to do if the change is interrupted.
[[nodiscard]] Result<void> begin_change(files::FileSystem& files, const std::filesystem::path& data_dir,
                                        std::string_view verb, std::string_view advice);
[[nodiscard]] Result<void> end_change(files::FileSystem& files, const std::filesystem::path& data_dir,
                                      std::string_view verb);
/// Returns `damaged` with the advice if `flotilla VERB` was interrupted.
[[nodiscard]] Result<void> check_finished(files::FileSystem& files, const std::filesystem::path& data_dir,
                                          std::string_view verb);
/// Writes data/recovered, which says for people what `flotilla recover` has done.
[[nodiscard]] Result<void> write_recovered(files::FileSystem& files, const std::filesystem::path& data_dir,
                                           std::string_view decision);

/// Records durably that the directory is an older copy of itself. Every later start then fails with `why`.
Result<void> keep_rolled_back(files::FileSystem& files, const std::filesystem::path& data_dir, const std::string& why);
/// Returns `rolled_back` if keep_rolled_back() was called for this directory.
Result<void> check_rolled_back(files::FileSystem& files, const std::filesystem::path& data_dir);

// data/expected has the address of a member whose cluster has called this one while it was empty.

std::string expected_path(const std::filesystem::path& data_dir);
/// Returns an empty address if the file does not exist.
Result<Address> read_expected(files::FileSystem& files, const std::filesystem::path& data_dir);
[[nodiscard]] Result<void> write_expected(files::FileSystem& files, const std::filesystem::path& data_dir,
                                          const Address& caller);

// data/former_members has the addresses of the other members before `flotilla recover`, one per line.

/// Records the addresses of all members of `configuration` except `self`.
Result<void> write_former_members(files::FileSystem& files, const std::filesystem::path& data_dir,
                                  const raft::Configuration& configuration, NodeId self);
std::string former_members_path(const std::filesystem::path& data_dir);
/// Returns no addresses if the file does not exist.
Result<std::vector<Address>> read_former_members(files::FileSystem& files, const std::filesystem::path& data_dir);

// data/skipped lists the entries that this member skips. state/FORMAT.md#skipped

std::string skipped_path(const std::filesystem::path& data_dir);
/// Without the file, no entry is skipped. Errors: damaged if a line is not the id of an entry.
Result<state::SkippedEntries> read_skipped(files::FileSystem& files, const std::filesystem::path& data_dir);
/// Replaces the file durably.
[[nodiscard]] Result<void> write_skipped(files::FileSystem& files, const std::filesystem::path& data_dir,
                                         const state::SkippedEntries& entries);

}  // namespace flotilla::datadir
