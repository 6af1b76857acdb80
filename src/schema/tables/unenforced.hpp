// Deals with a write that a declared constraint would judge, if its migration step had already run.
#pragma once

#include <string_view>

#include "state/txn/write_txn_state.hpp"

namespace flotilla::state {

/// To be called before each write to a declared table. If all voters declare such a constraint and have Options::auto_migrate, it
/// throws model::NotReady. Otherwise it logs a warning, once for each constraint.
void check_enforced(detail::WriteTxnState& command, std::string_view table, bool is_removal);

}  // namespace flotilla::state
