// The phases of a start, in their order. Each takes what the one before it has returned, so they cannot run in another order.
//
//     lock_directory -> create or open -> guard -> redo_last_run -> catch_up
//
// Only the last one runs commands. start.cpp calls them.
#pragma once

#include <memory>
#include <optional>

#include "convert/database.hpp"
#include "datadir/data_dir.hpp"
#include "datadir/decisions.hpp"
#include "datadir/interruption.hpp"
#include "datadir/start.hpp"

namespace flotilla::datadir {

/// What every phase knows.
struct Start {
  const Surroundings& surroundings;
  const Options& options;
  const Commands& commands;
  std::optional<convert::Conversion>& conversion;  ///< open() sets it if it has converted the database
};

/// No other process uses the directory, and no marker forbids a start.
struct Locked {
  DirectoryLock lock;
  Markers markers;
  std::optional<Identity> identity;  ///< nullopt if the directory holds no member
};
Result<Locked> lock_directory(const Start& start);

/// Makes a new member. Requires: there is no identity.
Result<Opened> create(const Start& start, Locked locked);
/// Converts the database if it has an earlier format, recovers the log, and returns the database to its checkpoint. Requires: there is an identity.
Result<Opened> open(const Start& start, Locked locked);

/// Whatever must see every entry is attached to the store: the decisions, the safeguards against commands that end the
/// process, and the journal.
struct Guarded {
  Opened opened;
  BegunTrace trace;
  LogAhead ahead;
};
Result<Guarded> guard(const Start& start, Opened opened);

/// The database is where the last run has left it, as far as the redo log knows, and the program fits it.
struct Redone {
  Guarded guarded;
  Index checkpoint;  ///< the entry from which it has come
};
/// Returns nullopt if the redo log was wrong. It is void then, and the start must begin again.
Result<std::optional<Redone>> redo_last_run(const Start& start, Guarded guarded);

/// Records the new run in the identity, and runs the commands of the remaining entries that the member had published.
Result<Started> catch_up(const Start& start, Redone redone);

// ---- for more than one phase

Result<std::unique_ptr<log::Log>> open_log(const Surroundings& surroundings, const Options& options,
                                           bool creates = true);
/// Opens the store and the program in `opened.directory`.
Result<void> open_store(const Start& start, Opened& opened);
/// Appends a committed entry that makes `id` the only voter. In an empty log, this is the first entry of a new cluster.
Result<void> append_only_voter(log::Log& log, NodeId id, std::uint64_t time, std::string_view command = {});
/// Resets the log to continue after an installed snapshot, which a crash has prevented before.
Result<void> follow_snapshot(const Surroundings& surroundings, const Options& options, const state::Applied& applied,
                             std::unique_ptr<log::Log>& log);
/// See plan.hpp.
bool is_unformed(const Opened& opened);

}  // namespace flotilla::datadir
