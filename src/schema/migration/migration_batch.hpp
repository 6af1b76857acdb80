// Does the work of a migration step, in batches of bounded size.
//
// Each batch is one log entry, so other commands run between two batches, but never during one. A step visits the rows
// in key order, and stores its position, RunningStep::next, with the writes of each batch. So it continues after a
// restart or on a new leader. What a batch writes depends only on its log entry and on the data.
//
// For example, an index is being built on the rows a, c, e and g, and the first batch has visited a and c. The position
// is now e. A command that writes b, before the position, must update the index, because the step will not come back. A
// command that writes f leaves the index alone, because a later batch finds that row as it is by then.
//
//   Step              A write before the position    A write at or after it      If a row fails the step
//   index             updates the index              leaves the index alone      the index is removed
//   unique index      updates the index              leaves the index alone      it still judges new writes
//   total             updates the total              leaves the total alone      a new total is removed
//   move              goes to both tables            goes to the old table       the copy is removed
//   layout            uses the new layout            uses the new layout         both layouts stay readable
//   check, reference  is checked                     is checked                  it still judges new writes
//   record            uses the declaration           uses the declaration        the table is unrecorded again
//
// A step begins in the phase `working`. After its last row it is `complete` for one more entry, and then ends. A step
// that only records types or drops something ends without that phase. A step that fails ends at once and leaves a
// FailedStep, except that a failed index build is first `undoing` until further batches have removed its pairs.
//
// A write that would give a row a new key in a unique index is held back until the last batch (tables/unenforced.hpp).
//
// Invariants:
// - A table has at most one step. Only a drop replaces a step that has not ended.
// - The rows before the position are done, and the commands that write them keep them so.
// - A batch never changes which step runs, and the phase never returns to `working`.
// - A step that has failed visits no further rows, and never becomes `complete`.
#pragma once

#include <cstdint>
#include <string>

#include "flotilla/detail/declaration.hpp"
#include "flotilla/txn.hpp"
#include "state/values/stored_schema.hpp"

namespace flotilla::state {

/// Does the next batch of the step of `table`, and updates `table`, which the caller then stores. That may end the
/// step. `rows` is the size of the batch, where a large row, or one with many keys in an index, counts as several. Runs
/// in a command.
void run_migration_batch(WriteTxn& txn, const detail::Declarations& program, const std::string& name,
                         StoredTable& table, std::uint64_t rows);

}  // namespace flotilla::state
