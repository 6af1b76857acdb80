#include "cli/online/last_copies.hpp"

#include <algorithm>
#include <map>
#include <optional>

#include <fmt/format.h>

namespace flotilla::cli {

std::vector<std::string> last_copies(const Health& health, const MemberHealth& leaving) {
  const std::optional<Status::Journal> own = leaving.status ? leaving.status->journal : std::nullopt;
  if (leaving.status && !own) return {};
  Index restorable{UINT64_MAX};
  Index events_after{UINT64_MAX};
  std::map<std::string, Index> positions;
  for (const MemberHealth& one : health.members) {
    if (!one.status) continue;
    for (const Status::Consumer& consumer : one.status->consumers)
      positions[consumer.name] = std::max(positions[consumer.name], consumer.position);
    const std::optional<Status::Journal>& journal = one.status->journal;
    if (one.info.id == leaving.info.id || !journal) continue;
    if (journal->first_index) restorable = std::min(restorable, journal->first_index);
    events_after = std::min(events_after, journal->events_after);
  }
  std::vector<std::string> warnings;
  for (const auto& [name, position] : positions) {
    if (position >= events_after) continue;
    warnings.push_back(
        fmt::format("Warning: no other member has all unread events of the consumer {}. Let it catch up "
                    "first, or wait until another member with --journal has fetched them.",
                    name));
  }
  if (!own) return warnings;
  if (own->first_index && own->first_index < restorable) {
    warnings.push_back(fmt::format(
        "Warning: only the archive of {} is known to restore the entries {} to {}. Keep its files.",
        leaving.info.address, own->first_index.value, std::min(own->last_index, restorable.previous()).value));
  }
  if (own->failure && own->entries_behind > 0) {
    warnings.push_back(fmt::format("Warning: {} entries wait in the data directory of {}. Repair its archive first.",
                                   own->entries_behind, leaving.info.address));
  }
  return warnings;
}

}  // namespace flotilla::cli
