// Entries whose commands fail without running, because they would crash or hang the process. FORMAT.md#skipped
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <string_view>

#include "flotilla/error.hpp"
#include "flotilla/types.hpp"
#include "raft/entry.hpp"

namespace flotilla::state {

/// Identifies one entry on all members. The index alone would not be enough, because a new leader, a restored cluster
/// or another cluster can have a different entry there. The checksum of the record covers its term, its time and its
/// payload.
struct EntryId {
  Index index;
  std::uint32_t crc = 0;

  friend auto operator<=>(const EntryId&, const EntryId&) = default;  // NOLINT(modernize-use-nullptr)
};
inline EntryId id_of(const raft::Entry& entry) noexcept {
  return {entry.index, entry.crc};
}
/// Returns a text such as "4711-9f3a01c26b7c". It has check digits, so even a member without the entry finds a typo.
std::string to_text(const EntryId& id);
/// Errors: invalid_argument.
Result<EntryId> parse_entry_id(std::string_view text);

using SkippedEntries = std::set<EntryId>;

/// The result of a skipped entry. Sessions and requests remember it, so it is the same on all members.
Error skipped_error(std::string_view command, Index index);
/// The result of an entry that has failed in a dispute.
Error disputed_error(std::string_view command, Index index);
/// The result of a later call with the same arguments.
Error crashing_input_error(std::string_view command, Index index);
/// The result of a call whose command is suspended for its caller.
Error suspended_error(std::string_view command);

}  // namespace flotilla::state
