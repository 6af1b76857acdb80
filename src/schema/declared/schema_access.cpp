#include "schema/declared/schema_access.hpp"

#include <stdexcept>
#include <utility>

#include "flotilla/encoding.hpp"
#include "state/txn/table_access.hpp"

namespace flotilla::state {

const StoredSchema* stored_schema_of(const ReadTxn& txn) {
  return detail::ReadTxnState::of(txn).catalog().schema.get();
}

std::uint64_t schema_revision(const ReadTxn& txn) {
  return stored_schema_of(txn) == nullptr ? 0 : stored_schema_of(txn)->revision();
}

const detail::Declarations& running_program() {
  return detail::Declarations::of(*detail::running_command.state->program().commands);
}

const EntryRules& running_rules() {
  return detail::running_command.state->rules();
}

const StoredSchema* running_schema() {
  return detail::running_command.state->catalog().schema.get();
}

StoredTable stored_table(std::string_view name) {
  const KnownTable* const known = running_schema() == nullptr ? nullptr : running_schema()->find(name);
  return known == nullptr ? StoredTable() : known->stored;
}

SchemaNotes stored_notes() {
  return running_schema() == nullptr ? SchemaNotes() : running_schema()->notes();
}

void store_notes(const SchemaNotes& notes) {
  if (notes != stored_notes()) store_table(std::string(notes.row_name), notes.as_row());
}

void change_findings(const std::function<void(LoggedFindings&)>& change) {
  if (!running_rules().has_findings || running_schema() == nullptr) return;
  LoggedFindings findings = running_schema()->findings();
  change(findings);
  if (findings == running_schema()->findings()) return;
  store_table(std::string(LoggedFindings::row_name),
              {.phase = StoredTable::Phase::dropped, .key_type = encode_value(findings)});
}

WriteTable table_for_step(WriteTxn& txn, std::string_view name) {
  const Catalog& catalog = detail::running_command.state->catalog();
  const auto at = catalog.find(name);
  const bool has_duplicates = at != catalog.end() && at->second.kind == TableKind::sorted_duplicates;
  return detail::TableAccess::unguarded(has_duplicates ? txn.duplicates_table(name) : txn.table(name));
}

void store_table(const std::string& name, StoredTable table) {
  const auto stored = detail::running_command.state->store_schema(name, std::move(table));
  if (!stored) throw std::runtime_error(stored.error().message());
}

}  // namespace flotilla::state
