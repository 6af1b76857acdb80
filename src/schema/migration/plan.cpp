#include "schema/migration/plan.hpp"

#include <algorithm>
#include <set>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "commands/declarations.hpp"
#include "schema/compatibility/retyping.hpp"
#include "schema/compatibility/semantic_check.hpp"
#include "schema/declared/declared.hpp"
#include "schema/migration/findings.hpp"
#include "schema/migration/rule_steps.hpp"
#include "schema/tables/sequence.hpp"
#include "state/txn/needs.hpp"
#include "state/txn/txn_state.hpp"
#include "state/values/row_errors.hpp"
#include "state/values/stored_schema.hpp"

namespace flotilla::state {
namespace {

const StoredTable* stored_in(const Catalog& catalog, std::string_view name) {
  const KnownTable* const known = catalog.schema ? catalog.schema->find(name) : nullptr;
  return known == nullptr ? nullptr : &known->stored;
}

class Plan {
 public:
  Plan(const Catalog& catalog, bool records_meanings) : catalog_(catalog), records_meanings_(records_meanings) {
    if (!catalog.schema) return;
    for (const auto& [name, known] : catalog.schema->tables()) {
      const auto& step = known->stored.step;
      if (!step) continue;
      // A sorted build counts each row when it reads it, and again when it appends its entry.
      const bool counts_twice = catalog.schema->notes().sorts(name, step->name);
      const std::uint64_t done = counts_twice ? std::min(step->rows_done / 2, step->rows_total) : step->rows_done;
      steps_.push_back({step->kind, name, step->name, Status::Step::State::running, done, step->rows_total});
    }
  }

  /// Adds the steps that move the table which model::was() names. A layout that has failed must be finished first.
  void add_origin(const detail::TableDeclaration& origin) {
    if (has_moved(catalog_.schema.get(), origin.name, origin.moves_to)) return;
    add_record(origin);
    const StoredTable* const stored = recorded(origin);
    if (stored != nullptr && stored->previous) add(StepKind::layout, origin.name, stored->format.layout);
    add(StepKind::move, origin.name, origin.moves_to);
  }

  /// This comes first, because no command can use such a table until then. Its step also does the work of all layouts.
  void add_retyping(const detail::TableDeclaration& table) {
    const StoredTable* const stored = recorded(table);
    if (stored != nullptr && has_other_types(table, *stored) && needs_retyping(table, *catalog_.schema))
      add(StepKind::record, table.name, {}, "the table is empty, and gets new types");
  }

  void add_changes(const detail::TableDeclaration& table) {
    if (!awaits_move(table)) add_record(table);
    add_layouts(table, false);
    const StoredTable* const stored = recorded(table);
    for (const auto& index : table.indexes) {
      const StoredIndex* const built = stored == nullptr ? nullptr : stored->index(index.name);
      if (index.is_dropped) continue;
      if (built != nullptr && !awaits_move(table) && needs_rebuild(table.name, *built))
        add(StepKind::rebuild, table.name, index.name);
      if (built == nullptr || built->phase == StoredIndex::Phase::removing ||
          built->phase == StoredIndex::Phase::unproven)
        add(StepKind::index, table.name, index.name);
    }
  }

  void add_sequences(const detail::Declarations& program) {
    const bool are_recorded = catalog_.schema ? catalog_.schema->notes().meanings.sequences == sequences_of(program)
                                              : sequences_of(program).empty();
    if (records_meanings_ && !are_recorded) add(StepKind::record, std::string(sequences_table), {});
  }

  /// A lossy layout that has not begun, and all layouts after it, are late: they wait until the other steps have
  /// succeeded. This adds either the late layouts or the others.
  void add_layouts(const detail::TableDeclaration& table, bool wants_late) {
    const StoredTable* const stored = recorded(table);
    const auto* const format = stored == nullptr ? nullptr : find_format(table, stored->format.layout);
    if (!wants_late && format != nullptr && stored->previous && !awaits_move(table))
      add(StepKind::layout, table.name, format->layout);
    const std::size_t present = format == nullptr ? 0 : static_cast<std::size_t>(format - table.formats.data());
    bool is_late = false;
    for (std::size_t at = present + 1; at < table.formats.size(); ++at) {
      const bool is_lossy = table.formats[at].is_lossy;
      is_late = is_late || is_lossy;
      if (is_late != wants_late) continue;
      std::vector<std::string> notes;
      if (is_lossy) notes.emplace_back("it discards data");
      if (format != nullptr && at == present + 1) {
        const auto cut =
            truncations_in(*catalog_.schema, awaits_move(table) ? table.was->name : table.name, format->layout);
        notes.insert(notes.end(), cut.begin(), cut.end());
      }
      add(StepKind::layout, table.name, table.formats[at].layout, fmt::format("{}", fmt::join(notes, "; ")), is_late);
    }
  }

