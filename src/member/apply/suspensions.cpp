#include "member/apply/suspensions.hpp"

#include <set>
#include <string>
#include <utility>

#include "state/values/decision.hpp"
#include "state/values/run_notes.hpp"

namespace flotilla::member {

std::vector<std::uint64_t> builds_of_voters(const state::Nodes& nodes, const raft::Configuration& members) {
  std::vector<std::uint64_t> builds;
  for (const auto& [id, shapes] : nodes.shapes) {
    if (const auto notes = state::RunNotes::in(shapes); notes && members.is_voter(id)) builds.push_back(notes->build);
  }
  return builds;
}

bool is_suspended(const state::Nodes& nodes, const raft::Configuration& members, std::string_view command) {
  return nodes.decided != nullptr && nodes.decided->suspends(command, {}, builds_of_voters(nodes, members));
}

std::vector<Status::SuspendedCommand> list_suspended(const state::Nodes& nodes, const raft::Configuration& members) {
  if (nodes.decided == nullptr) return {};
  const state::Decided& decided = *nodes.decided;
  const std::vector<std::uint64_t> builds = builds_of_voters(nodes, members);
  std::set<std::pair<std::string, std::string>> found;
  for (const std::string& command : decided.suspended) found.emplace(command, "");
  for (const state::CrashingInput& input : decided.inputs) {
    if (!input.has_crashed(builds) || !decided.suspends(input.command, input.caller, builds)) continue;
    found.emplace(input.command, decided.suspends(input.command, {}, builds) ? "" : input.caller);
  }
  std::vector<Status::SuspendedCommand> list;
  list.reserve(found.size());
  for (const auto& [command, caller] : found)
    list.push_back({command, caller, decided.is_suspended_by_operator(command)});
  return list;
}

}  // namespace flotilla::member
