// Opens a data directory, so that a member can run on it: locks it, reads the identity, recovers the log and the
// database, and applies the committed entries.
#pragma once

#include <sys/types.h>

#include <filesystem>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "datadir/directory_lock.hpp"
#include "datadir/identity.hpp"
#include "files/file.hpp"
#include "flotilla/command.hpp"
#include "flotilla/error.hpp"
#include "flotilla/options.hpp"
#include "log/log.hpp"
#include "raft/core.hpp"
#include "state/checkpoints/directory.hpp"
#include "state/store.hpp"

namespace flotilla::member {

struct Started {
  std::optional<DirectoryLock> lock;  ///< nullopt once it is released
  member::Identity identity;
  std::unique_ptr<log::Log> log;
  std::unique_ptr<state::Directory> directory;
  std::unique_ptr<state::Store> store;
  raft::Restored restored;
  /// Set if this program cannot apply the log: a command no longer has the same effect as when it first ran, or is
  /// missing. Also set if a table is damaged. The member then has to get its database from another member, and must not read this one.
  std::optional<Error> needs_copy;
  Address expected_by;                  ///< see formation_guard.hpp
  std::vector<Address> former_members;  ///< see absent_members.hpp
  bool lost_log = false;         ///< the member has stopped because a file of `log` is gone or damaged (lost_files.hpp)
  bool saved_elsewhere = false;  ///< a lost database was saved outside the data directory
};

inline constexpr std::string_view outvoted_before =
    "the data of this member was damaged or differed from that of a majority when it last ran";
/// Why such a member does not start if it has become the only voter.
Error outvoted_alone(const std::filesystem::path& data_dir);
/// Says that the database of this member is damaged, and how.
std::string damaged_database(const Error& damage);
/// Adds to an unknown_command error what to do if no other member can give a copy of its database.
Error start_old_program(const Error& unknown);

/// What a start needs besides the options. The simulator passes virtual files and turns off the helper thread of the
/// log.
struct Surroundings {
  files::FileSystem& files;
  std::uint64_t random = 0;   ///< for new ids
  std::uint64_t session = 1;  ///< number of this start's session: random, not 0
  bool prepare_ahead = true;  ///< see log::LogOptions
  /// See state::CommandTrace. Its file is mapped, so simulated disks would not see its writes.
  bool traces_commands = false;
};

/// Opens Options::data_dir and begins a new run of its member. If the directory holds no member yet, it creates one.
/// With `bootstrap` or without `listen`, the new member bootstraps a cluster of its own. With `join` or `cluster`, it
/// belongs to no cluster yet, unless it lists only itself at port 0. `data/node` is written last. If a crash interrupts
/// the first start, the next one therefore starts from the beginning.
Result<Started> start(const Surroundings& surroundings, const Options& options, const Commands& commands);

/// Whether this member is the only one in the newest configuration of the log.
bool alone(const Started& started);

std::string identity_path(const std::filesystem::path& data_dir);
std::string log_path(const std::filesystem::path& data_dir);
std::string state_path(const std::filesystem::path& data_dir);

/// Creates the directory and the missing ones above it.
Result<void> make_durably(files::FileSystem& files, const std::filesystem::path& data_dir);
/// Makes the member in `data_dir` the only voter of a new cluster, and keeps its data and log. First adds an entry with
/// the time `time` to the log. Then writes `identity` with a new cluster id and, if it has none, a new node id.
/// Requires: no member can start in the directory.
Result<void> make_only_voter(const Surroundings& surroundings, const std::filesystem::path& data_dir, Identity identity,
                             std::uint64_t time);

// The checks of start(). Only keep_rolled_back() writes anything.

/// Returns the term of an entry in the log.
using TermAt = std::function<Result<Term>(Index)>;

/// For a directory without data/node. Returns `damaged` if it holds more than an interrupted first start leaves.
Result<void> check_unfinished(files::FileSystem& files, const std::filesystem::path& data_dir);
/// For a directory with data/node. Returns `damaged` if the log or the database is missing.
Result<void> check_parts(files::FileSystem& files, const std::filesystem::path& data_dir);
/// Returns `damaged` if the log has no block.
Result<void> check_not_emptied(const log::Log::Recovered& recovered, const std::filesystem::path& data_dir);
/// Returns a warning if recovery could not check that the log is complete.
std::optional<std::string> doubt_about(const log::Log::Recovered& recovered, const std::filesystem::path& data_dir);
/// For a database that was installed from a snapshot and stands at `applied`: whether the log must be reset to continue
/// after it. Returns `damaged` if this would remove committed entries.
Result<bool> must_reset_log(const state::Applied& applied, const log::Log::Recovered& recovered, const TermAt& term_at);
/// Returns `damaged` unless the log continues from the last entry that the database has applied.
Result<void> check_against_log(const state::Applied& applied, const log::Log::Recovered& recovered,
                               const TermAt& term_at);
/// Records durably that the directory is an older copy of itself. Every later start then fails with `why`.
Result<void> keep_rolled_back(files::FileSystem& files, const std::filesystem::path& data_dir, const std::string& why);
/// Returns `rolled_back` if keep_rolled_back() was called for this directory.
Result<void> check_rolled_back(files::FileSystem& files, const std::filesystem::path& data_dir);
inline constexpr std::string_view after_removal =
    "To come back, it needs an empty directory. But if nobody has removed it, another directory has replaced it at its "
    "address, for example while its disk was not mounted. Then use that directory, because it has newer data";
/// The error of a member that was removed from its cluster.
Error removed(const std::filesystem::path& data_dir);

}  // namespace flotilla::member
