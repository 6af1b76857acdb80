#include "schema/tables/references.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "schema/declared/declared.hpp"
#include "schema/declared/rule_keys.hpp"
#include "schema/declared/schema_access.hpp"
#include "state/txn/table_access.hpp"
#include "state/values/row_errors.hpp"

namespace flotilla::state {

DeferredReferences& DeferredReferences::of_command() {
  std::shared_ptr<DeferredCheck>& references = detail::running_command.state->deferred_check();
  if (!references) references = std::make_shared<DeferredReferences>();
  return static_cast<DeferredReferences&>(*references);
}

void DeferredReferences::add(std::string_view table, const StoredRule& rule, std::string_view target,
                             std::string_view row) {
  by_rule[{std::string(table), rule.name}].emplace(target, row);
}

detail::OpenTable open_registered(const Table& beside, std::string_view name) {
  return {detail::TableAccess::beside(beside, name), {name, 0, nullptr, nullptr}};
}

Referrers::Referrers(const Table& beside, std::string_view table, const StoredRule& rule)
    : table_(open_registered(beside, table)),
      rule_(rule),
      declared_(*find_rule(*find_table(running_program(), table), rule.name)) {}

std::vector<Bytes> Referrers::seek(std::string_view target, std::size_t count_max) const {
  std::vector<Bytes> keys;
  if (rule_.place == detail::ReferencePlace::whole_key) {
    if (table_.rows().contains(target)) keys.emplace_back(target);
    return keys;
  }
  const bool is_in_key = rule_.place == detail::ReferencePlace::key_start;
  const Table sorted = is_in_key ? table_.rows() : table_.index(rule_.name);
  for (const KeyValue pair : sorted.prefix(declared_.prefix_of(target))) {
    keys.emplace_back(is_in_key ? pair.first : detail::OpenTable::key_of_entry(pair, false));
    if (keys.size() == count_max) break;
  }
  return keys;
}

std::optional<std::pair<Bytes, Bytes>> Referrers::find_any(const DeferredReferences::Targets& targets) const {
  for (const auto& [target, key] : targets) {
    if (can_seek()) {
      if (const auto keys = seek(target, 1); !keys.empty()) return std::pair(target, keys[0]);
    } else if (const auto row = table_.rows().get(key)) {
      if (std::ranges::count(rule_keys_of(declared_, key, *row), target) > 0) return std::pair(target, key);
    }
  }
  if (can_seek()) return std::nullopt;
  for (const auto [key, row] : table_.rows().all()) {
    for (const Bytes& rule_key : rule_keys_of(declared_, key, row)) {
      if (targets.contains(rule_key)) return std::pair(rule_key, Bytes(key));
    }
  }
  return std::nullopt;
}

void DeferredReferences::check(WriteTxn& txn) {
  if (interruption) std::rethrow_exception(interruption);
  for (auto& [names, targets] : by_rule) {
    const StoredTable& table = running_schema()->find(names.first)->stored;
    const StoredRule& rule = *table.rule(names.second);
    const Table target = txn.table(rule.target);
    std::erase_if(targets, [&](const auto& wanted) { return target.contains(wanted.first); });
    const auto found = targets.empty() ? std::nullopt : Referrers(target, names.first, rule).find_any(targets);
    if (!found) continue;
    // If the target of a cascade was removed and a row is left, the step of the reference was not complete.
    const bool was_removed = targets.at(found->first).empty();
    if (!was_removed || !rule.cascades) throw TableRule{names.first, table, rule}.error(found->second, found->first);
    detail::running_command.state->came_too_early();
    throw not_ready_error(names.first, rule.name,
                          fmt::format("the reference {}.{} is still being added, so it cannot remove the row {} yet. "
                                      "Call again when DB::migrate() has ended",
                                      names.first, rule.name, key_text(table.key_type, found->second)));
  }
}

}  // namespace flotilla::state
