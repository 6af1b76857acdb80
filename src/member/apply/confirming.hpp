// Drives the rules of src/agreement for this member. It feeds them with the applier's votes and with the log's decisions, and
// rewinds the applier when votes must be given up.
//
// Invariant: the voter gives up a vote in the same step in which the applier is asked to rewind.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <vector>

#include "agreement/tally.hpp"
#include "agreement/voter.hpp"
#include "base/rare_line.hpp"
#include "flotilla/status.hpp"
#include "member/apply/applier.hpp"
#include "member/apply/catch_up.hpp"
#include "member/apply/differences.hpp"
#include "member/apply/fenced_members.hpp"
#include "member/apply/record_exchange.hpp"
#include "member/apply/vote_exchange.hpp"
#include "member/driver/context.hpp"
#include "member/driver/driver.hpp"
#include "state/values/decision.hpp"

namespace flotilla::member {

/// Thread: loop.
class Confirming {
 public:
  Confirming(const Context& context, Driver& driver, Applier& applier, const FencedMembers& fenced);

  const agreement::Voter& voter() const { return voter_; }
  const Differences& differences() const { return differences_; }

  // ---- the log

  /// The log has new entries from `first` to `last`, which replace any that it had there. Without any, it begins anew.
  void logged(Index first, Index last);
  /// The first entry that a logged decision is about to fail; 0 if there is none. It may crash this member, so it waits.
  Index first_undecided() const;
  /// Returns the decisions among these entries.
  std::vector<state::Decision> committed(std::span<const raft::Entry> entries);
  /// The log has other entries from this one on.
  void truncated(Index first);
  /// The last entry that is committed and durable here, and whose decision is known.
  Index settled() const;
  bool is_only_voter() const;

  // ---- this member's votes

  void voted(const Applier::Report& progress);
  /// See agreement::Voter for these three. An entry that has a vote or a record is not held back.
  void hold(Index entry, std::uint64_t build);
  void fix_through(Index index) { voter_.fix_through(index); }
  void make_void(bool has_lost_data) { voter_.make_void(has_lost_data); }
  /// A snapshot is being installed. resume() follows, with its last entry if it has replaced the database.
  void pause() { is_paused_ = true; }
  void resume(const std::optional<DigestAt>& installed);
  /// Set if this program has the command of a confirmed entry, but would misread that. Its writes may not fit the program either,
  /// which only a snapshot lets this member check before it uses them.
  std::optional<Error> misreading() const;
  /// Set if only a snapshot can get this member further, or if that is the quickest way. It must reach this entry.
  std::optional<Index> needs_snapshot() const;

  // ---- other members

  void connected(NodeId member);
  void heard(NodeId member, const agreement::Report& report);
  void heard(NodeId member, const agreement::Confirmation& confirmation);
  void heard(NodeId member, const services::RecordsAnswer& answer) { records_.heard(member, answer); }
  void records_wanted(NodeId member, Index first);

  // ---- the leader

  /// Whether this member leads, and all decisions of its log are in force.
  bool knows_decisions() const;
  /// This leader has appended a decision.
  void decides_at(Index index) { own_decision_ = index; }
  /// nullopt unless this member leads.
  std::optional<agreement::Dispute> dispute() const;
  /// Whether the newest decision has failed this entry.
  bool has_failed(Index entry) const;
  /// The last entry that an operator has asked to skip.
  Index unwanted() const { return unwanted_; }
  /// Whether a majority of these voters has the confirmed votes up to this entry.
  bool have_agreed(const raft::Configuration& voters, Index entry) const;

  /// Requires: the core has no Ready, so this knows of all changes of the log.
  void end_turn();
  void tick();
  /// Whether this member has waited for a confirmation for an election timeout.
  bool is_stuck() const;
  /// See Status::unconfirmed.
  const std::optional<Error>& obstacle() const { return obstacle_; }
  void report(Status& status) const;

 private:
  agreement::LeaderLog leader_log() const;
  void follow(const state::Decision& decision);
  void rewind(Index first, Applier::Rewind rewind);
  bool take(const state::RedoSegment& segment);
  void outvoted(Index entry);
  void hold_first();
  bool lacks_command(Index index) const;
  bool lacks_decision() const;
  bool needs_records() const;
  bool may_catch_up() const;
  bool takes_records_ahead() const { return voter_.agreed() < catch_up_.records_through() && may_catch_up(); }
  bool has_program_of_voters() const;
  void measure_lag();

  const Context& context_;
  Driver& driver_;
  Applier& applier_;
  const FencedMembers& fenced_;
  agreement::Voter voter_;
  VoteExchange votes_;
  RecordExchange records_;
  Differences differences_;
  CatchUp catch_up_;
  unsigned ticks_ = 0;                        ///< since the lag was last measured
  std::vector<state::Decision> waiting_;      ///< logged, but not yet committed and durable here
  std::vector<state::EntryId> failed_;        ///< by the newest decision
  std::map<Index, std::uint64_t> unwelcome_;  ///< see hold(); the voter knows only the first
  Index own_decision_;
  Index unwanted_;
  Index readable_from_;      ///< see state::Store::set_readable_from()
  bool is_blocked_ = false;  ///< see Applier::Report
  bool is_paused_ = false;
  bool is_tick_ = false;  ///< the next turn follows a tick
  Index seen_confirmed_;
  std::optional<Duration> unconfirmed_since_;
  std::optional<Error> misreading_;  ///< of the held entry
  std::optional<Error> obstacle_;
  RareLine outvoted_lines_;
};

}  // namespace flotilla::member
