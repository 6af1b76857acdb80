// Which commands the published decisions suspend (docs/design.md, "Commands that crash or hang").
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "flotilla/status.hpp"
#include "raft/configuration.hpp"
#include "state/rows/sessions.hpp"

namespace flotilla::member {

/// The builds with which the voters have last started.
std::vector<std::uint64_t> builds_of_voters(const state::Nodes& nodes, const raft::Configuration& members);
/// Whether the command is suspended for all callers.
bool is_suspended(const state::Nodes& nodes, const raft::Configuration& members, std::string_view command);
/// See Status::suspended_commands.
std::vector<Status::SuspendedCommand> list_suspended(const state::Nodes& nodes, const raft::Configuration& members);

}  // namespace flotilla::member
