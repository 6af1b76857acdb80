#include "state/earlier/sessions.hpp"

#include <algorithm>
#include <array>
#include <string_view>

#include "state/values/run_notes.hpp"

namespace flotilla::state::earlier {
namespace {

/// The built-in commands that a program has gained merely by a newer release.
constexpr auto later_commands = std::to_array<std::string_view>(
    {"__cancel_timers", "__consumers", "__failed_timers", "__tokens_1.2@2", "__transaction", "__transaction_remove",
     "flotilla:import_sequences", "import_duplicates", "redis@2", "redis_scripts@2"});

}  // namespace

/// Whether a member of an earlier release has recorded these shapes.
static bool has_recorded(const Shapes& shapes) {
  const auto notes = RunNotes::in(shapes);
  return !notes || notes->rules_version == 0;
}

bool may_be_unconfirmed(const Nodes& nodes) {
  const auto is_earlier = [](const auto& member) { return has_recorded(member.second); };
  return !nodes.runs.empty() && std::ranges::all_of(nodes.shapes, is_earlier);
}

bool is_applied_unconfirmed(const raft::Entry& entry) {
  return entry.rules_version == 0;
}

std::vector<std::string> commands_after_upgrade(std::vector<std::string> recorded, const Shapes& shapes,
                                                const std::vector<std::string>& own) {
  if (!has_recorded(shapes)) return recorded;
  for (const std::string_view label : later_commands) {
    const auto place = std::ranges::lower_bound(recorded, label);
    if ((place == recorded.end() || *place != label) && std::ranges::binary_search(own, label))
      recorded.emplace(place, label);
  }
  return recorded;
}

}  // namespace flotilla::state::earlier
