// Decides when a start checks its program against the rows: at once, or while the member already takes part in Raft.
#pragma once

#include <cstdint>

#include "datadir/data_dir.hpp"
#include "flotilla/error.hpp"
#include "flotilla/options.hpp"

namespace flotilla::datadir {

/// Fails unless the program fits the data. If the member has other voters, and must read at least `deferred_rows_min` rows
/// for that, this checks only the types, and leaves the rows to state::Program::verify_rows().
/// Requires: no command has run, and the identity does not have this run yet.
[[nodiscard]] Result<void> check_program(const Opened& started, const Options& options,
                                         std::uint64_t deferred_rows_min);
/// Checks the rows now if check_program() has left them out, because the start is about to run commands.
[[nodiscard]] Result<void> finish_program_check(const Opened& started);
/// Checks the types again, after the start has run commands.
[[nodiscard]] Result<void> check_replayed(const Opened& started);

}  // namespace flotilla::datadir
