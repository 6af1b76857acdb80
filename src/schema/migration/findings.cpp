#include "schema/migration/findings.hpp"

#include "schema/declared/declared.hpp"
#include "schema/declared/schema_access.hpp"

namespace flotilla::state {

LoggedFindings unlogged_differences(const detail::Declarations& program, const StoredSchema& schema) {
  LoggedFindings found;
  for (const auto& [name, known] : schema.tables()) {
    const detail::TableDeclaration* const table = find_table(program, name);
    // A running step may be about to end the difference.
    if (table == nullptr || table->is_dropped || known->stored.step) continue;
    const auto is_kept = [](const auto* declared) { return declared != nullptr && !declared->is_dropped; };
    for (const StoredIndex& index : known->stored.indexes) {
      if (!known->doubt_about(index) || index.phase != StoredIndex::Phase::ready) continue;
      if (is_kept(find_index(*table, index.name)) && !schema.findings().has_index(name, index.name))
        found.indexes.emplace(name, index.name);
    }
    for (const StoredRule& rule : known->stored.rules()) {
      if (!known->doubt_about(rule) || rule.phase != StoredRule::Phase::ready) continue;
      if (is_kept(find_rule(*table, rule.name)) && !schema.findings().has_rule(name, rule.name))
        found.rules.emplace(name, rule.name);
    }
  }
  return found;
}

void log_findings(const LoggedFindings& found) {
  change_findings([&](LoggedFindings& all) {
    for (const auto& part : found.indexes) {
      if (stored_table(part.first).offers(part.second)) all.indexes.insert(part);
    }
    for (const auto& part : found.rules) {
      const StoredTable table = stored_table(part.first);
      const StoredRule* const rule = table.rule(part.second);
      if (rule != nullptr && rule->phase == StoredRule::Phase::ready) all.rules.insert(part);
    }
    for (const auto& [entry, truncation] : found.truncations) add_truncation(all.truncations, entry, truncation);
  });
}

void forget_findings(const std::string& table) {
  change_findings([&](LoggedFindings& all) {
    for (TableParts* const parts : {&all.indexes, &all.rules})
      std::erase_if(*parts, [&](const auto& part) { return part.first == table; });
  });
}

std::vector<std::string> truncations_in(const StoredSchema& schema, std::string_view table, std::string_view layout) {
  std::vector<std::string> texts;
  for (const auto& [entry, truncation] : schema.findings().truncations) {
    if (truncation.table == table && truncation.layout == layout) texts.push_back(truncation.text);
  }
  return texts;
}

}  // namespace flotilla::state
