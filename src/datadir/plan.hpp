// The checks that decide whether a member can start from a directory. They write nothing. A start stops at the first
// finding, and `flotilla doctor` prints them all.
#pragma once

#include <cstdint>
#include <filesystem>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "datadir/identity.hpp"
#include "datadir/layout.hpp"
#include "files/file.hpp"
#include "flotilla/error.hpp"
#include "flotilla/options.hpp"
#include "log/log.hpp"
#include "state/rows/sessions.hpp"
#include "state/values/applied.hpp"

namespace flotilla::datadir {

/// A failed check, which prevents a start.
struct Finding {
  enum class Check : std::uint8_t {
    rolled_back,  ///< the directory is marked as an older copy
    recovery,     ///< `flotilla recover` was interrupted
    creation,     ///< `flotilla restore` or `replay` was interrupted
    marker,       ///< a marker file cannot be read
    mixed,        ///< the database and the log belong to different clusters
    gap,          ///< the log begins after the end of the database
    log,          ///< the log does not continue the database for another reason
  };
  Check check;
  Error error;
};

/// Reads all marker files. The findings are in the order in which a start reports them.
std::pair<Markers, std::vector<Finding>> check_markers(files::FileSystem& files, const std::filesystem::path& data_dir);

/// Whether the log continues from the last entry that a database has applied.
struct LogContinuity {
  std::optional<Finding> finding;  ///< set if it does not
  bool resets_log = false;         ///< the log must be reset, to continue after an installed snapshot
};
/// Combines the next three checks. `applied` is the state of the database, and `is_installed` says whether the database
/// was installed from a snapshot.
LogContinuity check_log_continuity(const state::Applied& applied, bool is_installed, log::Log& log);
/// Returns `damaged` if the database and the log name different members at the same entry. Two young clusters often
/// have the same indexes and terms, but their members have different ids. The check is skipped if the log lacks that
/// entry, or does not know that it is committed.
Result<void> check_same_cluster(const state::Applied& applied, log::Log& log);
/// Returns `damaged` unless the log continues from the last entry that the database has applied.
Result<void> check_against_log(const state::Applied& applied, log::Log& log);
/// For a database that was installed from a snapshot and stands at `applied`: whether the log must be reset to continue
/// after it. Returns `damaged` if this would remove committed entries.
Result<bool> must_reset_log(const state::Applied& applied, log::Log& log);

/// The id of the cluster that a member forms from the backup that it was restored from.
inline ClusterId own_cluster(const Identity& identity) {
  return {identity.cluster_id.high, identity.node_id.value};
}
/// Whether the member was restored from a backup and has no cluster yet: it has neither joined one, nor written the
/// first entry of its own. The members in `applied` are then those of the cluster that the backup came from. Requires:
/// the member was not removed.
bool is_unformed(const Identity& identity, const state::Applied& applied, Index last_index);

/// Returns `wrong_cluster` if the member has data of another cluster than Options::cluster_id.
Result<void> check_cluster_id(const Options& options, const ClusterId& found, bool is_restored = false);

/// For a directory without data/node. Returns `damaged` if it holds more than an interrupted first start leaves.
Result<void> check_unfinished(files::FileSystem& files, const std::filesystem::path& data_dir);
/// For a directory with data/node. Returns `damaged` if the log or the database is missing.
Result<void> check_parts(files::FileSystem& files, const std::filesystem::path& data_dir);
/// Returns `damaged` if the log has no block.
Result<void> check_not_emptied(const log::Log::Recovered& recovered, const std::filesystem::path& data_dir);
/// For a member without entries. Returns `wrong_cluster` if Options::journal_dir has another cluster than `own`.
Result<void> check_archive_unused(files::FileSystem& archive, const Options& options, const ClusterId& own = {});
inline constexpr std::string_view after_removal =
    "To come back, it needs an empty directory. But if nobody has removed it, another directory has replaced it at its "
    "address, for example while its disk was not mounted. Then use that directory, because it has newer data";
/// The error of a member that was removed from its cluster.
Error removed(const std::filesystem::path& data_dir);
inline constexpr std::string_view outvoted_before =
    "the data of this member was damaged or differed from that of a majority when it last ran";
/// The error of a member with `outvoted_before` that has since become the only voter, so that no other can repair it.
Error outvoted_alone(const std::filesystem::path& data_dir);
/// Says that the database of this member is damaged, and how.
std::string damaged_database(const Error& damage);
/// The error of a damaged member without other voters. `consequence` is a clause about its database.
Error damaged_alone(const Error& damage, std::string_view consequence);
/// Adds to an unknown_command error what to do if no other member can give a copy of its database.
Error start_old_program(const Error& unknown);

/// Returns `disk_full` if the file system has less free space than a start may need.
Result<void> check_room_to_start(const std::filesystem::path& data_dir);

/// Whether a new member with these options first waits for an existing cluster to contact it, before it helps to form
/// one. Every member with an Options::cluster list does, unless it listens on port 0, because no cluster can know the
/// port that the system has just chosen.
bool listens_first(const Options& options);
/// Updates the newest run of each member with those that `entries` name.
void add_runs(std::map<NodeId, state::Run>& runs, const std::vector<raft::Entry>& entries);

}  // namespace flotilla::datadir
