#include "schema/migration/steps.hpp"

#include <algorithm>
#include <chrono>
#include <memory>
#include <utility>

#include <fmt/format.h>

#include "base/assert.hpp"
#include "base/log_sink.hpp"
#include "commands/command_label.hpp"
#include "commands/declarations.hpp"
#include "flotilla/db.hpp"
#include "flotilla/encoding.hpp"
#include "schema/compatibility/semantic_check.hpp"
#include "schema/compatibility/type_check.hpp"
#include "schema/declared/declared.hpp"
#include "schema/declared/rule_keys.hpp"
#include "schema/declared/schema_access.hpp"
#include "schema/migration/findings.hpp"
#include "schema/migration/migration_batch.hpp"
#include "schema/migration/plan.hpp"
#include "schema/migration/rule_steps.hpp"
#include "schema/migration/step_setup.hpp"
#include "schema/migration/throttle.hpp"
#include "schema/tables/sequence.hpp"
#include "schema/tables/sorted_build.hpp"
#include "state/txn/table_access.hpp"

namespace flotilla::state {
namespace {

// The first argument of an entry. These texts are in the log.
constexpr std::string_view begin_action = "begin";
constexpr std::string_view batch_action = "piece";
constexpr std::string_view retire_action = "retire";
constexpr std::string_view findings_action = "found";

/// Whether the step is building an index with sorted runs.
bool writes_runs(const std::string& name, const StoredTable& table) {
  if (!table.step || table.step->kind != StepKind::index || table.step->phase != RunningStep::Phase::working)
    return false;
  return table.index(table.step->name)->is_log_structured || running_schema()->notes().sorts(name, table.step->name);
}

/// Stores the table, and starts the timer for the next batch unless the step has ended. A batch that adds no data uses
/// the removal command, which a full database still accepts.
void store_and_schedule(WriteTxn& txn, StoredTable table, Throttle throttle) {
  if (!writes_runs(throttle.table, table)) throttle.adaptation.reset();
  if (table.step) {
    FLOTILLA_ASSERT(table.step->begun_by == throttle.begun_by);  // otherwise the timer would do nothing
    const bool waits = table.step->phase != RunningStep::Phase::complete;
    const bool removes = only_removes(table.step->kind) || table.step->phase != RunningStep::Phase::working;
    txn.schedule_after(std::chrono::microseconds(waits ? throttle.pause() : 0),
                       removes ? schema_removal_command : schema_command, {batch_action, encode_value(throttle)});
  }
  store_table(throttle.table, std::move(table));
}

/// Stops this member if its program is incompatible with the schema that the step has made. The leader has checked the
/// voters, but this member may be a learner, or may have gone back to an older program since.
void stop_if(const std::optional<std::string>& problem) {
  if (problem) throw StopMember("the program does not fit the stored schema from there on: " + *problem);
}

bool is_about_sequences(const StepRequest& request) {
  return request.kind == StepKind::record && request.table == sequences_table && request.key_type.empty();
}

Result<Bytes> begin_step(WriteTxn& txn, const StepRequest& request, const StepDetails* details) {
  StoredTable table = stored_table(request.table);
  const Result<bool> begun = set_up_step(txn, request, details, table);
  if (!begun) return fail(begun.error());
  if (!*begun) return Bytes(details != nullptr && table.step ? table_is_busy : "");
  stop_if(incompatibility_of(running_program(), request.table, table));
  if (table.is_moving()) stop_if(incompatibility_of(running_program(), request.name, stored_table(request.name)));
  if (const auto* const declared = details == nullptr ? nullptr : find_table(running_program(), request.table)) {
    const TableChange change = change_of(*declared, table, stored_notes());
    if (!change.is_about_name || running_rules().needs_name_edits) stop_if(change.conflict);
  }
  const std::uint64_t index = txn.index().value;
  const bool is_new = table.step && std::exchange(table.step->begun_by, index) == 0;
  if (is_new && request.kind == StepKind::layout) {
    for (const std::string& text : truncations_in(*running_schema(), request.table, request.previous_layout))
      log_line(*detail::running_command.state->program().log_sink, LogLevel::warning, "{}", text);
  }
  Throttle throttle{request.table, index, request.rows_per_second, index, txn.time().time_since_epoch().count()};
  const bool is_adaptive =
      (details != nullptr && details->is_adaptive) || running_rules().adaptive_number == request.rows_per_second;
  if (is_adaptive && running_rules().follows_load) {
    throttle.pacer = Pacer{index, throttle.time, throttle.time, Pacer::Turn::works};
  } else if (is_adaptive) {
    throttle.adaptation = Adaptation();
  }
  throttle.begin();
  // Sorting pays only if the index needs more than one batch.
  if (is_new && details != nullptr && request.kind == StepKind::index && !details->is_log_structured &&
      table.step->rows_total > throttle.rows && table.index(request.name)->phase == StoredIndex::Phase::building)
    SortedBuild::begin(txn, request.table, request.name);
  // Only a timer ends a complete step: the leader may have appended this entry before it applied the last batch.
  if (table.step && table.step->phase != RunningStep::Phase::complete)
    run_migration_batch(txn, running_program(), throttle.table, table, throttle.rows);
  store_and_schedule(txn, std::move(table), throttle);
  return Bytes();
}

Result<Bytes> continue_step(WriteTxn& txn, Throttle throttle) {
  StoredTable table = stored_table(throttle.table);
  // This timer is stale if its step has ended, or was begun again or replaced.
  if (!table.step || table.step->begun_by != throttle.begun_by) return Bytes();
  if (throttle.advance(txn.index().value, txn.time().time_since_epoch().count(), writes_runs(throttle.table, table)))
    run_migration_batch(txn, running_program(), throttle.table, table, throttle.rows);
  store_and_schedule(txn, std::move(table), throttle);
  return Bytes();
}

Result<Bytes> run_schema_command(WriteTxn& txn, const Args& args) {
  const EntryRules& rules = running_rules();
  if (Throttle throttle; args.size() == 2 && args[0] == batch_action && decode_value(args[1], throttle))
    return continue_step(txn, std::move(throttle));
  if (args.size() == 3 && args[0] == retire_action)
    return detail::running_command.state->retire_later(args[1], args[2]), Bytes();
  if (LoggedFindings found;
      args.size() == 2 && args[0] == findings_action && rules.has_findings && decode_value(args[1], found))
    return log_findings(found), Bytes();
  StepRequest request;
  const bool begins = args.size() >= 3 && args[0] == begin_action && decode_value(args[2], request);
  if (begins && args.size() == 3 && !rules.has_step_details) return begin_step(txn, request, nullptr);
  StepDetails details;
  if (!begins || args.size() != 4 || !decode_value(args[3], details) ||
      (details.successors && !rules.replaces_references))
    return fail(Errc::invalid_argument, "these are not the arguments of a step");
  if (!is_about_sequences(request)) return begin_step(txn, request, &details);
  SchemaNotes notes = stored_notes();
  notes.meanings.sequences = details.sequences;
  stop_if(missing_sequence(running_program(), notes));
  return store_notes(notes), Bytes();
}

/// Fills in `request` from the declaration of the table. Returns false if that does not declare the step.
bool describe_step(const detail::TableDeclaration& table, const StoredTable* stored, StepRequest& request) {
  if (applies_rule(request.kind) || request.kind == StepKind::drop_rule) {
    const detail::RuleDeclaration* const rule = find_rule(table, request.name);
    return rule != nullptr && (rule->is_dropped || table.is_dropped) == (request.kind == StepKind::drop_rule);
  }
  if (request.kind == StepKind::drop_table || table.is_dropped)
    return request.kind == StepKind::drop_table && table.is_dropped;
  if (request.kind == StepKind::rebuild) return find_index(table, request.name) != nullptr;
  if (request.kind == StepKind::move && request.name != table.moves_to) return false;
  if (request.kind == StepKind::index || request.kind == StepKind::drop_index) {
    const detail::IndexDeclaration* const index = find_index(table, request.name);
    if (index == nullptr || index->is_dropped != (request.kind == StepKind::drop_index)) return false;
    request.key_type = index->key_type;
    request.is_unique = index->is_unique;
    request.has_one_per_row = index->has_one_per_row;
    return true;
  }
  const bool is_layout = request.kind == StepKind::layout;
  const bool is_recorded = stored != nullptr && stored->phase == StoredTable::Phase::recorded;
  const auto* const format = is_layout     ? find_format(table, request.name)
                             : is_recorded ? find_format(table, stored->format.layout)
                                           : &table.formats.front();
  if (format == nullptr || (is_layout && !format->convert)) return false;
  request.key_type = table.key_type;
  request.format = {format->layout, format->row_type};
  if (is_layout) request.previous_layout = (format - 1)->layout;
  return true;
}

/// For a move, it also gives `request` the key type of the new table.
StepDetails details_of(const detail::Declarations& program, StepRequest& request) {
  StepDetails details;
  if (is_about_sequences(request)) details.sequences = sequences_of(program);
  const detail::TableDeclaration* table = request.only_continues ? nullptr : find_table(program, request.table);
  if (table == nullptr) return details;
  details.moves_to = table->moves_to;
  if (request.kind == StepKind::rule) details.rule = stored_form(*find_rule(*table, request.name));
  if (request.kind == StepKind::move) {
    table = find_table(program, table->moves_to);
    request.key_type = table->key_type;
  }
  details.key_meaning = table->key_meaning;
  if (const auto* const format = find_format(*table, request.format.layout)) details.row_meaning = format->row_meaning;
  for (const detail::IndexDeclaration& index : table->indexes) {
    if (!index.is_dropped) details.index_types[index.name] = index.key_type;
    if (request.kind == StepKind::index && index.name == request.name)
      details.is_log_structured = index.is_log_structured;
  }
  return details;
}

/// Returns nullopt unless a move to other keys has references to replace, and the program has successors for all.
std::optional<Successors> successors_for_move(const detail::Declarations& program, const StoredSchema& schema,
                                              const std::string& table) {
  if (!converts_keys(program, table)) return std::nullopt;
  std::optional<Successors> all;
  for (const auto& [referrer, rule] : schema.referrers(table)) {
    const Successors successors = successors_of(program, referrer, *rule);
    if (successors.empty()) return std::nullopt;
    if (!all) all.emplace();
    all->insert(all->end(), successors.begin(), successors.end());
  }
  return all;
}

/// Finds the table of an index or a rule to rebuild. A caller names it as "table.index", and either part may have dots.
Result<void> split_index_name(const Catalog& catalog, StepRequest& request) {
  for (std::size_t dot = 0; catalog.schema && (dot = request.name.find('.', dot + 1)) != std::string::npos;) {
    const std::string table = request.name.substr(0, dot), rule = request.name.substr(dot + 1);
    const KnownTable* const known = catalog.schema->find(table);
    if (known == nullptr || known->stored.rule(rule) == nullptr || known->stored.index(rule) != nullptr) continue;
    request = {StepKind::recheck, table, rule, request.rows_per_second};
    return {};
  }
  const std::string* const owner = catalog.schema ? catalog.schema->owner_of(request.name) : nullptr;
  if (owner == nullptr || *owner == request.name) {
    return fail(
        Errc::invalid_argument,
        fmt::format("there is no index {} to rebuild. Name it with its table, as in users.by_email", request.name));
  }
  request.table = *owner;
  request.name.erase(0, owner->size() + 1);
  return {};
}

/// Fails if the newest version of a command needs what the step would drop. The cluster would otherwise fall back to an
/// older version of that command.
Result<void> check_drop(const Commands& commands, const Status::Step& drop) {
  for (const auto& [command, needs] : detail::Declarations::of(commands).needs) {
    const Commands::Versions& versions = commands.all().at(command);
    const auto newest = needs.find(versions.rbegin()->first);
    if (versions.size() < 2 || newest == needs.end()) continue;
    for (const model::Needs& one : newest->second) {
      if (one.table != drop.table || (!drop.name.empty() && std::ranges::count(one.steps, drop.name) == 0)) continue;
      if (is_feature_command(command)) {
        return fail(Errc::command_failed,
                    fmt::format("the step to {} was not begun, because {} needs it. Register the feature without that",
                                drop.description(), command_in_words(command)));
      }
      return fail(
          Errc::command_failed,
          fmt::format("the step to {} was not begun, because the newest version of the command '{}' needs it. Add a "
                      "version that does not. To build an index again, use `flotilla migrate --rebuild`",
                      drop.description(), command));
    }
  }
  return {};
}

/// Fails if the whole migration would need more names than are left, so that it does not use them up in vain.
Result<void> check_names(const detail::Declarations& program, const Catalog& catalog) {
  const auto is_new = [&](const std::string& name) { return !catalog.contains(name); };
  const auto count = static_cast<std::size_t>(std::ranges::count_if(names_needed_by(program), is_new));
  if (catalog.size() + count <= tables_max) return {};
  return fail(
      Errc::command_failed,
      fmt::format("no step was begun, because the migration needs {} new names of tables, indexes and totals, but "
                  "the database has used {} of its {}. Declare fewer",
                  count, catalog.size(), tables_max));
}

void add_schema_commands(Commands& commands) {
  commands.add(std::string(schema_command), 1, run_schema_command);
  commands.add_removing(std::string(schema_removal_command), run_schema_command);
}

}  // namespace

StepCall step_call(const Status::Step& step, model::Pace pace) {
  return {only_removes(step.kind) ? schema_removal_command : schema_command,
          {encode_value(
              std::tuple(step.kind, step.table, step.name, static_cast<std::uint32_t>(pace), pace.is_adaptive()))}};
}

StepCall retire_call(std::string_view table, std::string_view index) {
  return {schema_command, {std::string(retire_action), std::string(table), std::string(index)}};
}

StepCall findings_call(const LoggedFindings& found) {
  return {schema_command, {std::string(findings_action), encode_value(found)}};
}

Result<StepCall> complete_step_call(const Commands& commands, const Catalog& catalog,
                                    std::span<const std::string_view> args) {
  const detail::Declarations& program = detail::Declarations::of(commands);
  std::tuple<StepKind, std::string, std::string, std::uint32_t, bool> call;
  if (args.size() != 1 || !decode_value(args[0], call) || std::get<3>(call) == 0)
    return fail(Errc::invalid_argument, "a step needs at least 1 row per second, and only DB::migrate() begins one");
  StepRequest request{std::get<0>(call), std::get<1>(call), std::get<2>(call), std::get<3>(call)};
  if (request.kind == StepKind::rebuild && request.table.empty()) {
    if (auto found = split_index_name(catalog, request); !found) return fail(found.error());
  }
  const KnownTable* const known = catalog.schema ? catalog.schema->find(request.table) : nullptr;
  const StoredTable* const stored = known == nullptr ? nullptr : &known->stored;
  const detail::TableDeclaration* const table = find_table(program, request.table);
  if (table == nullptr ? !is_about_sequences(request) : !describe_step(*table, stored, request)) {
    const bool runs =
        stored != nullptr && stored->step && stored->step->kind == request.kind && stored->step->name == request.name;
    if (!runs) return fail(Errc::unknown_command, "the program of this member does not declare that step");
    request.only_continues = true;
  }
  if (!request.only_continues && !only_removes(request.kind)) {
    if (auto room = check_names(program, catalog); !room) return fail(room.error());
  }
  // Before a step discards anything, all planned drops are checked, so that the migration is not refused halfway.
  const bool is_layout = !request.only_continues && request.kind == StepKind::layout;
  if (is_layout ? find_format(*table, request.name)->is_lossy : only_removes(request.kind) && !request.only_continues) {
    for (const Status::Step& step : plan_steps(program, catalog)) {
      if (!only_removes(step.kind) || step.state == Status::Step::State::running) continue;
      if (auto unused = check_drop(commands, step); !unused) return fail(unused.error());
    }
  }
  StepDetails details = details_of(program, request);
  if (std::get<4>(call)) details.is_adaptive = true;
  if (request.kind == StepKind::record && stored != nullptr && table != nullptr &&
      needs_retyping(*table, *catalog.schema))
    details.retyping = retyping_of(*table, *stored);
  if (request.kind == StepKind::move && stored != nullptr && !stored->is_moving())
    details.successors = successors_for_move(program, *catalog.schema, request.table);
  return StepCall{only_removes(request.kind) ? schema_removal_command : schema_command,
                  {std::string(begin_action), fingerprint_of(program), encode_value(request), encode_value(details)}};
}

std::optional<std::string> step_entry_text(std::string_view command, std::span<const std::string_view> args) {
  if (!is_schema_command(command)) return std::nullopt;
  if (StepRequest request; program_of_step(args) && decode_value(args[2], request)) {
    StepDetails details;
    const bool is_default = args.size() > 3 && decode_value(args[3], details) && details.is_adaptive;
    return fmt::format("begin to {}, at {}", Status::Step{request.kind, request.table, request.name}.description(),
                       is_default ? "the default pace" : fmt::format("{} rows per second", request.rows_per_second));
  }
  if (args.size() == 3 && args[0] == retire_action) return "stop using the index " + index_table(args[1], args[2]);
  if (args.size() == 2 && args[0] == findings_action) return "note what a member has found to be wrong";
  Throttle throttle;
  if (args.size() != 2 || args[0] != batch_action || !decode_value(args[1], throttle)) return std::nullopt;
  return fmt::format("continue the step of {} that entry {} has begun{}", throttle.table, throttle.begun_by,
                     throttle.adaptation || throttle.pacer ? fmt::format(", in pieces of {} rows", throttle.rows) : "");
}

std::optional<std::string_view> program_of_step(std::span<const std::string_view> args) {
  return args.size() >= 3 && args[0] == begin_action ? std::optional(args[1]) : std::nullopt;
}

}  // namespace flotilla::state

void flotilla::detail::TableDeclaration::add_to(Commands& commands) && {
  if (was) add_table(Declarations::to_change(commands), std::make_shared<const TableDeclaration>(origin_of(*this)));
  add_table(Declarations::to_change(commands), std::make_shared<const TableDeclaration>(std::move(*this)));
  state::add_schema_commands(commands);
}

void flotilla::detail::SequenceDeclaration::add_to(Commands& commands) const {
  Declarations::to_change(commands).sequences[std::string(name)] = is_dropped;
  state::add_schema_commands(commands);
}
