// Decides which member should lead, and which should vote. A leader transfers its leadership if it is unfit
// (fitness.hpp), if another voter has a higher priority, or if a command needs a larger Options::map_size. It also
// replaces a dead voter with a learner.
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

  /// `why_unfit`: see Status::obstacle and Status::unfit_to_lead.
  void tick(const std::string& why_unfit);
  /// Handles a command that does not fit into this member's database. Transfers the leadership if it fits into the
  /// map of another voter, and returns whether the command should wait for the next leader. Each such transfer leads to
  /// a larger map, so the transfers cannot go on forever.
  bool find_larger_map(std::size_t command_bytes);
  /// Whether the command that caused such a transfer still would not fit. Until it does, Options::priority must not
  /// bring the leadership back.
  bool needs_larger_map() const;

 private:
  /// The last attempt to transfer leadership to a member. If the leadership keeps coming back, the attempts back off
  /// exponentially.
  struct Attempt {
    Duration at{};
    Duration backoff{};
  };
  void watch_members();
  /// Chooses the voter with the highest priority among those that have been healthy for `healthy_min`. With
  /// `needs_priority`, that priority must be higher than this member's.
  void transfer_to_best(std::string_view why, Duration healthy_min, bool needs_priority);
  bool is_changing_members() const;
  bool is_backing_off(NodeId member);
  bool transfer(const MemberInfo& successor, std::string_view why, Duration healthy_min, LogLevel level);
  void replace_dead_voter();

  const Context& context_;
  const raft::Core& core_;
  Leadership& leadership_;
  const Space& space_;
  std::optional<std::size_t> oversized_command_bytes_;  ///< see needs_larger_map()
  Term term_;
  std::map<NodeId, Duration> healthy_for_;  ///< for how long each member has been fit and has answered, in this term
  std::map<NodeId, Attempt> attempts_;
};

}  // namespace flotilla::member
