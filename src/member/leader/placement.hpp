// Decides which member should lead, and which should vote: a leader gives way if it is unfit, if another voter is preferred,
// or if a command needs a larger map, and a learner takes the place of a dead voter.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "member/driver/context.hpp"
#include "member/leader/leadership.hpp"
#include "raft/core.hpp"

namespace flotilla::member {

/// Thread: loop.
class Placement {
 public:
  Placement(const Context& context, const raft::Core& core, Leadership& leadership, const Space& space)
      : context_(context), core_(core), leadership_(leadership), space_(space) {}

  /// `why_unfit`: see Status::unfit_to_lead.
  void tick(const std::string& why_unfit);
  /// This member has no room for a command. Transfers its leadership if the map of another voter has, and returns whether the
  /// command should wait for the next leader. Each such transfer leads to a larger map, so they come to an end.
  bool find_larger_map(std::size_t command_bytes);
  /// Whether the command that caused such a transfer still would not fit. Until it does, Options::priority must not bring the
  /// leadership back.
  bool is_outgrown() const;

 private:
  /// The last attempt to transfer leadership to a member. If that member keeps losing it, the attempts become rarer.
  struct Attempt {
    Duration at{};
    Duration pause{};
  };
  void watch_members();
  void give_way(std::string_view why, Duration steady_min, bool needs_priority);
  bool must_stay() const;
  bool is_paused(NodeId member);
  bool transfer(const MemberInfo& successor, std::string_view why, Duration steady_min, LogLevel level);
  void replace_dead_voter();

  const Context& context_;
  const raft::Core& core_;
  Leadership& leadership_;
  const Space& space_;
  std::optional<std::size_t> passed_on_bytes_;  ///< see is_outgrown()
  Term term_;
  std::map<NodeId, Duration> steady_;  ///< for how long each member has been fit and has answered, in this term
  std::map<NodeId, Attempt> attempts_;
};

}  // namespace flotilla::member
