// Decides which member should lead, and which should vote: a leader gives way if it is unfit or another voter is preferred,
// and a learner takes the place of a dead voter.
#pragma once

#include <map>
#include <string>
#include <string_view>

#include "member/driver/context.hpp"
#include "member/leader/leadership.hpp"
#include "raft/core.hpp"

namespace flotilla::member {

/// Thread: loop.
class Placement {
 public:
  Placement(const Context& context, const raft::Core& core, Leadership& leadership)
      : context_(context), core_(core), leadership_(leadership) {}

  /// `why_unfit`: see Status::unfit_to_lead.
  void tick(const std::string& why_unfit);

 private:
  /// The last attempt to transfer leadership to a member. If that member keeps losing it, the attempts become rarer.
  struct Attempt {
    Duration at{};
    Duration pause{};
  };
  void watch_members();
  void give_way(std::string_view why, Duration steady_min, bool needs_priority);
  void replace_dead_voter();

  const Context& context_;
  const raft::Core& core_;
  Leadership& leadership_;
  Term term_;
  std::map<NodeId, Duration> steady_;  ///< for how long each member has been fit and has answered, in this term
  std::map<NodeId, Attempt> attempts_;
};

}  // namespace flotilla::member
