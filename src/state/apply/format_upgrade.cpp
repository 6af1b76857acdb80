#include "state/apply/format_upgrade.hpp"

#include <algorithm>
#include <string>

#include <fmt/format.h>

#include "state/values/run_notes.hpp"

namespace flotilla::state {
namespace {

struct UpgradeFormat {
  Result<Bytes> operator()(WriteTxn& /*txn*/, const Args& /*args*/) const { return Bytes(); }
};

bool has_earlier_release(const Nodes& nodes) {
  return std::ranges::any_of(nodes.shapes, [](const auto& member) { return !RunNotes::in(member.second); });
}

}  // namespace

Commands with_format_command(Commands commands) {
  std::size_t count = 0;
  for (const auto& [name, versions] : commands.all()) count += versions.size();
  if (count < Commands::commands_max && !commands.all().contains(upgrade_format_command))
    commands.add_removing(std::string(upgrade_format_command), UpgradeFormat());
  return commands;
}

bool is_format_command(const CommandFn* command) {
  return command != nullptr && command->target<UpgradeFormat>() != nullptr;
}

std::optional<Error> refuse_format_upgrade(const raft::Configuration& members, const Sessions& sessions) {
  for (const auto* const list : {&members.members, &members.outgoing}) {
    for (const MemberInfo& member : *list) {
      const Shapes* const shapes = sessions.shapes_of(member.id);
      if (shapes != nullptr && RunNotes::in(*shapes)) continue;
      return Error(Errc::command_failed,
                   fmt::format("the format stays as it is, because the member {} has not started with release 1.3 or "
                               "later. Upgrade or remove it first",
                               member.address));
    }
  }
  return std::nullopt;
}

int follow_new_database(const Rows& rows, const Nodes& before, const raft::Configuration& members,
                        const Sessions& sessions, bool& upgrades) {
  const Nodes now = sessions.nodes();
  const bool is_first_session = before.runs.empty() && before.removed.empty() && !now.runs.empty();
  std::string_view nothing;
  if (const int code = is_first_session ? 0 : rows.get(new_database_key, nothing); code != 0)
    return code == MDB_NOTFOUND ? 0 : code;
  // An earlier release leaves the row in place, so the sessions that it has recorded must count too.
  const bool is_new = !has_earlier_release(before) && !has_earlier_release(now);
  upgrades = is_new && !refuse_format_upgrade(members, sessions);
  return is_new && !upgrades ? rows.put(new_database_key, {}) : rows.remove(new_database_key);
}

}  // namespace flotilla::state
