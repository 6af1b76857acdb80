// Compares this member's votes with those of the others, and confirms what a majority has computed (docs/design.md,
// "Confirmed answers"). tests/spin/answers.pml models these rules.
//
// Invariant: a member gives up a vote only if a majority or a decision has overruled it.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "base/executor.hpp"
#include "base/rare_line.hpp"
#include "flotilla/options.hpp"
#include "member/apply/decisions.hpp"
#include "member/apply/dispute.hpp"
#include "raft/core.hpp"
#include "services/votes.hpp"
#include "state/apply/own_votes.hpp"

namespace flotilla::member {

/// Thread: loop.
class Tally {
 public:
  /// What another member has reported, and how that compares with this member's votes.
  struct Peer {
    services::Standing standing;
    state::VoteChain votes;
    Index shared;   ///< the newest entry for which both are known to have the same digest
    Index differs;  ///< the oldest entry for which they are known to differ; 0 if there is none
  };

  Tally(const Loop& loop, const raft::Core& core, state::OwnVotes& votes, const Decisions& decisions,
        const Options& options)
      : loop_(loop), core_(core), votes_(votes), decisions_(decisions), options_(options) {}

  void heard(NodeId member, const services::VoteReport& report);
  /// Takes in this member's new votes, and confirms what it can. To be called after anything that may change that.
  void count();
  /// Confirms this member's votes up to `index` on other evidence than votes.
  void confirm(Index index);
  /// A snapshot that came with this backing and ends at `last` has replaced the database.
  void installed(const std::optional<services::Backing>& backing, Index last);
  /// See services::Standing. An abstention ends with `entry` 0.
  void abstain(Index entry, std::uint64_t build);
  /// A majority has other data, so none of the votes that this member may give up is needed.
  void set_wrong(bool is_wrong) { is_wrong_ = is_wrong; }
  /// See Standing::has_lost_data.
  void set_lost_data(bool has_lost_data) { has_lost_data_ = has_lost_data; }
  void set_installing(bool is_installing) { is_installing_ = is_installing; }

  // All of the following are as of the last count().

  const state::OwnVotes::Copy& own() const { return own_; }
  const std::map<NodeId, Peer>& peers() const { return peers_; }
  /// Leaves `is_waiting` to the caller.
  services::Standing standing() const;
  Index abstains() const { return abstains_; }
  /// Whether this member's votes have found no majority for an election timeout.
  bool is_stuck() const { return unconfirmed_since_ && loop_.now() - *unconfirmed_since_ >= options_.election_timeout; }
  /// The entry from which on this member needs the data of another one, because a decision has chosen that, or because that
  /// member has seen it confirmed. 0 if there is none.
  Index overruled_at() const { return overruled_at_; }
  /// The entry that a snapshot must include for this member to take it instead of its data.
  Index needed_in_snapshot() const;
  /// Whether the newest decision has chosen the data of this member, which may be this one.
  bool is_chosen(NodeId member) const;
  /// Whether the newest decision is about an entry that this member has not seen confirmed.
  bool has_open_choice() const { return decisions_.newest() && decisions_.newest()->entry > own_.confirmed; }
  /// Whether a decision for the data of this member counts for more than a majority with other data at this entry.
  bool outranks_majority_at(Index entry) const {
    return is_chosen(core_.id()) && std::min(entry, own_.confirmed.next()) <= decisions_.newest()->entry;
  }
  /// Whether the data of another member is known to be better than that of this overruled one.
  bool overrules(NodeId member) const;
  /// The newest configuration that needs no more votes before the voters may change again.
  Index settled_configuration() const { return settled_configuration_; }
  Dispute dispute() const;

  /// For a snapshot of this member. nullopt if no caller relies on votes.
  std::optional<services::Backing> backing_for(NodeId receiver) const;
  /// Returns the newest vote that this member may give up for a snapshot that ends at `last`, or nullopt if it must not
  /// install that snapshot at all.
  std::optional<Index> may_replace(const std::optional<services::Backing>& backing, Index last) const;

 private:
  bool is_void() const { return is_wrong_ || is_installing_; }
  bool counts(const Peer& peer) const { return peer.standing.decision == decisions_.epoch() && !peer.standing.is_void; }
  const Peer* counting(NodeId member) const;
  void compare(Peer& peer);
  std::optional<std::uint64_t> own_digest_at(Index entry) const;
  bool has_named_data() const;
  Index overruled_by_decision() const;
  Index overruled_by(const Peer& peer) const;
  Index majority_index() const;
  Index check_results(Index confirmed);
  std::vector<raft::Configuration> open_configurations() const;
  bool has_conflict() const;
  void track_progress(Index confirmed_before);

  const Loop& loop_;
  const raft::Core& core_;
  state::OwnVotes& votes_;
  const Decisions& decisions_;
  const Options& options_;
  state::OwnVotes::Copy own_;
  std::map<NodeId, Peer> peers_;
  std::map<Index, Duration> differing_results_;  ///< with the time at which this member noticed
  RareLine differing_result_lines_;
  state::Decision choice_;  ///< the newest decision that has settled an entry, even if it has been reopened
  DigestAt adopted_;        ///< the chosen vote, if the database is a snapshot that began after it
  Index abstains_;
  std::uint64_t crashed_build_ = 0;
  bool is_wrong_ = false;
  bool has_lost_data_ = false;
  bool is_installing_ = false;
  Index overruled_at_;
  std::optional<Duration> unconfirmed_since_;
  Index settled_configuration_;
};

}  // namespace flotilla::member
