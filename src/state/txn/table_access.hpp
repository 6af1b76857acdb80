// What the library's own code needs from a public Table.
#pragma once

#include <string_view>

#include "flotilla/txn.hpp"
#include "state/txn/txn_state.hpp"
#include "state/txn/write_txn_state.hpp"

namespace flotilla::detail {

/// Each function throws if the transaction of the table has ended.
struct TableAccess {
  static TxnState& state_of(const Table& table) { return table.txn(); }
  /// Returns nullptr unless the table belongs to a command.
  static WriteTxnState* command_of(const Table& table) {
    return table.in_command_ ? static_cast<WriteTxnState*>(&table.txn()) : nullptr;
  }
  static Table open(ReadTxnState& state, std::string_view name);
  /// Returns another plain table of the same transaction.
  static Table beside(const Table& table, std::string_view name) {
    WriteTxnState* const command = command_of(table);
    if (command == nullptr) return open(static_cast<ReadTxnState&>(table.txn()), name);
    return {command, true, table.use_, command->open_table(name, TableKind::plain), TableKind::plain};
  }
  /// Returns the same table of a command, with a handle that may write even if the stored schema or the library guards
  /// the table.
  static WriteTable unguarded(const Table& table) {
    return {&table.txn(), true, table.use_, WriteTxnState::unguarded(table.handle_), table.kind_};
  }
  /// Opens a plain table of the running command with such a handle.
  static WriteTable unguarded(WriteTxnState& command, std::string_view name) {
    const unsigned handle = WriteTxnState::unguarded(command.open_table(name, TableKind::plain));
    return {&command, true, running_command.number, handle, TableKind::plain};
  }
  /// These return a table of sorted runs so that reads yield its entries, or its stored chunks. Both are only for
  /// reading.
  static Table as_runs(Table table) { return table.handle_ |= TxnState::runs_bit, table; }
  static Table as_stored(Table table) { return table.handle_ &= ~TxnState::runs_bit, table; }
  static Result<void> create(const Table& table) { return command_of(table)->create(unguarded(table).handle_); }
};

}  // namespace flotilla::detail
