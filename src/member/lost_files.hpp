// What a member does when files of its log disappear. It stops, because a restart would not find what it acknowledges.
// Its database is then the only copy of the newest commands, so it takes a checkpoint, which no other fault allows.
//
// If the file of the database disappears, the member stops too, and writes the file again from LMDB's open descriptor.
#pragma once

#include <optional>

#include "flotilla/error.hpp"
#include "flotilla/options.hpp"
#include "member/platform.hpp"
#include "state/store.hpp"

namespace flotilla::member {

/// Returns the fault of a member whose log has failed with `error`. not_found means that the log has lost a file.
Error log_fault(const Error& error);

/// Returns the fault of a member whose database file was removed; nullopt if the file exists.
std::optional<Error> find_lost_database(const state::Store& store, const Options& options);

/// Writes the database file again if it was removed. With `lost_log`, it then takes the checkpoint. Reports the outcome in
/// log lines. Requires: no other thread writes to the store.
void save_database(state::Store& store, const Options& options, bool lost_log);
/// Calls save_database() on the apply thread, because the application may never close a member that has stopped.
/// Requires: the member has stopped.
void save_database_soon(const Platform& platform, state::Store& store, const Options& options, bool lost_log);

}  // namespace flotilla::member
