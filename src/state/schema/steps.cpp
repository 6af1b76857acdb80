#include "state/schema/steps.hpp"

#include <algorithm>
#include <chrono>
#include <memory>
#include <utility>

#include <fmt/format.h>

#include "base/command_label.hpp"
#include "base/declarations.hpp"
#include "encoding/type_tree.hpp"
#include "flotilla/encoding.hpp"
#include "flotilla/keys.hpp"
#include "state/schema/fit.hpp"
#include "state/schema/pieces.hpp"
#include "state/txn/table_access.hpp"

namespace flotilla::state {
namespace {

constexpr std::string_view begin_word = "begin";
constexpr std::string_view piece_word = "piece";

// The fields of the next two structures are in the log, in this order.

struct StepRequest {
  StepKind kind = StepKind::record;
  std::string table;
  std::string name;
  std::uint32_t rows_per_second = 0;
  std::string key_type = {};  ///< of the table, or of the index
  StoredFormat format = {};
  std::string previous_layout = {};
  bool is_unique = false;
  bool has_one_per_row = false;
  bool only_continues = false;  ///< the program does not declare the step
};

/// What one piece passes on to the next. Times are log times in microseconds.
struct Pace {
  std::string table;
  std::uint64_t begun_by = 0;
  std::uint32_t rows_per_second = 0;
  std::uint64_t index = 0;
  std::int64_t time = 0;
  std::int64_t busy_time = 0;  ///< when another entry last came between two pieces
  std::uint64_t rows = 0;
};

// These decide how large each piece is, so they are part of the format.
constexpr std::int64_t one_second = 1'000'000;
constexpr std::int64_t pause_min = 4'000;
constexpr std::int64_t counted_time_max = 25'000;
constexpr std::uint64_t piece_rows_max = 4096;

std::int64_t pause_of(const Pace& pace) {
  return std::max(pause_min, one_second / std::max<std::int64_t>(pace.rows_per_second, 1));
}

bool is_busy(const Pace& pace) {
  return pace.time - pace.busy_time < one_second;
}

std::uint64_t rows_in(const Pace& pace, std::int64_t span) {
  const std::int64_t counted = std::clamp(span, pause_of(pace), std::max(counted_time_max, pause_of(pace)));
  return std::clamp<std::uint64_t>(counted * pace.rows_per_second / one_second, 1, piece_rows_max);
}

/// Beside other commands, a piece takes a fixed share of the time since the last one. Alone, the pieces grow.
void advance(Pace& pace, const WriteTxn& txn) {
  const std::int64_t now = txn.time().time_since_epoch().count();
  const std::int64_t span = now - std::exchange(pace.time, now);
  if (std::exchange(pace.index, txn.index().value) + 1 != txn.index().value || pace.busy_time > now)
    pace.busy_time = now;
  pace.rows = is_busy(pace) ? rows_in(pace, span) : std::min(2 * pace.rows, piece_rows_max);
}

bool only_removes(StepKind kind) {
  return kind == StepKind::drop_index || kind == StepKind::drop_table;
}

const detail::Declarations& running_program() {
  return detail::Declarations::of(*detail::running_command.state->program().commands);
}

const StoredSchema* running_schema() {
  return detail::running_command.state->catalog().schema.get();
}

StoredTable stored_table(std::string_view name) {
  const KnownTable* const known = running_schema() == nullptr ? nullptr : running_schema()->find(name);
  return known == nullptr ? StoredTable() : known->stored;
}

void store_and_schedule(WriteTxn& txn, StoredTable table, const Pace& pace) {
  if (table.step) {
    const bool waits = is_busy(pace) && table.step->phase != RunningStep::Phase::complete;
    const bool removes = only_removes(table.step->kind) || table.step->phase != RunningStep::Phase::working;
    txn.schedule_after(std::chrono::microseconds(waits ? pause_of(pace) : 0),
                       removes ? schema_removal_command : schema_command, {piece_word, encode_value(pace)});
  }
  store_table(pace.table, std::move(table));
}

/// Changes a table for a step that begins. Each function returns false if the step is not needed, or not yet possible.
class Beginning {
 public:
  Beginning(WriteTxn& txn, const StepRequest& request, StoredTable& table)
      : txn_(txn), request_(request), table_(table) {}

