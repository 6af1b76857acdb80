// The work of a leader for its cluster: it appends commands to the log, carries out changes of the members, and watches
// for voters that do not answer.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/executor.hpp"
#include "flotilla/options.hpp"
#include "member/apply/fenced_members.hpp"
#include "member/cluster/second_cluster.hpp"
#include "member/driver/driver.hpp"
#include "member/leader/arbiter.hpp"
#include "member/leader/auto_migration.hpp"
#include "member/leader/command_sets.hpp"
#include "member/leader/membership.hpp"
#include "member/leader/silent_voters.hpp"
#include "member/leader/timekeeper.hpp"
#include "member/leader/voter_gate.hpp"
#include "member/storage/space.hpp"
#include "services/forwarding.hpp"
#include "state/store.hpp"

namespace flotilla::member {

/// On a member that does not lead, each function refuses or does nothing. Thread: loop.
class Leadership {
 public:
  struct Parts {
    Loop& loop;
    Driver& driver;
    state::Store& store;
    const state::Program& program;
    Space& space;
    Timekeeper& timekeeper;
    const FencedMembers& fenced;
    const Confirming& confirming;
    Arbiter& arbiter;
    const SecondCluster& second_cluster;
    std::function<bool(std::size_t command_bytes)> find_larger_map;  ///< see Placement
  };
  /// `advertised`: this member's address, once it is known.
  Leadership(Parts parts, const Options& options, const Address& advertised)
      : parts_(std::move(parts)),
        options_(options),
        advertised_(advertised),
        command_sets_(parts_.program.command_labels(), parts_.program.command_shapes()) {
    parts_.driver.core().guard_voters([this](const raft::Configuration& wanted) { return gate_.allows(wanted); });
  }

  /// Prepares admit() for calls of this process, and returns the log time for their entries.
  std::uint64_t begin_appending();
  /// Returns the revision with which the leader may append this entry (raft::Entry), or why it must not.
  Result<std::uint16_t> admit(raft::EntryType type, const SharedBytes& entry);
  /// Appends calls that another member forwarded. Returns those that were refused.
  std::vector<services::Refusal> append(std::vector<services::ForwardedCall> calls);
  /// Appends the command of a timer. Returns why it cannot be appended now.
  std::optional<Error> append(SharedBytes timed_command);
  /// Takes the next step of a change of the members or of the leader (see membership.hpp), or logs a decision.
  ChangeAnswer carry_out(const Change& change);
  /// Begins a transfer of leadership to a suitable voter. That voter may refuse or lose its election, so each call asks
  /// the next one.
  void transfer_to_next(const std::function<bool(NodeId)>& is_suitable);
  /// Makes the changes of the members that need no request (see upkeep()), sweeps out expired request ids, and warns of
  /// voters that do not answer.
  void tick();
  /// Begins the next migration step that Options::auto_migrate allows. To be called when entries were applied.
  void advance_migration();
  /// See Status::commands_without_version.
  std::vector<std::string> commands_without_version();
  /// See MemberProgress::lacks.
  std::string lacks(NodeId member) const;
  /// See Status::silent_voters.
  const std::string& silent_voters() const { return silent_voters_.description(); }

 private:
  std::optional<Error> append(services::ForwardedCall& call, std::uint64_t time);
  std::optional<Error> propose(raft::EntryType type, SharedBytes payload, std::uint64_t time);
  Result<unsigned> usable_version(std::string_view name, unsigned version) const;
  void update_command_sets();
  Result<void> retire_indexes();
  void sweep();
  void record_time();
  Index probe_voters();

  const Parts parts_;
  const Options& options_;
  NodeId successor_;  ///< the voter that transfer_to_next() has last considered
  const Address& advertised_;
  CommandSets command_sets_;
  Term term_;                  ///< the last one in which this member has used command_sets_ as the leader
  state::TableParts retired_;  ///< the indexes that it has taken out of use in that term
  AutoMigration migration_{parts_.store, parts_.program, options_};
  VoterGate gate_{parts_.loop, parts_.driver.core(), parts_.confirming, options_};
  SilentVoters silent_voters_;
  Transfers transfers_;
  std::optional<unsigned> asked_ticks_;  ///< see LeaderView
  Index asked_index_;
};

}  // namespace flotilla::member
