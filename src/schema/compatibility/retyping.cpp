#include "schema/compatibility/retyping.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

#include <fmt/format.h>

#include "schema/compatibility/semantic_check.hpp"
#include "schema/declared/declared.hpp"
#include "schema/declared/rule_keys.hpp"
#include "schema/declared/schema_access.hpp"
#include "state/values/row_errors.hpp"

namespace flotilla::state {
namespace {

bool is_retyping_layout(std::string_view layout) {
  return layout.starts_with(retyping_prefix);
}

[[noreturn]] void wait_for_retyping(detail::WriteTxnState& command, std::string_view table) {
  const Error early = not_ready_error(table, {},
                                      fmt::format("a voter has new types for the empty table {}. Start all voters "
                                                  "with the same program, and call DB::migrate()",
                                                  table))
                          .error();
  command.came_too_early();
  command.set_misuse(early);  // the command was not meant to go on without the table
  throw model::Rejected(early.errc(), early.message());
}

[[noreturn]] void refuse_old_types(detail::WriteTxnState& command, std::string_view table) {
  command.refuse_entry(fmt::format("uses the table {} with other types than this program has", table));
}

}  // namespace

bool has_other_types(const detail::TableDeclaration& table, const StoredTable& stored) {
  const detail::FormatDeclaration* const format = find_format(table, stored.format.layout);
  return stored.phase == StoredTable::Phase::recorded && format != nullptr &&
         incompatibility_of_types(table.name, stored, table.key_type, format->row_type).has_value();
}

bool needs_retyping(const detail::TableDeclaration& table, const StoredSchema& schema) {
  const KnownTable* const known = schema.find(table.name);
  if (known == nullptr || known->stored.step || table.is_dropped || !table.moves_to.empty()) return false;
  if (table.was && !has_moved(&schema, table.was->name, table.name)) return false;
  if (find_format(table, known->stored.format.layout) == nullptr) return false;
  return has_other_types(table, known->stored) || change_of(table, known->stored, schema.notes()).conflict.has_value();
}

TableNames retyped_tables(const ReadTxn& txn, const detail::Declarations& program) {
  TableNames names;
  const StoredSchema* const schema = stored_schema_of(txn);
  for (const auto& [name, table] : program.tables) {
    if (schema != nullptr && needs_retyping(*table, *schema) && txn.table(name).empty()) names.insert(name);
  }
  return names;
}

std::string retyping_layout(const StoredTable& stored) {
  return fmt::format("{}{}", retyping_prefix, std::ranges::count_if(stored.layouts, is_retyping_layout) + 1);
}

TableParts retyping_layouts(const ReadTxn& txn, const detail::Declarations& program) {
  TableParts layouts;
  for (const std::string& name : retyped_tables(txn, program))
    layouts.emplace(name, retyping_layout(stored_schema_of(txn)->find(name)->stored));
  return layouts;
}

Retyping retyping_of(const detail::TableDeclaration& table, const StoredTable& stored) {
  const detail::FormatDeclaration& newest = table.formats.back();
  StoredTable next{
      .phase = StoredTable::Phase::recorded, .key_type = table.key_type, .format = {newest.layout, newest.row_type}};
  next.layouts = stored.layouts;
  next.layouts.push_back(retyping_layout(stored));
  for (const detail::FormatDeclaration& format : table.formats) {
    if (!format.layout.empty() && !next.offers(format.layout)) next.layouts.push_back(format.layout);
  }
  // What both programs declare stays in force. Later steps add the rest.
  for (const detail::IndexDeclaration& index : table.indexes) {
    if (index.is_dropped || stored.index(index.name) == nullptr) continue;
    next.indexes.push_back(
        {index.name, index.key_type, index.is_unique, index.has_one_per_row, StoredIndex::Phase::ready});
    if (index.is_log_structured) next.indexes.back().is_log_structured = true;
  }
  for (const detail::RuleDeclaration& rule : table.rules) {
    const StoredRule* const old = stored.rule(rule.name);
    if (rule.is_dropped || old == nullptr || old->kind != rule.kind || old->target != rule.target) continue;
    if (rule.has_index && next.index(rule.name) == nullptr) continue;
    StoredRule kept = stored_form(rule);
    kept.phase = StoredRule::Phase::ready;
    next.set_rule(std::move(kept));
  }
  TableMeaning meaning{table.key_meaning == table.key_type ? "" : table.key_meaning};
  if (newest.row_meaning != newest.row_type) meaning.rows[newest.layout] = newest.row_meaning;
  return {retyping_layout(stored), std::move(next), std::move(meaning)};
}

void require_no_retyping(detail::WriteTxnState& command, std::string_view table, const StoredTable& stored) {
  const Programs& voters = *command.program().voters;
  const auto awaits = [&](const ProgramNotes& notes) {
    return std::ranges::any_of(notes.losing, [&](const auto& layout) {
      return layout.first == table && is_retyping_layout(layout.second) && !stored.offers(layout.second);
    });
  };
  if (command.rules().awaits_retyping && std::ranges::any_of(voters.known(), awaits)) wait_for_retyping(command, table);
  if (awaits(voters.own())) refuse_old_types(command, table);
}

void require_stored_types(detail::WriteTxnState& command, std::string_view table, const StoredTable& stored) {
  const detail::TableDeclaration* const own = find_table(running_program(), table);
  if (own == nullptr || !has_other_types(*own, stored)) return;
  if (command.program().voters->are_mixed()) refuse_old_types(command, table);
  wait_for_retyping(command, table);
}

}  // namespace flotilla::state