  Result<bool> run() {
    if (table_.step && table_.step->kind == request_.kind && table_.step->name == request_.name) return true;
    if (request_.only_continues) return false;
    if (table_.step) {
      const RunningStep& step = *table_.step;
      const bool drops_it =
          request_.kind == StepKind::drop_index && step.kind == StepKind::index && step.name == request_.name;
      if (!drops_it && request_.kind != StepKind::drop_table) return false;
    }
    table_.failure.reset();
    const bool is_recorded = table_.phase == StoredTable::Phase::recorded;
    switch (request_.kind) {
      case StepKind::record: return is_recorded ? describe_again() : record();
      case StepKind::layout: return is_recorded && layout();
      case StepKind::index: return is_recorded ? index() : false;
      case StepKind::drop_index: return is_recorded && drop_index();
      case StepKind::drop_table: return drop_table();
    }
    return fail(Errc::invalid_argument, "this is no kind of step");
  }

 private:
  bool start(std::uint64_t rows) {
    table_.step = RunningStep{.kind = request_.kind, .name = request_.name, .rows_total = rows};
    return true;
  }
  std::uint64_t size_of(std::string_view name) const { return table_for_step(txn_, name).size(); }
  Result<void> check_owner(const std::string& name) const {
    const std::string* const owner = running_schema() == nullptr ? nullptr : running_schema()->owner_of(name);
    if (owner == nullptr || *owner == request_.table) return {};
    return fail(Errc::command_failed, fmt::format("the name {} belongs to the table {}", name, *owner));
  }
  /// Creates the table now, so that no later write finds the limit of tables reached.
  Result<void> claim(const std::string& name) const {
    if (auto owned = check_owner(name); !owned) return owned;
    const WriteTable table = table_for_step(txn_, name);
    if (table.kind() == TableKind::plain) return detail::TableAccess::create(table);
    return fail(Errc::command_failed, fmt::format("the table {} has sorted duplicates; choose another name", name));
  }

  Result<bool> record() {
    const auto key_type = TypeTree::parse(request_.key_type);
    if (!key_type || !TypeTree::parse(request_.format.row_type))
      return fail(Errc::invalid_argument, fmt::format("the types of {} are nested too deeply", request_.table));
    if (auto claimed = claim(request_.table); !claimed) return fail(claimed.error());
    if (key_type->is_one_text() && txn_.table(request_.table).contains(detail::empty_text_key)) {
      return fail(Errc::command_failed,
                  fmt::format(R"(the row "\x00" of {} needs another key, because a declared table )"
                              "stores the empty text as that byte",
                              request_.table));
    }
    table_ = {.phase = StoredTable::Phase::recorded, .key_type = request_.key_type, .format = request_.format};
    if (!table_.format.layout.empty()) table_.layouts = {table_.format.layout};
    return start(size_of(request_.table));
  }
  Result<bool> describe_again() {
    if (request_.format.layout != table_.format.layout) return false;
    if (const auto problem = misfit_of_types(request_.table, table_, request_.key_type, request_.format.row_type))
      return fail(Errc::command_failed, *problem);
    table_.key_type = request_.key_type;
    table_.format = request_.format;
    return true;
  }
  bool layout() {
    if (table_.previous) return request_.name == table_.format.layout && start(size_of(request_.table));
    if (request_.previous_layout != table_.format.layout) return false;
    table_.previous = std::exchange(table_.format, request_.format);
    table_.layouts.push_back(request_.name);
    return start(size_of(request_.table));
  }
  Result<bool> index() {
    if (table_.index(request_.name) != nullptr) return false;
    const std::string name = index_table(request_.table, request_.name);
    if (size_of(name) > 0)
      return fail(Errc::command_failed, fmt::format("a table is named {}; give the index another name", name));
    if (auto claimed = claim(name); !claimed) return fail(claimed.error());
    table_.indexes.push_back({request_.name, request_.key_type, request_.is_unique, request_.has_one_per_row});
    return start(size_of(request_.table));
  }
  bool drop_index() {
    const auto index = std::ranges::find(table_.indexes, request_.name, &StoredIndex::name);
    if (index == table_.indexes.end()) return false;
    index->phase = StoredIndex::Phase::removing;
    return start(size_of(index_table(request_.table, request_.name)));
  }
  Result<bool> drop_table() {
    if (auto owned = check_owner(request_.table); !owned) return fail(owned.error());
    table_.phase = StoredTable::Phase::removing;
    std::uint64_t rows = size_of(request_.table);
    for (StoredIndex& index : table_.indexes) {
      index.phase = StoredIndex::Phase::removing;
      rows += size_of(index_table(request_.table, index.name));
    }
    return start(rows);
  }

