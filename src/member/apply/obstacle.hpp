// Says why answers wait, and what a decision has done.
#pragma once

#include <optional>
#include <string>

#include "agreement/tally.hpp"
#include "agreement/voter.hpp"
#include "flotilla/error.hpp"
#include "raft/core.hpp"
#include "state/rows/sessions.hpp"
#include "state/values/decision.hpp"

namespace flotilla::member {

/// Returns nullptr unless the log has a command at this index that is not applied yet, and is in memory.
const raft::Entry* unapplied_command(const raft::Core& core, Index index);
/// Names the entry, and its command if that is known.
std::string entry_name(const raft::Core& core, Index index);

/// See Status::unconfirmed. Only a leader knows the `dispute`. Requires: nothing was confirmed for a while.
Error describe_obstacle(const raft::Core& core, const agreement::Voter& voter,
                        const std::optional<agreement::Dispute>& dispute);
std::string describe(const state::Decision& decision);
/// See Status::decision. `now` is in microseconds since the epoch. A dispute is shown only while `commands_differ`.
std::string describe_decided(const state::Nodes& nodes, const raft::Configuration& members, std::uint64_t now,
                             bool commands_differ);

}  // namespace flotilla::member
