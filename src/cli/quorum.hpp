// What a change of the members or of the leader would mean for the cluster's majority.
#pragma once

#include <algorithm>
#include <cstddef>
#include <optional>
#include <string>

#include "flotilla/health.hpp"

namespace flotilla::cli {

struct Quorum {
  std::size_t voters = 0;
  std::size_t working = 0;
  std::size_t with_room = working;  ///< working voters that would accept new commands as the leader

  static Quorum of(const Health& health);
  Quorum without(const MemberHealth& voter) const {
    return {voters - 1, working - (voter.works ? 1 : 0), with_room - (voter.has_room ? 1 : 0)};
  }

  std::size_t needed() const { return voters / 2 + 1; }
  std::size_t may_fail() const {
    return std::min(working - std::min(working, needed()), std::max<std::size_t>(with_room, 1) - 1);
  }
  /// Whether `candidate` reaches enough voters other than `gone`.
  bool can_win(const Health& health, const MemberHealth& candidate, NodeId gone = {}) const;
  bool can_elect(const Health& health, NodeId gone) const;
  std::string text() const;
};

/// A transfer to a voter that cannot win the election stops all writes, and the leader does not know the links between
/// its followers. So if one of them is broken, this checks `wanted`, or chooses a voter that can win.
/// Requires: the cluster has a leader.
Result<std::optional<NodeId>> choose_leader(const Health& health, std::optional<NodeId> wanted);

}  // namespace flotilla::cli
