// Keeps all members writing the same rows during a rolling upgrade, while their programs declare a table differently.
// All of this runs in a command.
//
// A program converts each row that it reads to its newest layout, and converts it back for a write, even before the
// step of that layout has begun. So if the layout loses data or widens a number, two programs can give one entry
// different effects.
#pragma once

#include <string_view>

#include "state/txn/write_txn_state.hpp"
#include "state/values/stored_schema.hpp"

namespace flotilla::state {

/// Throws unless this program writes the same to the table as the voters do. If the voters differ among themselves, a
/// strict call fails on all members. If only this member differs, it refuses the entry.
void require_same_writes(detail::WriteTxnState& command, std::string_view table, const StoredTable* stored);

/// Returns a layout that widens a number in the rows of the table, if only some voters have it. The program of the others would cut
/// the number off before the library sees it, and they may be the majority. So no command may store a row until the voters agree.
const std::string* disputed_width(const detail::WriteTxnState& command, std::string_view table,
                                  const StoredTable* stored);

/// Checks whether a number in `row`, which has the program's newest type, is truncated in the type in which it will be
/// stored. If so, it throws model::NotReady in a strict call, provided that all voters widen that number and so throw
/// too. Otherwise this member only follows what the voters' programs do. It then reports the truncated number to the log and to
/// its own caller, and returns true.
bool check_truncation(detail::WriteTxnState& command, std::string_view table, const StoredTable* stored,
                      std::string_view key, std::string_view row);

/// Throws model::NotReady if `written` differs from `kept`, the row that would be read back, in a field that the stored
/// layout has too. It does so only if all voters have the layouts of this program, and so throw too.
void refuse_lost_value(detail::WriteTxnState& command, std::string_view table, const StoredTable* stored,
                       KeyValue written, std::string_view kept);

}  // namespace flotilla::state
