// Decides whether a program gives stored rows, sequences and timers the meaning that they had when they were written.
//
// A meaning is a type with notes, such as the names of its enumerators (FORMAT.md#meanings). For example, a program
// that swaps the enumerators in `enum Status { open, paid }` has the same types as before, so type_check.hpp accepts
// it. But it would read each open order as paid.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "flotilla/detail/declaration.hpp"
#include "flotilla/txn.hpp"
#include "state/values/programs.hpp"
#include "state/values/stored_schema.hpp"

namespace flotilla::state {

/// How a declaration differs from the stored schema, in ways that type_check.hpp accepts.
struct TableChange {
  bool is_any = false;                       ///< there is something new to record
  std::optional<std::string> conflict = {};  ///< why stored bytes would now mean something else
  bool is_about_name = false;                ///< the conflict is only a new name that no edit explains
  std::vector<std::string> renames = {};
};
TableChange change_of(const detail::TableDeclaration& table, const StoredTable& stored, const SchemaNotes& notes);

/// Throws if a reader would misread the rows. A start cannot rule that out, because it sees only the data that its member has, and
/// the entries that the member has missed may record other meanings.
void require_same_meanings(const Table& rows, std::string_view name, const KnownTable& known);

/// Returns a message if the program lacks a recorded sequence.
std::optional<std::string> missing_sequence(const detail::Declarations& program, const SchemaNotes& notes);

/// These two return why the program must not start. `warnings` gets what its author should know. `writer` is a
/// program that has run on this data. They scan the rows or the timers only if a type has changed in a way that makes
/// it necessary.
std::optional<std::string> misread_rows(const ReadTxn& txn, const detail::Declarations& program,
                                        const ProgramNotes& writer, std::vector<std::string>& warnings);
std::optional<std::string> misread_timers(const ReadTxn& txn, const Commands& commands, const ProgramNotes& writer,
                                          const ProgramNotes& own);

}  // namespace flotilla::state
