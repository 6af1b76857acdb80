// Reads the changes of past entries from the redo log. The feed records only once it has a subscriber, so this is how a subscription
// continues on a member that has had none, or that has restarted.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "base/digest_at.hpp"
#include "state/apply/redo_log.hpp"
#include "state/values/event_list.hpp"

namespace flotilla::state {

struct RecordedChanges {
  EventList events;
  std::vector<std::uint64_t> digests;  ///< of the entry before the first, and then of each entry
};

/// Returns the changes after the entry `after`, up to and including `through`. `digest` is that of `after`, if the caller knows it. Returns
/// nullopt if the records do not lead from there to the digest of `through`, or if their changes exceed `bytes_max`. Thread: any.
std::optional<RecordedChanges> read_changes(const RedoLog& log, Index after, std::optional<std::uint64_t> digest,
                                            const DigestAt& through, std::size_t bytes_max);

}  // namespace flotilla::state
