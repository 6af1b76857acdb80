// Reads the stored schema of a transaction, and changes that of the running command.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "flotilla/detail/declaration.hpp"
#include "flotilla/txn.hpp"
#include "state/values/entry_rules.hpp"
#include "state/values/stored_schema.hpp"

namespace flotilla::state {

/// Returns nullptr if the database has no stored schema. In a read transaction, the position of a running step may be
/// out of date.
const StoredSchema* stored_schema_of(const ReadTxn& txn);
/// See StoredSchema::revision().
std::uint64_t schema_revision(const ReadTxn& txn);

// ---- only in a command

const detail::Declarations& running_program();
const EntryRules& running_rules();
/// Returns nullptr if the database has no stored schema.
const StoredSchema* running_schema();
// These two return a copy to change, which is empty if nothing is stored.
StoredTable stored_table(std::string_view name);
SchemaNotes stored_notes();

/// Opens a table of either kind for writing, even if the stored schema allows only its declaration to write to it.
WriteTable table_for_step(WriteTxn& txn, std::string_view name);
/// Stores the schema row of a table. Throws after a local fault.
void store_table(const std::string& name, StoredTable table);
/// Stores the notes, if they have changed. Throws after a local fault.
void store_notes(const SchemaNotes& notes);
/// Passes a copy of the findings to `change`, and stores it if it differs. Does nothing without EntryRules::has_findings.
void change_findings(const std::function<void(LoggedFindings&)>& change);

}  // namespace flotilla::state
