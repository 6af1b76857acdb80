#include "schema/tables/unenforced.hpp"

#include <algorithm>
#include <vector>

#include <fmt/format.h>

#include "schema/declared/declared.hpp"
#include "schema/declared/schema_access.hpp"
#include "state/txn/table_access.hpp"
#include "state/values/row_errors.hpp"

namespace flotilla::state {
namespace {

/// Returns nullptr unless the stored schema has the table that declares the constraint.
const StoredTable* table_with(const Constraint& constraint, const StoredSchema* schema) {
  if (schema == nullptr) return nullptr;
  const bool is_origin = !constraint.origin.empty() && !has_moved(schema, constraint.origin, constraint.table);
  const KnownTable* const known = schema->find(is_origin ? constraint.origin : constraint.table);
  return known == nullptr ? nullptr : &known->stored;
}

/// A rule judges all writes once its step has begun, but a unique index only when it has visited all rows.
bool is_enforced_in(const StoredTable& table, const Constraint& constraint) {
  if (!constraint.is_index)
    return table.rule(constraint.name) != nullptr ||
           (constraint.predecessor && table.rule(*constraint.predecessor) != nullptr);
  const StoredIndex* const index = table.index(constraint.name);
  return table.offers(constraint.name) || (index != nullptr && index->phase == StoredIndex::Phase::unproven);
}

/// Whether a row fails the check, or has a key in the index or the reference that it did not have before. All other
/// writes go on while the step is under way.
bool could_break(const Constraint& constraint, const detail::OpenTable& table, KeyValue written) {
  const detail::TableDeclaration* const declared = find_table(running_program(), table.name());
  const auto* const index =
      declared != nullptr && constraint.is_index ? find_index(*declared, constraint.name) : nullptr;
  const auto* const rule =
      declared != nullptr && !constraint.is_index ? find_rule(*declared, constraint.name) : nullptr;
  if (rule == nullptr && (index == nullptr || !index->add_keys)) {
    detail::running_command.state->refuse_entry(
        fmt::format("writes to the table {} under a constraint that this program lacks", table.name()));
  }
  const auto& add_keys = rule != nullptr ? rule->add_rule_keys : index->add_keys;
  std::vector<Bytes> before, after;
  add_keys(written.first, written.second, after);
  const bool is_check = rule != nullptr && rule->kind == RuleKind::check;
  try {
    if (const auto old = is_check ? std::nullopt : table.rows().get(written.first))
      add_keys(written.first, *old, before);
  } catch (...) {  // a row that cannot be read has no keys
    detail::text_of_exception();
  }
  std::ranges::sort(before);
  return !std::ranges::all_of(after, [&](const Bytes& key) { return std::ranges::binary_search(before, key); });
}

}  // namespace

void check_enforced(const detail::OpenTable& table, std::string_view key, std::optional<std::string_view> row) {
  detail::WriteTxnState& command = *detail::TableAccess::command_of(table.rows());
  for (const DeclaredConstraints::Declared& declared : command.program().voters->constraints().of(table.name())) {
    const Constraint& constraint = declared.constraint;
    if (constraint.by_removal == row.has_value() || declared.lacking > 0) continue;
    const StoredTable* const stored = table_with(constraint, command.catalog().schema.get());
    if (stored != nullptr && is_enforced_in(*stored, constraint)) continue;
    const bool has_failed = stored != nullptr && stored->failure;
    const bool is_held = command.rules().holds_unenforced_writes ? !row || could_break(constraint, table, {key, *row})
                                                                 : declared.not_holding == 0 && !has_failed;
    if (!is_held) continue;
    command.came_too_early();
    throw not_ready_error(
        constraint.table, constraint.name,
        fmt::format("the {} {}.{} is not enforced yet, so this write to {} must wait until the migration has come that "
                    "far. `flotilla status` shows its steps{}",
                    constraint.is_index ? "unique index" : "rule", constraint.table, constraint.name, table.name(),
                    has_failed ? ". One has failed. Remove the rows that it names, or correct them with a program that "
                                 "lacks this constraint"
                               : ""));
  }
}

}  // namespace flotilla::state