  /// Adds the steps that come before all other new ones. They check or drop the rules that are known to be wrong, and
  /// drop those that would prevent a move to new keys. A reference with successors stays until they take over.
  void add_urgent_rules(const detail::Declarations& program, const detail::TableDeclaration& table) {
    const StoredTable* const stored = awaits_move(table) ? nullptr : recorded(table);
    for (const auto& rule : table.rules) {
      const StoredRule* const added = stored == nullptr ? nullptr : stored->rule(rule.name);
      if (added == nullptr) continue;
      const bool has_failed = stored->failure_of(StepKind::recheck, rule.name) != nullptr;
      const bool is_wrong = has_failed || added->phase == StoredRule::Phase::spoiled ||
                            catalog_.schema->find(table.name)->doubt_about(*added) ||
                            catalog_.schema->findings().has_rule(table.name, rule.name);
      const bool is_in_way = converts_keys(program, table.name) || converts_keys(program, added->target);
      if (!rule.is_dropped && !table.is_dropped) {
        if (is_wrong && !added->is_unproven()) add(StepKind::recheck, table.name, rule.name);
      } else if (is_wrong || (is_in_way && successors_of(program, table.name, *added).empty())) {
        add(StepKind::drop_rule, table.name, rule.name);
        dropped_early_.push_back(added);
      }
    }
  }

  /// `kind` is rule or drop_rule. Dropping a table also drops its rules, but its references get steps of their own,
  /// because their targets may be dropped before it.
  void add_rules(const detail::TableDeclaration& table, StepKind kind) {
    if (!table.moves_to.empty()) return;
    const StoredTable* const stored = recorded(table);
    for (const auto& rule : table.rules) {
      const StoredRule* const added = stored == nullptr ? nullptr : stored->rule(rule.name);
      const bool is_to_be_dropped = table.is_dropped ? rule.kind == RuleKind::reference : rule.is_dropped;
      const bool is_due = kind == StepKind::rule
                              ? (added == nullptr || added->is_unproven()) && !rule.is_dropped && !table.is_dropped
                              : added != nullptr && is_to_be_dropped && std::ranges::count(dropped_early_, added) == 0;
      if (is_due) add(kind, table.name, rule.name);
    }
  }

  void add_drops(const detail::TableDeclaration& table) {
    if (table.is_dropped) {
      const StoredTable* const stored = stored_in(catalog_, table.name);
      const bool exists = stored == nullptr ? catalog_.contains(table.name)
                                            : stored->phase != StoredTable::Phase::dropped || stored->is_moved();
      if (exists) add(StepKind::drop_table, table.name, {});
    } else if (const StoredTable* const stored = table.moves_to.empty() ? recorded(table) : nullptr) {
      for (const auto& index : table.indexes) {
        if (index.is_dropped && stored->index(index.name) != nullptr) add(StepKind::drop_index, table.name, index.name);
      }
    }
  }

  std::vector<Status::Step> take() { return std::move(steps_); }

 private:
  bool awaits_move(const detail::TableDeclaration& table) const {
    return table.was && !has_moved(catalog_.schema.get(), table.was->name, table.name);
  }
  /// Before its move, a table has the layouts and the indexes of its origin.
  const StoredTable* recorded(const detail::TableDeclaration& table) const {
    const StoredTable* const stored = stored_in(catalog_, awaits_move(table) ? table.was->name : table.name);
    return stored != nullptr && stored->phase == StoredTable::Phase::recorded ? stored : nullptr;
  }
  bool needs_rebuild(const std::string& table, const StoredIndex& index) const {
    const KnownTable& known = *catalog_.schema->find(table);
    if (index.phase == StoredIndex::Phase::unproven) return known.doubt_about(index);
    if (index.phase != StoredIndex::Phase::ready)
      return !known.stored.step;  // a running step may still finish or remove it
    if (catalog_.schema->findings().has_index(table, index.name)) return true;
    return known.doubt_about(index) || known.stored.failure_of(StepKind::rebuild, index.name) != nullptr;
  }
  void add_record(const detail::TableDeclaration& table) {
    const StoredTable* const stored = recorded(table);
    const auto* const format = stored == nullptr ? nullptr : find_format(table, stored->format.layout);
    if (format == nullptr) return add(StepKind::record, table.name, {});
    if (has_other_types(table, *stored)) return;  // see add_retyping()
    const TableChange change = change_of(table, *stored, catalog_.schema->notes());
    if (stored->key_type != table.key_type || stored->format.row_type != format->row_type ||
        (records_meanings_ && change.is_any))
      add(StepKind::record, table.name, {}, fmt::format("{}", fmt::join(change.renames, "; ")));
  }
  void add(StepKind kind, const std::string& table, const std::string& name, std::string note = {},
           bool discards = false) {
    Status::Step step{.kind = kind,
                      .table = table,
                      .name = name,
                      .note = std::move(note),
                      .is_destructive = discards || only_removes(kind)};
    if (const StoredTable* const stored = stored_in(catalog_, table)) {
      if (stored->step && stored->step->kind == kind && stored->step->name == name) return;
      if (const FailedStep* const failure = stored->failure_of(kind, name)) {
        step.state = Status::Step::State::failed;
        step.failure = failure->message;
      }
    }
    // A drop replaces an earlier step that works on the same thing, because that need not be finished first.
    const auto is_needless = [&](const Status::Step& running) {
      if (kind == StepKind::drop_rule)
        return running.table == table && running.name == name && applies_rule(running.kind);
      if (kind == StepKind::drop_table && catalog_.schema && !catalog_.schema->referrers(table).empty()) return false;
      return running.table == table && running.kind != StepKind::move &&
             (kind == StepKind::drop_table ||
              (kind == StepKind::drop_index && running.kind == StepKind::index && running.name == name));
    };
    const auto needless = std::ranges::find_if(steps_, is_needless);
    needless == steps_.end() ? steps_.push_back(std::move(step)) : void(*needless = std::move(step));
  }

