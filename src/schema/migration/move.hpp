// Moves a table to the name and the keys of the declaration that has model::was(). All of this runs in a command.
//
// LMDB cannot rename a table, so the step copies the rows, with their index pairs and totals. The program keeps using
// the old table until the end. For example, `users` has the rows a, c and e, and is moved to `people`. After a batch
// has copied a and c, the position is e. A write to b then goes to both tables (TableCopy), and a write to f only to
// `users`. The last batch gives `people` the rules and the sequence of `users`, and clears `users`. If a row cannot be
// copied, the step clears `people` instead.
//
// Invariants:
// - The copy has exactly the rows before the position, under their new keys.
// - No other step begins on either table until the move has ended.
// - One entry switches from the old table to the new one, so no reader sees a part of either.
#pragma once

#include <string>

#include "flotilla/txn.hpp"
#include "state/values/stored_schema.hpp"

namespace flotilla::state {

/// Fails if a consumer follows the old table, and would miss the changes of the new one.
[[nodiscard]] Result<void> check_consumers(WriteTxn& txn, const std::string& from, const std::string& to);

/// Ends the move of `table`. It removes the copy if the step has failed, and otherwise the old table.
void end_move(WriteTxn& txn, const std::string& name, StoredTable& table);

}  // namespace flotilla::state
