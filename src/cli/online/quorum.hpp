// What a change of the members or of the leader would mean for the cluster's majority.
#pragma once

#include <algorithm>
#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "flotilla/health.hpp"

namespace flotilla::cli {

struct Quorum {
  std::size_t voters = 0;
  std::size_t working = 0;
  std::vector<MemberHealth> members;  ///< the voters

  static Quorum of(const std::vector<MemberHealth>& members);
  Quorum without(NodeId voter) const;
  /// With one more voter, which works and has room.
  Quorum with_another() const;

  std::size_t needed() const { return voters / 2 + 1; }
  std::size_t may_fail() const { return failures_tolerated(members); }
  bool has_room() const { return std::ranges::any_of(members, &MemberHealth::has_room); }
  /// Whether `candidate` reaches enough voters other than `gone`.
  bool can_win(const Health& health, const MemberHealth& candidate, NodeId gone = {}) const;
  bool can_elect(const Health& health, NodeId gone) const;
  std::string text() const;
};

/// Whether the members or the leader can be changed now. A leader that refuses commands for lack of room still accepts
/// such changes, so that the cluster can move to larger disks.
bool accepts_changes(const Health& health);

/// A transfer to a voter that cannot win the election stops all writes, and the leader does not know the links between
/// its followers. So if one of them is broken, this checks `wanted`, or chooses a voter that can win. It never
/// chooses a voter that has not answered.
/// Requires: the cluster has a leader.
Result<std::optional<NodeId>> choose_leader(const Health& health, std::optional<NodeId> wanted);

/// Fails if the new voter would make the cluster less available. It replaces `old`, if that is set.
Result<void> check_links(const Health& health, NodeId old, const MemberInfo& successor);

/// `name` is an address, or the beginning of an id.
Result<MemberHealth> find_member(const Health& health, const std::string& name);

}  // namespace flotilla::cli