  WriteTxn& txn_;
  const StepRequest& request_;
  StoredTable& table_;
};

Result<Bytes> begin_step(WriteTxn& txn, const StepRequest& request) {
  StoredTable table = stored_table(request.table);
  const Result<bool> begun = Beginning(txn, request, table).run();
  if (!begun) return fail(begun.error());
  if (!*begun) return Bytes();
  // The leader has checked the voters, but this member may be a learner, or may have been rolled back since.
  if (const auto problem = misfit_of(running_program(), request.table, table))
    throw StopMember("the program does not fit the stored schema from there on: " + *problem);
  const std::uint64_t index = txn.index().value;
  if (table.step) table.step->begun_by = index;
  Pace pace{request.table, index, request.rows_per_second, index, txn.time().time_since_epoch().count()};
  pace.rows = rows_in(pace, 0);
  // Only a timer ends a complete step: the leader may have appended this entry before it applied the last piece.
  if (table.step && table.step->phase != RunningStep::Phase::complete)
    run_piece(txn, running_program(), pace.table, table, pace.rows);
  store_and_schedule(txn, std::move(table), pace);
  return Bytes();
}

Result<Bytes> run_schema_command(WriteTxn& txn, const Args& args) {
  if (StepRequest request; args.size() == 3 && args[0] == begin_word && decode_value(args[2], request))
    return begin_step(txn, request);
  Pace pace;
  if (args.size() != 2 || args[0] != piece_word || !decode_value(args[1], pace))
    return fail(Errc::invalid_argument, "these are not the arguments of a step");
  StoredTable table = stored_table(pace.table);
  if (!table.step || table.step->begun_by != pace.begun_by) return Bytes();
  advance(pace, txn);
  run_piece(txn, running_program(), pace.table, table, pace.rows);
  store_and_schedule(txn, std::move(table), pace);
  return Bytes();
}

/// Adds what the program declares. Returns false if it lacks the step.
bool describe_step(const detail::TableDeclaration& table, const StoredTable* stored, StepRequest& request) {
  if (request.kind == StepKind::drop_table || table.is_dropped)
    return request.kind == StepKind::drop_table && table.is_dropped;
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

}  // namespace

StepCall step_call(const Status::Step& step, std::uint32_t rows_per_second) {
  return {only_removes(step.kind) ? schema_removal_command : schema_command,
          {encode_value(std::tuple(step.kind, step.table, step.name, rows_per_second))}};
}

Result<std::vector<std::string>> complete_step_call(const detail::Declarations& program, const Catalog& catalog,
                                                    std::span<const std::string_view> args) {
  std::tuple<StepKind, std::string, std::string, std::uint32_t> call;
  if (args.size() != 1 || !decode_value(args[0], call) || std::get<3>(call) == 0)
    return fail(Errc::invalid_argument, "a step needs at least 1 row per second, and only DB::migrate() begins one");
  StepRequest request{std::get<0>(call), std::get<1>(call), std::get<2>(call), std::get<3>(call)};
  const KnownTable* const known = catalog.schema ? catalog.schema->find(request.table) : nullptr;
  const StoredTable* const stored = known == nullptr ? nullptr : &known->stored;
  const detail::TableDeclaration* const table = find_table(program, request.table);
  if (table == nullptr || !describe_step(*table, stored, request)) {
    const bool runs =
        stored != nullptr && stored->step && stored->step->kind == request.kind && stored->step->name == request.name;
    if (!runs) return fail(Errc::unknown_command, "the program of this member does not declare that step");
    request.only_continues = true;
  }
  return std::vector<std::string>{std::string(begin_word), fingerprint_of(program), encode_value(request)};
}

std::optional<std::string> step_entry_text(std::string_view command, std::span<const std::string_view> args) {
  if (!is_schema_command(command)) return std::nullopt;
  if (StepRequest request; program_of_step(args) && decode_value(args[2], request)) {
    return fmt::format("begin to {}, at {} rows per second",
                       Status::Step{request.kind, request.table, request.name}.description(), request.rows_per_second);
  }
  Pace pace;
  if (args.size() != 2 || args[0] != piece_word || !decode_value(args[1], pace)) return std::nullopt;
  return fmt::format("continue the step of {} that entry {} has begun", pace.table, pace.begun_by);
}

std::optional<std::string_view> program_of_step(std::span<const std::string_view> args) {
  return args.size() == 3 && args[0] == begin_word ? std::optional(args[1]) : std::nullopt;
}

}  // namespace flotilla::state

void flotilla::detail::TableDeclaration::add_to(Commands& commands) && {
  add_table(Declarations::to_change(commands), std::make_shared<const TableDeclaration>(std::move(*this)));
  commands.add(std::string(schema_command), 1, state::run_schema_command);
  commands.add_removing(std::string(schema_removal_command), state::run_schema_command);
}
