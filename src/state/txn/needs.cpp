#include "state/txn/needs.hpp"

#include <algorithm>

#include "commands/declarations.hpp"
#include "state/values/stored_schema.hpp"

namespace flotilla::state {

std::optional<std::string> first_unmet(const std::vector<model::Needs>& needs, const Catalog& catalog) {
  for (const model::Needs& one : needs) {
    const bool has_final_name = one.was.empty() || has_moved(catalog.schema.get(), one.was, one.table);
    const std::string& table = has_final_name ? one.table : one.was;
    const KnownTable* const known = catalog.schema ? catalog.schema->find(table) : nullptr;
    const StoredTable* const stored = known == nullptr ? nullptr : &known->stored;
    for (const std::string& step : one.steps) {
      if (std::ranges::count(one.rules, step) > 0) {
        const StoredRule* const rule = stored == nullptr ? nullptr : stored->rule(step);
        // A total that is built again still counts, or the cluster would go back to an older version of the command.
        const bool is_being_added = rule != nullptr && rule->phase == StoredRule::Phase::building && stored->step &&
                                    stored->step->kind == StepKind::rule;
        if (rule == nullptr || is_being_added || rule->is_unproven()) return index_table(table, step);
        continue;
      }
      if (step == one.was && !has_final_name) return one.table;
      if (step != one.was && (stored == nullptr || !stored->offers(step))) return index_table(table, step);
    }
  }
  return std::nullopt;
}

}  // namespace flotilla::state