  const Catalog& catalog_;
  const bool records_meanings_;
  std::vector<Status::Step> steps_;
  std::vector<const StoredRule*> dropped_early_;
};

}  // namespace

bool only_removes(StepKind kind) {
  return kind == StepKind::drop_index || kind == StepKind::drop_table || kind == StepKind::drop_rule;
}

const Status::Step* next_step(const std::vector<Status::Step>& steps, bool may_destroy,
                              const std::function<bool(const Status::Step&)>& is_stuck) {
  std::set<std::string_view> blocked_tables;
  bool keeps_rule = false;  // which may be in the way of a move
  for (const Status::Step& step : steps) {
    if (step.state == Status::Step::State::running) return &step;
    const bool waits = blocked_tables.contains(step.table) || (step.is_destructive && !may_destroy) ||
                       (step.kind == StepKind::move && keeps_rule);
    if (!waits && !is_stuck(step)) return &step;
    may_destroy = false;
    keeps_rule = keeps_rule || step.kind == StepKind::drop_rule;
    if (step.kind == StepKind::move) blocked_tables.insert(step.name);
    if (step.kind == StepKind::move || step.kind == StepKind::record || step.kind == StepKind::layout)
      blocked_tables.insert(step.table);
  }
  return nullptr;
}

std::vector<Status::Step> plan_steps(const detail::Declarations& program, const Catalog& catalog,
                                     bool records_meanings) {
  Plan plan(catalog, records_meanings);
  for (const auto& [name, table] : program.tables) plan.add_retyping(*table);
  for (const auto& [name, table] : program.tables) plan.add_urgent_rules(program, *table);
  // Tables with replaced references get their new keys last, because cascades may wait from then until the successors
  // are proven.
  const auto is_late = [&](const detail::TableDeclaration& table) {
    if (!table.was || !table.was->new_key || !catalog.schema) return false;
    const auto is_replaced = [](const auto& rule) { return rule.is_dropped && rule.kind == RuleKind::reference; };
    return !catalog.schema->referrers(table.was->name).empty() || std::ranges::any_of(table.rules, is_replaced);
  };
  for (const bool wants_late : {false, true}) {
    for (const auto& [name, table] : program.tables) {
      if (table->is_dropped || !table->moves_to.empty() || is_late(*table) != wants_late) continue;
      if (table->was) plan.add_origin(*find_table(program, table->was->name));
      plan.add_changes(*table);
    }
  }
  if (program.has_schema()) plan.add_sequences(program);
  for (const StepKind kind : {StepKind::rule, StepKind::drop_rule}) {
    for (const auto& [name, table] : program.tables) plan.add_rules(*table, kind);
  }
  for (const auto& [name, table] : program.tables) {
    if (!table->is_dropped && table->moves_to.empty()) plan.add_layouts(*table, true);
  }
  for (const auto& [name, table] : program.tables) plan.add_drops(*table);
  return plan.take();
}

}  // namespace flotilla::state

void flotilla::model::Needs::guard(QueryFn& query) const {
  query = [needs = std::vector{*this}, run = std::move(query)](const ReadTxn& txn, const Args& args) {
    if (const auto unmet = state::first_unmet(needs, detail::ReadTxnState::of(txn).catalog()))
      throw state::not_ready_error(needs[0].table, {}, fmt::format("the query needs {}. Call DB::migrate()", *unmet));
    return run(txn, args);
  };
}
