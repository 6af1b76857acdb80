#include "schema/migration/step_setup.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "base/assert.hpp"
#include "commands/declarations.hpp"
#include "encoding/type_tree.hpp"
#include "flotilla/keys.hpp"
#include "schema/compatibility/type_check.hpp"
#include "schema/declared/declared.hpp"
#include "schema/declared/schema_access.hpp"
#include "schema/migration/move.hpp"
#include "schema/migration/rule_steps.hpp"
#include "state/txn/table_access.hpp"

namespace flotilla::state {
namespace {

bool is_being_filled(std::string_view name) {
  return running_schema() != nullptr && running_schema()->is_being_filled(name);
}

/// Has one function for each kind of step. Each returns false if the step is not needed, or not yet possible.
class StepSetup {
 public:
  StepSetup(WriteTxn& txn, const StepRequest& request, const StepDetails* details, StoredTable& table,
            SchemaNotes& notes)
      : txn_(txn), request_(request), details_(details), table_(table), notes_(notes) {}

  Result<bool> run() {
    if (table_.step && table_.step->kind == request_.kind && table_.step->name == request_.name) return true;
    if (request_.only_continues || table_.is_moving() || is_being_filled(request_.table)) return false;
    // Another caller may have finished the move since this one made its plan.
    if (details_ != nullptr && has_moved(running_schema(), request_.table, details_->moves_to)) return false;
    // The running step can only be replaced by one that drops what it works on.
    if (table_.step) {
      const RunningStep& step = *table_.step;
      const bool drops_it =
          request_.kind == StepKind::drop_index && step.kind == StepKind::index && step.name == request_.name;
      const bool drops_rule =
          request_.kind == StepKind::drop_rule && applies_rule(step.kind) && step.name == request_.name;
      if (!drops_it && !drops_rule && request_.kind != StepKind::drop_table) return false;
    }
    set_failure_aside();
    const bool is_recorded = table_.phase == StoredTable::Phase::recorded;
    switch (request_.kind) {
      case StepKind::record: return is_recorded ? describe_again() : record();
      case StepKind::layout: return is_recorded && layout();
      case StepKind::index: return is_recorded ? index() : false;
      case StepKind::drop_index: return is_recorded && drop_index();
      case StepKind::drop_table: return drop_table();
      case StepKind::rebuild:
      case StepKind::move:
        if (details_ == nullptr) break;
        if (!is_recorded) return false;
        return request_.kind == StepKind::move ? move() : rebuild();
      case StepKind::rule:
      case StepKind::drop_rule:
      case StepKind::recheck:
        if (details_ == nullptr) break;
        return is_recorded ? change_rule() : false;
    }
    return fail(Errc::invalid_argument, "this is no kind of step");
  }

