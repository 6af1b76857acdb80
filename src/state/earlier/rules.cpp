#include "state/earlier/rules.hpp"

#include <fmt/format.h>

#include "commands/command_label.hpp"
#include "state/values/run_notes.hpp"

namespace flotilla::state::earlier {
namespace {

constexpr std::string_view schema_command_1_2 = "__schema_1.2";
constexpr std::string_view consumers_command_1_2 = "__consumers_1.2";
constexpr std::string_view tokens_command_1_1 = tokens_query;
constexpr std::string_view upgrade_format_command = "__upgrade_format";

bool is_of_1_x(const raft::Entry& entry) {
  return entry.rules_version == 0;
}

/// It changed only the layout of request ids, which no result and no digest shows.
const CommandFn& upgrade_format() {
  static const CommandFn nothing = [](WriteTxn& /*txn*/, const Args& /*args*/) { return Bytes(); };
  return nothing;
}

EntryRules as_in_1_2(EntryRules rules) {
  rules.retries_not_ready = rules.keeps_failed_timers = rules.refuses_crashing_inputs = false;
  rules.refuses_lost_values = rules.has_findings = rules.has_opaque_cursors = false;
  rules.limits_cascades = rules.counts_removed_rows = rules.stages_imports = false;
  rules.remembers_moves = rules.keeps_failed_rules = rules.replaces_references = false;
  // That release took the new types for a layout that only some voters have.
  rules.awaits_retyping = rules.is_strict;
  return rules;
}

}  // namespace

EntryRules as_in_0_1(EntryRules rules) {
  rules.seeds_random_with_time = rules.limits_writes = rules.limits_kept_results = false;
  rules.classifies_errors = rules.guards_redis_tables = false;
  return rules;
}

EntryRules rules_of(const raft::Entry& entry, const CommandPayload& call, const Programs& voters) {
  if (!is_of_1_x(entry)) return {};
  EntryRules rules{.has_step_details = call.name == schema_command_1_2,
                   .records_consumer_start = call.name == consumers_command_1_2,
                   .has_token_secrets = call.name != tokens_command_1_1,
                   .evicts_first_to_expire = entry.version() > 1,
                   .is_strict = call.has_strict_wrapper,
                   .holds_unenforced_writes = false,
                   .refuses_all_lost_values = false,
                   .lists_offenders = false,
                   .needs_registered_sequences = false,
                   .checks_selections = false,
                   .refuses_narrowed_numbers = false,
                   .refuses_unordered_elements = false,
                   .needs_name_edits = false,
                   .judges_final_state = false,
                   .passes_failed_commits = false,
                   .limits_reads = false,
                   .suspends_commands = false,
                   .pads_timers = false,
                   .awaits_widening = false,
                   .follows_load = false,
                   .checks_topics = false,
                   .adaptive_number = 4'001};
  // Release 1.3 followed its new rules only once all voters had started with it, and it was the first to record a build.
  if (voters.builds().empty() || voters.builds().size() != voters.size()) rules = as_in_1_2(rules);
  return entry.is_converted() ? as_in_0_1(rules) : rules;
}

std::string_view successor_of(std::string_view command) {
  if (command == schema_command_1_2) return schema_command;
  if (command == consumers_command_1_2) return consumers_command;
  return command == tokens_command_1_1 ? tokens_command : command;
}

const CommandFn* find_command(const Commands& commands, const raft::Entry& entry, std::string_view name) {
  const CommandFn* const registered = commands.find(name, entry.version());
  if (registered != nullptr || !is_of_1_x(entry)) return registered;
  if (name == upgrade_format_command) return &upgrade_format();
  name = successor_of(name);
  return commands.find(name, name == tokens_command ? tokens_command_version : entry.version());
}

std::optional<Error> refusal_of(const CommandFn& command, const raft::Configuration& members,
                                const Sessions& sessions) {
  if (&command != &upgrade_format()) return std::nullopt;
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

}  // namespace flotilla::state::earlier
