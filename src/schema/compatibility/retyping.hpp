// Lets a program give an empty table any new types, without a layout (FORMAT.md#new-types-of-an-empty-table).
//
// The table must stay empty from the start of that program until a step has recorded the types. So the member notes a
// lossy layout with a reserved name. While a voter has that note, no command can use the table on any member.
// The step adds the name to StoredTable::layouts, which ends that time.
#pragma once

#include <string>
#include <string_view>

#include "flotilla/detail/declaration.hpp"
#include "schema/compatibility/type_check.hpp"
#include "state/txn/write_txn_state.hpp"
#include "state/values/programs.hpp"
#include "state/values/stored_schema.hpp"

namespace flotilla::state {

/// What the step stores. The fields are in the log, in this order.
struct Retyping {
  std::string layout;  ///< see retyping_layout()
  StoredTable table;
  TableMeaning meaning;
};

/// Whether the declaration knows the stored layout, but cannot read the keys or rows.
bool has_other_types(const detail::TableDeclaration& table, const StoredTable& stored);
/// Whether the table has other types or meanings, and would get them by that step if it is empty.
bool needs_retyping(const detail::TableDeclaration& table, const StoredSchema& schema);
/// Returns those tables that need it, and are empty.
TableNames retyped_tables(const ReadTxn& txn, const detail::Declarations& program);

/// Returns the reserved name that stands for the next such step of a table.
std::string retyping_layout(const StoredTable& stored);
/// Returns these names for all retyped_tables().
TableParts retyping_layouts(const ReadTxn& txn, const detail::Declarations& program);
Retyping retyping_of(const detail::TableDeclaration& table, const StoredTable& stored);

// These two run in a command that opens the table. They throw model::NotReady, or refuse the entry if other members can apply it.

/// Throws if this member or a voter has noted new types for the table.
void require_no_retyping(detail::WriteTxnState& command, std::string_view table, const StoredTable& stored);
/// Throws if the program has other types for the table. A member that got its data from a snapshot has no note about them.
void require_stored_types(detail::WriteTxnState& command, std::string_view table, const StoredTable& stored);

}  // namespace flotilla::state
