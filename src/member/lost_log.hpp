// What a member does when files of its log disappear. It stops, because a restart would not find what it acknowledges.
// Its database is then the only copy of the newest commands, so it takes a checkpoint, which no other fault allows.
#pragma once

#include "flotilla/error.hpp"
#include "flotilla/options.hpp"
#include "member/platform.hpp"
#include "state/store.hpp"

namespace flotilla::member {

/// Returns the fault of a member whose log has failed with `error`. not_found means that the log has lost a file.
Error log_fault(const Error& error);

/// Takes the checkpoint, and reports the outcome in a log line. Requires: no other thread writes to the store.
void save_database(state::Store& store, const Options& options);
/// Calls save_database() on the apply thread, because the application may never close a member that has stopped.
/// Requires: the member has stopped.
void save_database_soon(const Platform& platform, state::Store& store, const Options& options);

}  // namespace flotilla::member
