// What keeps a member from running a command that crashes, never returns, or finds no majority.
#pragma once

#include <memory>

#include "state/apply/command_trace.hpp"
#include "state/values/decision.hpp"
#include "state/values/skipped.hpp"

namespace flotilla::state {

struct Safeguards {
  SkippedEntries skipped;
  std::shared_ptr<CommandTrace> trace;  ///< nullptr if the running command is not recorded
  SkippedEntries disputed = {};         ///< these fail too, but because the members have differed
  SkippedEntries suspended = {};  ///< these are refused as calls of a suspended command, whatever else holds for them

  bool fails(const EntryId& id) const {
    return skipped.contains(id) || disputed.contains(id) || suspended.contains(id);
  }
  /// Requires: the decision fails entries.
  void add(const Decision& decision) {
    SkippedEntries& entries = decision.suspends()                        ? suspended
                              : decision.kind == Decision::Kind::dispute ? disputed
                                                                         : skipped;
    entries.insert(decision.skipped.begin(), decision.skipped.end());
  }
};

}  // namespace flotilla::state
