// Interprets what members of earlier releases have recorded at their starts.
//
// Such a record stays in force until its member starts again, which it can only do with the present release.
#pragma once

#include <string>
#include <vector>

#include "raft/entry.hpp"
#include "state/rows/sessions.hpp"
#include "state/values/payload.hpp"

namespace flotilla::state::earlier {

/// Whether all these records are of earlier releases. Those applied entries without waiting for a confirmation.
bool may_be_unconfirmed(const Nodes& nodes);
/// Whether such a release has logged this entry.
bool is_applied_unconfirmed(const raft::Entry& entry);

/// Returns the sorted labels of the commands that a member will have when it is back. If an earlier release has recorded them,
/// it will also have the built-in ones that came later, as far as the program with the commands `own` uses them. Otherwise, a
/// token could not be revoked until the last voter had returned.
std::vector<std::string> commands_after_upgrade(std::vector<std::string> recorded, const Shapes& shapes,
                                                const std::vector<std::string>& own);

}  // namespace flotilla::state::earlier
