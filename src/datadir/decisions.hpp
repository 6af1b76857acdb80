// Finds the decisions in a log. A decision follows the entries that it fails, so whoever runs those must look ahead.
#pragma once

#include <vector>

#include "flotilla/error.hpp"
#include "log/log.hpp"
#include "raft/configuration.hpp"
#include "state/apply/safeguards.hpp"
#include "state/values/applied.hpp"
#include "state/values/decision.hpp"

namespace flotilla::datadir {

/// What the log has after a database.
struct LogAhead {
  std::vector<state::Decision> decisions;
  raft::Configuration members;  ///< the newest, committed or not
};
Result<LogAhead> look_ahead(log::Log& log, const state::Applied& applied);

/// The last entry that the member is known to have published; 0 if its log does not say.
DigestAt newest_mark(const log::Log& log);

/// Makes the entries fail that these decisions have failed, as far as those are known to be committed.
void follow_decisions(const std::vector<state::Decision>& decisions, const log::Log& log, Index committed,
                      state::Safeguards& safeguards);

}  // namespace flotilla::datadir