 private:
  /// The other steps of a table go on after one has failed, and its failure must not be forgotten by that.
  void set_failure_aside() {
    std::vector<FailedStep> all = std::exchange(table_.earlier_failures, {}).value_or(std::vector<FailedStep>());
    if (auto last = std::exchange(table_.failure, {}); last && running_rules().lists_offenders) all.push_back(*last);
    const bool drops = request_.kind == StepKind::drop_index || request_.kind == StepKind::drop_rule;
    std::erase_if(
        all, [&](const FailedStep& one) { return one.name == request_.name && (drops || one.kind == request_.kind); });
    if (!all.empty()) table_.earlier_failures = std::move(all);
  }
  /// An unproven index cannot be compared with its rows, so a step that would do that removes it instead.
  void retire_if_unproven(const StoredIndex& index) {
    if (index.phase == StoredIndex::Phase::unproven) table_.retire(index.name);
  }
  bool start(std::uint64_t rows) {
    FLOTILLA_ASSERT(!table_.step || request_.kind == StepKind::drop_index || request_.kind == StepKind::drop_table);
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

  /// Stores the meanings of the key and the current format. A meaning without notes equals its type and is left out, so
  /// most tables need no entry.
  void note_meanings(const std::string& name, const StoredTable& table) {
    if (details_ == nullptr) return;
    TableMeaning& meaning = notes_.meanings.tables[name];
    std::erase_if(meaning.rows,
                  [&](const auto& rows) { return !table.previous || rows.first != table.previous->layout; });
    meaning.key = details_->key_meaning == table.key_type ? "" : details_->key_meaning;
    if (details_->row_meaning != table.format.row_type) meaning.rows[table.format.layout] = details_->row_meaning;
    if (meaning == TableMeaning()) notes_.meanings.tables.erase(name);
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
    note_meanings(request_.table, table_);
    return start(size_of(request_.table));
  }
  /// Records changes that need no work on the rows, such as a renamed field or a new optional one.
  Result<bool> describe_again() {
    if (details_ != nullptr && details_->retyping && size_of(request_.table) == 0) return retype(*details_->retyping);
    if (request_.format.layout != table_.format.layout) return false;
    if (const auto problem =
            incompatibility_of_types(request_.table, table_, request_.key_type, request_.format.row_type))
      return fail(Errc::command_failed, *problem);
    table_.key_type = request_.key_type;
    table_.format = request_.format;
    note_meanings(request_.table, table_);
    for (StoredIndex& index : table_.indexes) {
      if (details_ != nullptr && details_->index_types.contains(index.name))
        index.key_type = details_->index_types.at(index.name);
    }
    return true;
  }
  /// Gives an empty table its new types.
  bool retype(const Retyping& retyping) {
    if (retyping.layout != retyping_layout(table_)) return false;  // another caller was faster
    // Even an index without entries may have runs, and a total that is out of use may have groups.
    for (const StoredIndex& index : table_.indexes)
      table_for_step(txn_, index_table(request_.table, index.name)).clear();
    for (const StoredRule& rule : table_.rules()) {
      if (rule.kind == RuleKind::total) table_for_step(txn_, index_table(request_.table, rule.name)).clear();
    }
    table_ = retyping.table;
    notes_.meanings.tables.erase(request_.table);
    if (retyping.meaning != TableMeaning()) notes_.meanings.tables[request_.table] = retyping.meaning;
    return true;
  }
  /// If `previous` is set, an earlier attempt at a layout has failed, and only that layout can begin again.
  bool layout() {
    if ((table_.previous ? request_.name : request_.previous_layout) != table_.format.layout) return false;
    if (!table_.previous) {
      table_.previous = std::exchange(table_.format, request_.format);
      table_.layouts.push_back(request_.name);
      note_meanings(request_.table, table_);
    }
    for (const StoredIndex& index : table_.indexes) {
      if (details_ != nullptr) notes_.comparisons[request_.table].indexes.push_back(index.name);
      retire_if_unproven(index);
    }
    return start(size_of(request_.table));
  }
  bool rebuild() {
    if (table_.index(request_.name) == nullptr) return false;
    retire_if_unproven(*table_.index(request_.name));
    notes_.comparisons[request_.table] = {{request_.name}};
    return start(size_of(request_.table));
  }
  /// Creates the copy with the ready indexes and the totals of the table. It gets the checks and references at the end.
  Result<bool> move() {
    if (table_.previous) return false;
    if (auto followed = check_consumers(txn_, request_.table, request_.name); !followed) return fail(followed.error());
    const detail::TableDeclaration* const declared = find_table(running_program(), request_.name);
    if (declared != nullptr && declared->was && declared->was->new_key && !details_->successors) {
      if (auto unused = check_referrers({}); !unused) return fail(unused.error());
    }
    StoredTable copy = table_;
    copy.key_type = request_.key_type;
    copy.earlier_failures.reset();
    std::erase_if(copy.indexes, [](const StoredIndex& index) { return index.phase != StoredIndex::Phase::ready; });
    std::vector<std::string> names{request_.name};
    for (const StoredIndex& index : copy.indexes) names.push_back(index_table(request_.name, index.name));
    for (const StoredRule& rule : table_.rules()) {
      rule.kind == RuleKind::total ? names.push_back(index_table(request_.name, rule.name))
                                   : copy.remove_rule(rule.name);
    }
    for (const std::string& name : names) {
      if (size_of(name) > 0)
        return fail(Errc::command_failed, fmt::format("the table {} already has rows; choose another name", name));
      if (auto claimed = claim(name); !claimed) return fail(claimed.error());
    }
    note_meanings(request_.name, copy);
    store_table(request_.name, std::move(copy));
    add_successors(details_->successors.value_or(Successors()), request_.table, table_);
    return start(size_of(request_.table));
  }
  Result<bool> index() {
    if (const StoredIndex* const built = table_.index(request_.name))
      return built->phase == StoredIndex::Phase::unproven && start(0);
    const std::string name = index_table(request_.table, request_.name);
    if (size_of(name) > 0)
      return fail(Errc::command_failed, fmt::format("a table is named {}; give the index another name", name));
    if (auto claimed = claim(name); !claimed) return fail(claimed.error());
    table_.indexes.push_back({request_.name, request_.key_type, request_.is_unique, request_.has_one_per_row});
    if (details_ != nullptr && details_->is_log_structured) {
      table_.indexes.back().is_log_structured = true;
      store_table(request_.table, table_);  // the first batch runs in this entry, and must already write runs
    }
    return start(size_of(request_.table));
  }
  bool drop_index() {
    const auto index = std::ranges::find(table_.indexes, request_.name, &StoredIndex::name);
    if (index == table_.indexes.end()) return false;
    index->phase = StoredIndex::Phase::removing;
    return start(size_of(index_table(request_.table, request_.name)));
  }
  Result<bool> change_rule() {
    const StoredRule* const stored = table_.rule(request_.name);
    const bool is_new = stored == nullptr || stored->is_unproven();
    if (request_.kind == StepKind::drop_rule ? stored == nullptr : is_new != (request_.kind == StepKind::rule))
      return false;
    if (request_.kind == StepKind::drop_rule) {
      drop_rule(txn_, request_.table, table_, request_.name);
      return table_.step.reset(), true;
    }
    StoredRule rule = is_new ? details_->rule.value() : *stored;
    if (rule.kind == RuleKind::reference) {
      const StoredTable target = stored_table(rule.target);
      const bool is_unsettled = is_being_filled(rule.target) || (target.step && target.step->kind == StepKind::record);
      if (target.phase != StoredTable::Phase::recorded || is_unsettled) return false;
    } else if (rule.kind == RuleKind::total) {
      const std::string name = index_table(request_.table, request_.name);
      if (stored == nullptr && (size_of(name) > 0 || table_.index(rule.name) != nullptr))
        return fail(Errc::command_failed, fmt::format("a table is named {}; give the total another name", name));
      if (auto claimed = claim(name); !claimed) return fail(claimed.error());
      // A total that is checked again is also summed up from the start.
      table_for_step(txn_, name).clear();
      rule.phase = StoredRule::Phase::building;
    }
    table_.set_rule(std::move(rule));
    return start(size_of(request_.table));
  }
  /// Fails if a table other than `except` has a reference to this one.
  Result<void> check_referrers(std::string_view except) const {
    if (running_schema() == nullptr) return {};
    for (const auto& [table, rule] : running_schema()->referrers(request_.table)) {
      if (table == except) continue;
      return fail(Errc::command_failed,
                  fmt::format("the reference {}.{} needs the keys of {}. Declare it as model::dropped()", table,
                              rule->name, request_.table));
    }
    return {};
  }
  Result<bool> drop_table() {
    if (auto owned = check_owner(request_.table); !owned) return fail(owned.error());
    if (auto unused = check_referrers(request_.table); !unused) return fail(unused.error());
    while (table_.rule_list) drop_rule(txn_, request_.table, table_, table_.rules().back().name);
    table_.phase = StoredTable::Phase::removing;
    notes_.comparisons.erase(request_.table);
    std::uint64_t rows = size_of(request_.table);
    for (StoredIndex& index : table_.indexes) {
      index.phase = StoredIndex::Phase::removing;
      rows += size_of(index_table(request_.table, index.name));
    }
    return start(rows);
  }

  WriteTxn& txn_;
  const StepRequest& request_;
  const StepDetails* const details_;
  StoredTable& table_;
  SchemaNotes& notes_;
};

}  // namespace

Result<bool> set_up_step(WriteTxn& txn, const StepRequest& request, const StepDetails* details, StoredTable& table) {
  SchemaNotes notes = stored_notes();
  const Result<bool> begun = StepSetup(txn, request, details, table, notes).run();
  if (!begun.value_or(false)) return begun;
  FLOTILLA_ASSERT(!table.step || (table.step->kind == request.kind && table.step->name == request.name));
  store_notes(notes);
  return begun;
}

}  // namespace flotilla::state
