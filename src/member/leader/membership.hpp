// How a leader carries out a change of the members or of the leader, one step at a time.
//
// A leader stores nothing about a change. The member that issued it repeats the request until it has taken effect
// (changes.hpp), and each time the leader takes the next step from the configuration in force. So a change survives the
// loss of the leader at any point, and repeating a request is harmless.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "raft/core.hpp"
#include "services/change.hpp"
#include "state/store.hpp"

namespace flotilla::member {

using services::Change;
using services::ChangeAnswer;
class FencedMembers;
class Space;

/// Whether `members` already is the result of the change. Not for Kind::transfer.
bool is_done(const Change& change, const std::vector<MemberInfo>& members);

/// Where the log ended when this member last began a transfer of leadership to each other member.
using Transfers = std::map<NodeId, raft::Core::Position>;

/// The state of a leader, as carry_out() needs it. Thread: loop.
struct LeaderView {
  raft::Core& core;
  const state::Store& store;
  Index applied_index;
  const Address& own_address;
  std::uint64_t time = 0;                 ///< for new entries, see LogClock
  unsigned patience_ticks = 10;           ///< a voter that is silent for longer does not get the leadership
  const FencedMembers* fenced = nullptr;  ///< a voter whose data is wrong does not get it either
  /// For how long this leader has been asked to remove a voter. Only answers from this time show who is still there.
  unsigned asked_ticks = ~0u;
  Index asked_index = {};  ///< the last entry at the beginning of that time
  Transfers* transfers = nullptr;
  const Space* space = nullptr;  ///< a voter that lacks it gets the leadership only if no other voter can
};

/// Takes the next step of `change`. On a member that does not lead, the verdict is `later`.
ChangeAnswer carry_out(const Change& change, const LeaderView& view);

/// Returns the next configuration that a leader should propose without a request; nullopt if none is needed. It first
/// records the leader's own address after a move. Then it makes joining learners voters once they have caught up.
/// It removes a silent one if the voter that it was to replace has answered within `patience_ticks`.
std::optional<raft::Configuration> upkeep(const raft::Core& core, const state::Store& store, const Address& own_address,
                                          const FencedMembers* fenced = nullptr, unsigned patience_ticks = 10);

}  // namespace flotilla::member
