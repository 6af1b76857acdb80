#include "repair/fork.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "datadir/identity.hpp"
#include "services/consensus.hpp"

namespace flotilla::repair {
namespace {

/// Returns a member that the database of `other` has and that the later database of `newest` has never had.
std::optional<NodeId> find_unknown_member(const Examination& newest, const Examination& other) {
  if (!newest.content || newest.checkpointed().index < other.checkpointed().index) return std::nullopt;
  for (const NodeId id : other.checkpointed_configuration.ids()) {
    if (!newest.checkpointed_configuration.contains(id) && !newest.content->removed.contains(id)) return id;
  }
  return std::nullopt;
}

/// Whether both have recorded the same last start of the member of `newest`, and only its file `node` lacks it. A later
/// start would prove nothing, because it may belong to another history.
bool only_identity_is_old(const Examination& newest, const Examination& other) {
  const NodeId id = newest.identity->node_id;
  return newest.has_old_identity() && newest.runs.at(id) == other.runs.at(id);
}

}  // namespace

Index known_committed(const Examination& found) {
  return std::max(found.checkpointed().index, found.log ? found.log->known_committed() : Index{});
}

bool lacks_start(const Examination& found, const Examination& other) {
  const datadir::Identity& identity = *found.identity;
  const auto known = other.runs.find(identity.node_id);
  if (&other == &found || identity.sessions.empty() || known == other.runs.end()) return false;
  return !services::follows({identity.incarnation, identity.sessions.front()}, identity.earlier_sessions(),
                            known->second);
}

std::optional<Index> find_fork(const Examination& left, const Examination& right) {
  if (left.committed_crcs.empty() || right.committed_crcs.empty()) return std::nullopt;
  const auto crc_of = [](const Examination& one, Index index) {
    const std::uint64_t offset = index - one.log->first_index;
    return offset < one.committed_crcs.size() ? std::optional(one.committed_crcs[offset]) : std::nullopt;
  };
  for (Index index = std::max(left.log->first_index, right.log->first_index);; index = index.next()) {
    if (!crc_of(left, index) || !crc_of(right, index)) return std::nullopt;
    if (crc_of(left, index) != crc_of(right, index)) return index;
  }
}

std::optional<std::string> find_missing(const Examination& newest, const Examination& other) {
  if (&other == &newest) return std::nullopt;
  // A damaged log may know of committed entries that it has lost itself.
  const Index committed = std::min(known_committed(other), other.last->index);
  if (committed > newest.last->index) return fmt::format("the committed entry {}", committed.value);
  if (lacks_start(newest, other) && !only_identity_is_old(newest, other))
    return fmt::format(
        "a start of member {:016x}{}", newest.identity->node_id.value,
        newest.has_old_identity() ? " (this is not certain, because the first one has an old file `node`)" : "");
  if (!other.content) return std::nullopt;
  for (const NodeId id : newest.configuration.ids()) {
    if (other.content->removed.contains(id)) return fmt::format("the removal of member {:016x}", id.value);
  }
  if (const auto id = find_unknown_member(newest, other)) return fmt::format("the member {:016x}", id->value);
  return std::nullopt;
}

}  // namespace flotilla::repair
