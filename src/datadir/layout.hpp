// Names the files at the top of a data directory, and reads and writes the small ones, which are called markers.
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
/// The file of state::CommandTrace.
std::string trace_path(const std::filesystem::path& data_dir);

/// The file of state::OwnVotes.
inline std::string votes_path(const std::filesystem::path& data_dir) {
  return data_dir / "votes";
}

/// The file of an Abstention.
inline std::string abstained_path(const std::filesystem::path& data_dir) {
  return data_dir / "abstained";
}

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
