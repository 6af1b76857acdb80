#include "agreement/tally.hpp"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/assert.hpp"
#include "raft/quorum.hpp"

namespace flotilla::agreement {
namespace {

template <class Supports>
bool is_majority(const raft::Configuration& voters, const Supports& supports) {
  return raft::quorum_vote(voters, [&](NodeId id) { return std::optional<bool>(supports(id)); }) ==
         raft::VoteResult::won;
}

/// What the leader knows of one voter and the disputed entry.
struct Ballot {
  std::optional<Vote> vote;
  bool may_have_voted = true;  ///< for anything, under an earlier leader
  bool may_yet_vote = false;
};

/// Whether some vote has a majority, if all voters for which `open` holds are for it.
bool can_win(const raft::Configuration& voters, const std::map<NodeId, Ballot>& ballots, bool Ballot::*open) {
  const auto wins = [&](const std::optional<Vote>& wanted) {
    return is_majority(voters, [&](NodeId id) {
      const Ballot& ballot = ballots.at(id);
      return ballot.vote ? ballot.vote == wanted : ballot.*open;
    });
  };
  return wins(std::nullopt) || std::ranges::any_of(ballots, [&](const auto& one) { return wins(one.second.vote); });
}

}  // namespace

void Tally::heard(NodeId member, const Report& report) {
  if (report.standing.term != term_) return;
  Report& known = reports_[member];
  known.standing = report.standing;
  known.votes.overlay(report.votes);
}

const Standing* Tally::standing_of(NodeId member) const {
  const auto at = reports_.find(member);
  return at == reports_.end() ? nullptr : &at->second.standing;
}

/// Votes from before a decision may be for the outcome that it has failed.
const Report* Tally::counting(const LeaderLog& log, NodeId member) const {
  const auto at = reports_.find(member);
  if (at == reports_.end()) return nullptr;
  const Standing& standing = at->second.standing;
  return !standing.is_void && std::max(standing.decision, standing.agreed) >= log.decision ? &at->second : nullptr;
}

/// Confirms the entries after `confirmed` for which a majority has the votes of one member.
bool Tally::count_next(const LeaderLog& log, Votes& confirmed) const {
  const Index last = confirmed.last();
  for (const auto& [id, candidate] : reports_) {
    const Votes& votes = candidate.votes;
    if (!votes.has(last.next()) || !votes.meets(confirmed, last)) continue;
    const auto shared_by = [&](NodeId voter) {
      const Report* const other = counting(log, voter);
      return other == nullptr ? 0 : (other == &candidate ? votes.last() : votes.equal_after(other->votes, last)).value;
    };
    const Index through = std::min(Index{raft::quorum_value(log.members, shared_by)}, log.committed);
    if (through <= last) continue;
    confirmed.append(votes, through);
    return true;
  }
  return false;
}

/// Moves `confirmed` past entries that cannot be counted, because members have forgotten their votes for them.
bool Tally::catch_up(const LeaderLog& log, Votes& confirmed) const {
  const Index last = confirmed.last();
  for (const auto& [id, report] : reports_) {
    const Standing& standing = report.standing;
    const Votes& votes = report.votes;
    const bool contradicts = votes.digest_at(last) && !votes.meets(confirmed, last);
    if (contradicts || (standing.has_lost_data && accepts_lost_data_)) continue;
    if (const Index agreed = std::min({standing.agreed, votes.last(), log.committed});
        agreed > last && votes.meets(confirmed, last)) {
      confirmed.append(votes, agreed);
      return true;
    }
    const auto has_base = [&](NodeId voter) {
      const Report* const other = counting(log, voter);
      return other != nullptr && other->votes.meets(report.votes, report.votes.base().index);
    };
    const bool is_base_newer = votes.base().index > std::max(last, standing.confirmed.index);
    const DigestAt known = is_base_newer && is_majority(log.members, has_base) ? votes.base() : standing.confirmed;
    if (known.index <= last || known.index > log.committed) continue;
    confirmed.reset(known);
    return true;
  }
  return false;
}

/// Adds the votes that catch_up() has skipped, once a majority shows them. Without them, the leader needs records to check its
/// results, and the member that knew the digest may be the only one that had those.
void Tally::fill_gap(const LeaderLog& log, Votes& confirmed) const {
  const Index base = confirmed.base().index;
  if (base <= log.agreed) return;
  for (const auto& [id, candidate] : reports_) {
    const Votes& votes = candidate.votes;
    const auto shares = [&](NodeId voter) {
      const Report* const other = counting(log, voter);
      return other != nullptr && votes.equal_after(other->votes, log.agreed) >= base;
    };
    if (!votes.meets(confirmed, base) || !is_majority(log.members, shares)) continue;
    Votes whole;
    whole.assign(votes, log.agreed, base);
    whole.append(confirmed, confirmed.last());
    confirmed = std::move(whole);
    return;
  }
}

void Tally::count(const LeaderLog& log, Votes& confirmed) {
  std::erase_if(reports_, [&](const auto& one) { return !log.members.contains(one.first); });
  if (!log.knows_decisions) return;
  [[maybe_unused]] const Index before = confirmed.last();
  while (count_next(log, confirmed) || catch_up(log, confirmed)) continue;
  FLOTILLA_ASSERT(confirmed.last() >= before && confirmed.last() <= std::max(before, log.committed));
  fill_gap(log, confirmed);
  for (auto& [id, report] : reports_) {
    const bool may_fill_gap = confirmed.base().index > log.agreed && report.votes.base().index <= log.agreed;
    report.votes.forget_through(may_fill_gap ? log.agreed : confirmed.last());
  }
}

Dispute Tally::dispute(const LeaderLog& log, const Votes& confirmed, const std::function<bool(NodeId)>& answers,
                       Index unwanted) const {
  const Index entry = confirmed.last().next();
  Dispute dispute{.entry = entry};
  if (!log.knows_decisions || entry > log.committed) return dispute;
  std::map<NodeId, Ballot> ballots;
  std::optional<Vote> first;
  bool has_conflict = false;
  bool is_fixed = false;
  bool are_all_fixed = true;
  for (const NodeId id : log.members.ids()) {
    if (!log.members.is_voter(id)) continue;
    Ballot& ballot = ballots[id];
    const Report* const report = counting(log, id);
    const Standing standing = report == nullptr ? Standing() : report->standing;
    // A member that has differed before this entry was in no majority for it. It votes again once it is corrected.
    const bool continues = report != nullptr && report->votes.meets(confirmed, entry.previous());
    const bool holds = continues && standing.held == entry;
    if (continues && report->votes.has(entry)) ballot.vote = report->votes.at(entry);
    ballot.may_have_voted = report == nullptr || !standing.is_complete ||
                            std::max(standing.unsure_through, report->votes.base().index) >= entry;
    ballot.may_yet_vote = !holds && answers(id);
    if (!first) first = ballot.vote;
    has_conflict = has_conflict || holds || (ballot.vote && ballot.vote != first);
    is_fixed = is_fixed || standing.fixed_through >= entry;
    // Such votes may begin at different entries, so that they never meet in a conflict.
    are_all_fixed = are_all_fixed && (standing.fixed_through >= entry || !answers(id));
    if (!ballot.vote && !holds) dispute.missing.push_back(id);
    if (holds && standing.crashed_build == 0) dispute.lacking.push_back(id);
    if (holds && standing.crashed_build != 0 && !std::ranges::contains(dispute.crashed_builds, standing.crashed_build))
      dispute.crashed_builds.push_back(standing.crashed_build);
  }
  if (is_fixed) {
    if (has_conflict || are_all_fixed) dispute.ruling = Dispute::Ruling::fixed;
  } else if (has_conflict) {
    // No other leader can have confirmed an entry of this term before this one.
    const bool may_fail =
        entry >= log.term_start || entry == unwanted || !can_win(log.members, ballots, &Ballot::may_have_voted);
    dispute.ruling = !may_fail                                              ? Dispute::Ruling::wait
                     : can_win(log.members, ballots, &Ballot::may_yet_vote) ? Dispute::Ruling::overdue
                                                                            : Dispute::Ruling::hopeless;
  }
  return dispute;
}

bool Tally::have_agreed(const raft::Configuration& voters, Index entry) const {
  return is_majority(voters, [&](NodeId id) {
    const auto at = reports_.find(id);
    return at != reports_.end() && !at->second.standing.is_void && at->second.standing.agreed >= entry;
  });
}

}  // namespace flotilla::agreement
