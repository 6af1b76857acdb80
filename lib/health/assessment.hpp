// Derives the facts about a cluster from the statuses that its members have reported. The rules in health.cpp and
// member_problems.cpp turn those facts into problems.
#pragma once

#include <cstddef>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "flotilla/health.hpp"

namespace flotilla::symptoms {

/// The facts about one cluster.
class Assessment {
 public:
  /// Both arguments must outlive this object. `best_informed` is the status in one of the answers.
  Assessment(const std::vector<MemberAnswer>& all_answers, const Status& best_informed);

  /// Returns the answer that has this member's id, or else the answer from its address, or else nullptr.
  const MemberAnswer* answer_of(const MemberInfo& info) const;
  /// Returns what the leader knows about a member, or nullptr if it knows nothing.
  const MemberProgress* progress(NodeId id) const;
  bool leader_hears(const MemberInfo& info) const;
  /// Whether the leader has not answered, but the best informed member follows it and is connected to it. A leader without a
  /// majority steps down, so the cluster then works, and only this program cannot reach it.
  bool follows_unseen_leader() const;
  bool helps_leader(const MemberHealth& member) const;
  /// Returns why a member that answers this program does not help the leader; empty if it helps.
  std::string cut_off(const Status& member) const;
  /// A member whose disk is full may have room left in its log, and then still helps to commit.
  bool still_stores(const MemberHealth& member) const;
  /// How many voters store new commands.
  std::size_t storing() const;
  /// How many voters can confirm answers, as far as this program can tell.
  std::size_t confirming() const;
  /// Returns the member whose Status::unconfirmed best explains why calls wait, or nullptr if none has one.
  const MemberHealth* first_unconfirmed() const;
  /// Counts the voters that answer, and that are fenced or are not.
  std::ptrdiff_t count_voters(bool fenced) const;

  /// Whether a status came from an address that the configuration lacks. The caller may name such addresses, and most
  /// of them are just another name for a member.
  bool is_unlisted(const MemberAnswer& answer) const;
  bool is_in_another_cluster(const Status& other) const;
  /// Whether this unlisted answer is the first from another cluster, and no listed address belongs to that cluster.
  bool reveals_cluster(const MemberAnswer& answer) const { return revealing_.contains(&answer); }
  /// Whether the answer from this unlisted address has revealed another cluster, or a copy of a member.
  bool is_known_outsider(const Address& address) const { return known_outsiders_.contains(address); }

  const std::vector<MemberAnswer>& answers;
  const Status& best;
  Health health;          ///< the rules fill in its condition and its problems
  std::size_t heard = 0;  ///< voters from which the leader hears
  std::size_t lost = 0;   ///< voters that have lost their data
  /// Whether commands succeed. It is set once the rules for outages have run.
  bool available = false;
  bool is_unconfirmed = false;  ///< the outage that was found is that too few voters confirm answers

 private:
  void add(const MemberInfo& info);
  void add_unlisted(const MemberAnswer& answer, const Status& other);

  std::set<const MemberAnswer*> revealing_;
  std::set<Address> known_outsiders_;
};

/// The result of a rule that finds at most one problem. A rule that can find several returns Problems.
using Finding = std::optional<Problem>;
using Problems = std::vector<Problem>;

/// A rule with the Problem::kind of what it finds. Alerts depend on these names, so they never change.
template <class Find>
struct NamedRule {
  std::string_view kind;
  Find find;
};

/// Sets the kind and the member of the problems that have no kind yet.
inline void name_new(Problems& problems, std::string_view kind, const Address& member = {}) {
  for (Problem& problem : problems) {
    if (!problem.kind.empty()) continue;
    problem.kind = kind;
    if (problem.member.empty()) problem.member = member;
  }
}

/// Appends what the rules for single members find, and those for unlisted addresses.
void add_member_problems(const Assessment& facts, Problems& problems);
/// Appends the failed steps to `problems`, and returns notes about the others.
Problems judge_steps(const std::vector<Status::Step>& steps, Problems& problems);
Problems describe_jobs(const Status& status);
/// Returns a note for each feature that is off, or whose old branches the program still has. One that is off, although a
/// program has no such branches, is a problem.
Problems judge_features(const std::vector<MemberHealth>& members, Problems& problems);
/// Reports the indexes and rules that do not match their rows. Each member detects that on its own, so this function
/// looks at all members.
void judge_indexes(const std::vector<MemberHealth>& members, Problems& problems);
/// A refused command gets a note if it waits for an upgrade of Flotilla to finish. Otherwise it is a problem.
void judge_commands(const std::vector<MemberHealth>& members, Problems& problems, Problems& notes);
/// A journal that fails is a problem, and one that had a gap gets a note.
void judge_journals(const std::vector<MemberHealth>& members, Problems& problems, Problems& notes);

}  // namespace flotilla::symptoms
