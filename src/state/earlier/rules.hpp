// Gives the entries of earlier releases their old effects (FORMAT.md#entries-of-earlier-releases).
//
// They cannot be converted instead. A member does not know which of its last entries are committed, a leader sends them to members
// that lag, and `replay` and `explain` run them again.
//
// Thread: apply.
#pragma once

#include <optional>
#include <string_view>

#include "flotilla/command.hpp"
#include "raft/configuration.hpp"
#include "raft/entry.hpp"
#include "state/rows/sessions.hpp"
#include "state/values/entry_rules.hpp"
#include "state/values/payload.hpp"
#include "state/values/programs.hpp"

namespace flotilla::state::earlier {

/// `voters` are those of the database just before the entry.
EntryRules rules_of(const raft::Entry& entry, const CommandPayload& call, const Programs& voters);
/// Returns the same rules without those that version 0.1.0 lacked.
EntryRules as_in_0_1(EntryRules rules);

/// Returns the function that runs this call, or nullptr. A built-in command of an earlier release runs as its successor, to which
/// the rules of the entry give the old behaviour.
const CommandFn* find_command(const Commands& commands, const raft::Entry& entry, std::string_view name);
/// Returns the name of that successor. Any other name stays as it is.
std::string_view successor_of(std::string_view command);

/// Returns the error with which this call failed without running, if there is one. `command` is from find_command().
std::optional<Error> refusal_of(const CommandFn& command, const raft::Configuration& members, const Sessions& sessions);

}  // namespace flotilla::state::earlier
