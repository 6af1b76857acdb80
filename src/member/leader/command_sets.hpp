// Knows which commands all voters have, and in which versions. A leader accepts no other commands, because a member
// that meets an unknown command in the log can no longer apply it (docs/design.md, "Apply").
//
// Members record their commands when they register their client session. Every member does this before it
// becomes a voter, except those that bootstrap the cluster together. They need no check until then, because they all
// have the same commands and versions (formation.cpp).
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "flotilla/error.hpp"
#include "member/leader/program_rollout.hpp"
#include "raft/configuration.hpp"
#include "state/store.hpp"
#include "state/values/shape.hpp"

namespace flotilla::member {

/// Thread: loop.
class CommandSets {
 public:
  /// `own`: labels of the commands of this member. They count until a voter has recorded its commands.
  explicit CommandSets(std::vector<std::string> own, state::Shapes own_shapes = {})
      : own_(std::move(own)), own_shapes_(std::move(own_shapes)) {}

  /// Uses this configuration and these recorded commands from now on. Cheap if both are unchanged.
  void update(const raft::Configuration& configuration, std::shared_ptr<const state::Nodes> nodes);
  /// A new leader has these session entries in its log, but has not applied them. The previous leader may have, so they
  /// count as recorded. Call update() next.
  void inherit(const std::vector<raft::Entry>& sessions);
  /// A member registers its commands with an entry that the leader appends now. They count at once, so that no entry
  /// after it has a version that the member lacks.
  void registers(const state::SessionPayload& session);
  /// Returns the newest version of the command that all voters have. Otherwise returns unknown_command with the id of a
  /// voter that lacks it. Requires: update().
  Result<unsigned> version(std::string_view command) const;
  /// Returns the newest version below this one that all voters have; 0 if there is none. Requires: update().
  unsigned version_before(std::string_view command, unsigned version) const;
  /// Returns unknown_command if this call begins a step of the stored schema, and a voter declares other tables than the
  /// caller. Requires: update().
  std::optional<Error> refuse_step(std::string_view payload) const;
  /// Returns invalid_argument if a voter or this member cannot decode the arguments of this timer. It must wait then,
  /// because its command would fail and never run again. Requires: update().
  std::optional<Error> refuse_timer(const state::CommandPayload& timer) const;
  /// Whether the log has a member's new program that is not applied yet. Requires: update().
  bool awaits_sessions() const { return !registering_.empty() || !inherited_.empty(); }
  /// Notes that version() has failed for a call.
  void refused(std::string_view command);
  /// Notes if only some voters can decode the arguments of this call. It is then refused when it is applied.
  void examine(std::string_view command, std::string_view payload);
  /// See Status::commands_without_version. Requires: update().
  const std::vector<std::string>& without_version() const { return without_version_; }
  /// Requires: update().
  const ProgramRollout& rollout() const { return rollout_; }

 private:
  const std::vector<std::string>* recorded_commands(NodeId id) const;
  void collect_commands();
  void compare();
  void collect_shapes(const std::vector<const state::Shapes*>& voters);
  raft::Configuration configuration_;
  std::shared_ptr<const state::Nodes> nodes_;
  std::map<NodeId, state::SessionPayload> inherited_;    ///< not applied yet
  std::map<NodeId, state::SessionPayload> registering_;  ///< not applied yet
  std::map<NodeId, std::vector<std::string>> recorded_;  ///< the commands of each member, by nodes_ and inherited_
  const std::vector<std::string> own_;
  const state::Shapes own_shapes_;
  std::map<std::string, unsigned, std::less<>> common_;  ///< the newest version of each command that all voters have
  std::vector<std::string> common_labels_;               ///< all versions that all voters have, sorted
  std::set<std::string, std::less<>> declarations_;      ///< the different fingerprints of the voters' tables
  ProgramRollout rollout_;
  /// An entry before that session would count as one of the previous program, which this member may be unable to apply.
  bool awaits_own_session_ = false;
  std::vector<std::string> without_version_;
  std::set<std::string, std::less<>> partial_;  ///< commands that only some voters have, and that nobody has called yet
  std::map<std::string, std::vector<state::Shape>, std::less<>> shapes_;  ///< the different ones of each typed command
  std::set<std::string, std::less<>> mixed_;                              ///< commands that have several shapes
};

/// Returns why this member may not become a voter, or nullopt. It must have recorded its commands, and must have every
/// command that all voters have, in a version that all voters have.
std::optional<std::string> lacks_commands(NodeId id, const raft::Configuration& configuration,
                                          const state::Nodes& nodes);

}  // namespace flotilla::member
