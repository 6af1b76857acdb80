// The functions of OpenTable that tell the state of a rule, and read totals.
#include <fmt/format.h>

#include "flotilla/detail/open_table.hpp"
#include "schema/declared/rule_keys.hpp"
#include "state/txn/table_access.hpp"
#include "state/values/row_errors.hpp"

namespace flotilla::detail {

bool OpenTable::has_rule(std::string_view name) const {
  const state::StoredRule* const rule = is_recorded() ? known().stored.rule(name) : nullptr;
  if (rule == nullptr || rule->phase != state::StoredRule::Phase::ready || is_found_wrong(true, name)) return false;
  // Other members may have no doubt yet, so a command must not depend on it.
  const WriteTxnState* const command = TableAccess::command_of(rows_);
  if (command == nullptr) return !known_->doubt_about(*rule);
  const state::TableParts& spoiled = command->findings().spoiled;
  return spoiled.empty() || !spoiled.contains({std::string(name_), rule->name});
}

Table OpenTable::groups(std::string_view total) const {
  const state::StoredRule* const rule = is_recorded() ? known().stored.rule(total) : nullptr;
  if (has_rule(total)) return TableAccess::beside(rows_, known_->rule_tables[rule - known_->stored.rules().data()]);
  if (WriteTxnState* const command = TableAccess::command_of(rows_)) command->came_too_early();
  const bool is_wrong = rule != nullptr && rule->phase != state::StoredRule::Phase::building;
  throw state::not_ready_error(name_, total,
                               fmt::format("the total {}.{} is not ready: {}", name_, total,
                                           is_wrong ? "it differs from its rows. DB::migrate() builds it again"
                                                    : "DB::migrate() has not built it, or has dropped it"));
}

void OpenTable::read_total(std::string_view total, std::string_view value, std::span<std::int64_t> numbers) const {
  state::GroupSums sums(numbers.size());
  if (!state::decode_sums(value, sums))
    throw std::runtime_error(fmt::format("a group of the total {}.{} cannot be read", name_, total));
  for (std::size_t at = 0; at < sums.size(); ++at) {
    numbers[at] = static_cast<std::int64_t>(sums[at]);
    if (numbers[at] == sums[at]) continue;
    throw model::Rejected(
        Errc::command_failed,
        fmt::format("a sum of the total {}.{} is {}, which does not fit into 64 bits", name_, total, sums[at]));
  }
}

// Checks and references apply to every write from the start of their step on, so that no new row can fail the step. A
// total, like an index, is updated only for the rows that its step has visited.
std::optional<std::size_t> OpenTable::enforced(std::string_view rule, std::string_view key) const {
  const state::StoredTable& stored = known().stored;
  const state::StoredRule* const found = stored.rule(rule);
  if (found == nullptr || (found->kind == RuleKind::total && !stored.covers(*found, key))) return std::nullopt;
  // Until its target has moved, the reference that this one replaces is in force.
  if (found->is_unproven() && TableAccess::state_of(rows_).catalog().schema->is_being_filled(found->target))
    return std::nullopt;
  return first_rule_position + static_cast<std::size_t>(found - stored.rules().data());
}

}  // namespace flotilla::detail
