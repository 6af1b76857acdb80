// When a database takes format 8, which stores request ids in the order of their expiry (FORMAT.md#format-8).
//
// The format changes no result and no digest. But release 1.2 cannot open such a database, or a copy of it. So a database that
// an earlier release has ever served keeps its format until an operator asks.
//
// Thread: apply.
#pragma once

#include <optional>
#include <string_view>

#include "flotilla/command.hpp"
#include "raft/configuration.hpp"
#include "state/rows/sessions.hpp"

namespace flotilla::state {

inline constexpr std::string_view upgrade_format_command = "__upgrade_format";

/// Adds that command, if the program has room for it. Its function does nothing, because the batch changes the format.
Commands with_format_command(Commands commands);
/// Whether this is that function, and not one of the application that has the same name.
bool is_format_command(const CommandFn* command);

/// Returns why the format cannot change: a member, which may be a learner, is not known to run release 1.3 or later.
std::optional<Error> refuse_format_upgrade(const raft::Configuration& members, const Sessions& sessions);

/// Keeps the row `new database` up to date after a change of the members or of their sessions. `before` is what the database knew
/// of them before that change. Sets `upgrades` if the database is new, and all its members have now started. Returns LMDB's code.
int follow_new_database(const Rows& rows, const Nodes& before, const raft::Configuration& members,
                        const Sessions& sessions, bool& upgrades);

}  // namespace flotilla::state
