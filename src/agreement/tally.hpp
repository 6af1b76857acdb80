// The leader's count of the votes, and its rule for a dispute (docs/design.md, "Agreement"). tests/spin/answers.pml models both.
//
// Invariants, which every count checks:
//   - It confirms only committed entries, and the confirmed index never falls.
//   - It confirms nothing while a decision is not in force, so it never confirms what a decision has failed.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <vector>

#include "agreement/messages.hpp"
#include "agreement/votes.hpp"
#include "raft/configuration.hpp"

namespace flotilla::agreement {

/// What the leader knows of its log.
struct LeaderLog {
  const raft::Configuration& members;
  Index term_start;  ///< its first entry of this term
  Index committed;
  /// The newest decision of the log. The leader knows it only once `term_start` and its own decisions are in force.
  Index decision;
  bool knows_decisions = false;
  Index agreed;  ///< of its own Voter
};

/// The state of the first entry that is not confirmed.
struct Dispute {
  enum class Ruling : std::uint8_t {
    none,      ///< no votes conflict, so the entry only waits for more of them
    wait,      ///< an earlier leader may have answered it, and only silent voters can tell
    fixed,     ///< members have applied it for good, and differ
    overdue,   ///< it may fail, but voters that answer could still confirm it
    hopeless,  ///< it may fail, and waiting cannot help
  };
  Index entry;
  Ruling ruling = Ruling::none;
  std::vector<NodeId> missing;                ///< the voters that neither show a vote nor hold the entry back
  std::vector<std::uint64_t> crashed_builds;  ///< of the voters that hold it back
  std::vector<NodeId> lacking;                ///< the voters that hold it back because their programs lack its command
};

/// Serves one term of one leader.
class Tally {
 public:
  /// `accepts_lost_data`: the operator has given up the digests that no member can compute again.
  Tally(Term term, bool accepts_lost_data) : term_(term), accepts_lost_data_(accepts_lost_data) {}
  Term term() const { return term_; }

  /// The leader reports to itself too. A report of another term is ignored.
  void heard(NodeId member, const Report& report);
  /// Extends `confirmed` as far as the reports allow.
  void count(const LeaderLog& log, Votes& confirmed);
  /// `answers` says whether a voter is in contact with the leader. The operator has asked to skip the entry `unwanted`.
  Dispute dispute(const LeaderLog& log, const Votes& confirmed, const std::function<bool(NodeId)>& answers,
                  Index unwanted) const;
  /// Whether a majority of these voters has the confirmed votes for all entries up to this one.
  bool have_agreed(const raft::Configuration& voters, Index entry) const;
  /// Returns nullptr if the member has not reported in this term.
  const Standing* standing_of(NodeId member) const;

 private:
  const Report* counting(const LeaderLog& log, NodeId member) const;
  bool count_next(const LeaderLog& log, Votes& confirmed) const;
  bool catch_up(const LeaderLog& log, Votes& confirmed) const;
  void fill_gap(const LeaderLog& log, Votes& confirmed) const;

  Term term_;
  bool accepts_lost_data_;
  std::map<NodeId, Report> reports_;
};

}  // namespace flotilla::agreement
