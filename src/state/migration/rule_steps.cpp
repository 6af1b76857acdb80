#include "state/migration/rule_steps.hpp"

#include <set>

#include "base/assert.hpp"
#include "base/declarations.hpp"
#include "state/schema/declared.hpp"
#include "state/schema/rule_keys.hpp"
#include "state/schema/schema_access.hpp"

namespace flotilla::state {

std::optional<std::string> apply_rules(WriteTxn& txn, const std::string& name, const StoredTable& table,
                                       std::string_view key, std::string_view row) {
  const RunningStep& step = table.step.value();
  for (const StoredRule& rule : table.rules()) {
    const bool is_total = rule.kind == RuleKind::total;
    if (step.kind == StepKind::layout ? is_total : rule.name != step.name) continue;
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
    if (step.kind == StepKind::rule) drop_rule(txn, name, table, rule.name);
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
    }
    store_table(other, std::move(stored));
  }
}

}  // namespace flotilla::state
