#include "schema/migration/rule_steps.hpp"

#include <set>

#include "base/assert.hpp"
#include "commands/declarations.hpp"
#include "schema/declared/declared.hpp"
#include "schema/declared/rule_keys.hpp"
#include "schema/declared/schema_access.hpp"

namespace flotilla::state {

std::optional<std::string> apply_rules(WriteTxn& txn, const std::string& name, const StoredTable& table,
                                       std::string_view key, std::string_view row) {
  const RunningStep& step = table.step.value();
  for (const StoredRule& rule : table.rules()) {
    const bool is_total = rule.kind == RuleKind::total;
    if (step.kind == StepKind::layout ? is_total || rule.is_unproven() : rule.name != step.name) continue;
    const std::vector<Bytes> rule_keys =
        rule_keys_of(*find_rule(*find_table(running_program(), name), rule.name), key, row);
    const auto has_target = [&](std::string_view rule_key) { return txn.table(rule.target).contains(rule_key); };
    if (const auto error = TableRule{name, table, rule}.first_violation(key, rule_keys, has_target))
      return error->what();
    if (is_total) change_total(table_for_step(txn, index_table(name, rule.name)), rule, key, {}, rule_keys);
  }
  return std::nullopt;
}

void end_rule_step(WriteTxn& txn, const std::string& name, StoredTable& table) {
  RunningStep& step = table.step.value();
  FLOTILLA_ASSERT(applies_rule(step.kind));
  StoredRule rule = *table.rule(step.name);
  if (rule.phase == StoredRule::Phase::building)
    rule.phase = table.failure ? StoredRule::Phase::spoiled : StoredRule::Phase::ready;
  table.set_rule(rule);
  if (table.failure) {
    if (step.kind == StepKind::rule && !(rule.is_unproven() && running_rules().keeps_failed_rules))
      drop_rule(txn, name, table, rule.name);
    return table.step.reset();
  }
  step.phase = RunningStep::Phase::complete;
  change_findings([&](LoggedFindings& all) { all.rules.erase({name, rule.name}); });
  // A new doubt takes the place of the old one, which the readers of earlier transactions keep.
  StoredTable without = table;
  without.remove_rule(rule.name);
  if (step.kind == StepKind::recheck) store_table(name, std::move(without));
}

void drop_rule(WriteTxn& txn, const std::string& name, StoredTable& table, const std::string& rule) {
  if (table.rule(rule)->kind == RuleKind::total) {
    table_for_step(txn, index_table(name, rule)).clear();
    store_table(index_table(name, rule), {.phase = StoredTable::Phase::dropped});
  }
  change_findings([&](LoggedFindings& all) { all.rules.erase({name, rule}), all.offenders.erase(name); });
  table.remove_rule(rule);
}

Successors successors_of(const detail::Declarations& program, const std::string& table, const StoredRule& rule) {
  const detail::TableDeclaration *const declared = find_table(program, table), *const target =
                                                                                   find_table(program, rule.target);
  const detail::RuleDeclaration* const own = declared == nullptr ? nullptr : find_rule(*declared, rule.name);
  Successors successors;
  if (own == nullptr || !own->is_dropped || declared->is_dropped || target == nullptr) return successors;
  for (const detail::RuleDeclaration& other : declared->rules) {
    if (other.is_dropped || other.target != (target->moves_to.empty() ? target->name : target->moves_to)) continue;
    StoredRule& successor = successors.emplace_back(table, stored_form(other)).second;
    successor.phase = StoredRule::Phase::spoiled;
    // Its own rows may still have their old keys, in which it cannot search.
    if (converts_keys(program, table)) successor.place = detail::ReferencePlace::anywhere;
  }
  return successors;
}

void add_successors(const Successors& successors, const std::string& name, StoredTable& table) {
  for (const auto& [referrer, rule] : successors) {
    StoredTable other = stored_table(referrer);
    StoredTable& changed = referrer == name ? table : other;
    if (changed.phase != StoredTable::Phase::recorded || changed.rule(rule.name) != nullptr) continue;
    changed.set_rule(rule);
    if (referrer != name) store_table(referrer, std::move(other));
  }
}

void drop_references(WriteTxn& txn, const std::string& target, const std::string& name, StoredTable& table) {
  TableParts references;
  for (const auto& [referrer, rule] : running_schema()->referrers(target)) references.emplace(referrer, rule->name);
  for (const StoredRule& rule : table.rules()) {
    if (rule.target == target) references.emplace(name, rule.name);
  }
  for (const auto& [referrer, rule] : references) {
    StoredTable other = stored_table(referrer);
    drop_rule(txn, referrer, referrer == name ? table : other, rule);
    if (referrer != name) store_table(referrer, std::move(other));
  }
}

void hand_over_rules(const std::string& name, const StoredTable& table, const std::string& copy) {
  std::set<std::string> changed;
  for (const StoredSchema::Referrer& referrer : running_schema()->referrers(name)) changed.insert(referrer.table);
  changed.erase(name);
  if (table.rule_list) changed.insert(copy);
  for (const std::string& other : changed) {
    StoredTable stored = stored_table(other);
    if (other == copy) stored.rule_list = table.rule_list;
    for (StoredRule& rule : stored.rule_list.value()) {
      if (rule.target == name) rule.target = copy;
      // The new keys of the copy no longer begin with those to which a dropped reference leads.
      const bool has_other_keys = other == copy && converts_keys(running_program(), name);
      if (has_other_keys && find_rule(*find_table(running_program(), copy), rule.name)->place != rule.place)
        rule.place = detail::ReferencePlace::anywhere;
    }
    store_table(other, std::move(stored));
  }
}

}  // namespace flotilla::state
