// Fills a database, and runs the workload on it.
#pragma once

#include <vector>

#include <flotilla/db.hpp>
#include "program.hpp"
#include "workload.hpp"

namespace tpcc {

/// The calls that fill a database, after choose_scale.
std::vector<flotilla::CallOf<void>> loading_calls(const Scale& scale);
/// Loads what is missing. Returns the scale of the database, which is `wanted` only if it was new.
flotilla::Result<Scale> load(flotilla::DB& db, const Scale& wanted);

/// Whether a call may end with this error while a member fails or restarts.
bool is_outage(const flotilla::Error& error);

/// Keeps `in_flight` transactions going, without think times. The calling thread runs those that only read, on this
/// member's data. Ends at the first error that is neither a BadItem nor an outage.
flotilla::Result<Tally> run_terminals(flotilla::DB& db, const Program& program, const Scale& scale, Random& random,
                                      int in_flight, const GoesOn& goes_on);

}  // namespace tpcc
