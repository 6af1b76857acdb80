#include "member/apply/tally.hpp"

#include <algorithm>
#include <functional>
#include <limits>
#include <utility>

#include "base/log_sink.hpp"
#include "raft/quorum.hpp"

namespace flotilla::member {
namespace {

constexpr Index every_index{std::numeric_limits<std::uint64_t>::max()};

bool settles(const std::optional<state::Decision>& decision) {
  return decision && decision->kind != state::Decision::Kind::reopen;
}

bool have_same_voters(const raft::Configuration& one, const raft::Configuration& other) {
  const auto are_voters_of = [](const raft::Configuration& some, const raft::Configuration& all) {
    return std::ranges::all_of(some.members,
                               [&](const MemberInfo& line) { return !line.voter || all.is_voter(line.id); });
  };
  return !one.joint() && !other.joint() && are_voters_of(one, other) && are_voters_of(other, one);
}

}  // namespace

void Tally::heard(NodeId member, const services::VoteReport& report) {
  FLOTILLA_ASSERT_ON(loop_);
  // A member that is joining may not know the others yet. So unknown ones are dropped only if they take too much room.
  if (peers_.size() > 2 * raft::members_max)
    std::erase_if(peers_, [this](const auto& peer) { return !core_.configuration().contains(peer.first); });
  Peer& peer = peers_[member];
  if (report.begins_anew) peer = {};
  peer.standing = report.standing;
  // The operator has given up the results that no replay can repeat, so the votes for them must not outvote this member.
  if (options_.accept_changed_replay && peer.standing.has_lost_data) peer.standing.is_void = true;
  peer.votes.add(report.votes);
  peer.votes.keep_newest(core_.configuration().contains(member) ? state::OwnVotes::votes_max : 1);
}

void Tally::installed(const std::optional<services::Backing>& backing, Index last) {
  FLOTILLA_ASSERT_ON(loop_);
  count();
  if (!backing) return;
  if (choice_.index == backing->decision && choice_.entry <= last) adopted_ = {choice_.entry, choice_.digest};
  confirm(std::min(backing->confirmed, last));
}

void Tally::abstain(Index entry, std::uint64_t build) {
  abstains_ = entry;
  crashed_build_ = build;
}

const Tally::Peer* Tally::counting(NodeId member) const {
  const auto at = peers_.find(member);
  return at != peers_.end() && counts(at->second) && core_.configuration().contains(member) ? &at->second : nullptr;
}

void Tally::compare(Peer& peer) {
  const state::VoteChain& own = own_.chain;
  Index index = std::max({peer.shared.next(), own.first(), peer.votes.first()});
  for (; !peer.differs && own.has(index) && peer.votes.has(index); ++index) {
    const state::Vote& mine = own.at(index);
    const state::Vote& theirs = peer.votes.at(index);
    (mine.digest == theirs.digest ? peer.shared : peer.differs) = index;
    if (mine.result != theirs.result && mine.result != 0 && theirs.result != 0 && !peer.differs &&
        index > votes_.released())
      differing_results_.emplace(index, loop_.now());
  }
}

void Tally::count() {
  FLOTILLA_ASSERT_ON(loop_);
  const std::uint64_t database = own_.database;
  const Index confirmed_before = own_.confirmed;
  votes_.update(own_);
  if (own_.database != database) {
    differing_results_.clear();
    adopted_ = {};
  }
  if (abstains_ <= own_.chain.last()) abstains_ = {};  // a snapshot has overtaken it
  if (settles(decisions_.newest()) && choice_.index != decisions_.epoch()) choice_ = *decisions_.newest();
  overruled_at_ = overruled_by_decision();
  const bool may_confirm = !overruled_at_ && !is_void();
  if (overruled_at_) votes_.unconfirm(overruled_at_);
  for (auto& [id, peer] : peers_) {
    if (own_.database != database) peer.shared = peer.differs = {};
    compare(peer);
    if (!overruled_at_ && counting(id) != nullptr) overruled_at_ = overruled_by(peer);
  }
  if (may_confirm) {
    const Index confirmed = std::max(own_.confirmed, majority_index());
    votes_.confirm(own_.database, confirmed, check_results(confirmed));
    own_.confirmed = confirmed;
  }
  for (auto& [id, peer] : peers_) peer.votes.drop_before(std::min(own_.confirmed, votes_.released()));
  track_progress(confirmed_before);
}

void Tally::confirm(Index index) {
  FLOTILLA_ASSERT_ON(loop_);
  count();
  index = std::min(index, own_.chain.last());
  if (!overruled_at_ && !is_void()) votes_.confirm(own_.database, index, check_results(index));
}

/// A digest includes all digests before it, so a vote for an entry is also one for all earlier entries.
Index Tally::majority_index() const {
  const auto shared_by = [this](NodeId id) {
    const Peer* const peer = counting(id);
    return id == core_.id() ? own_.chain.last().value : peer == nullptr ? 0 : peer->shared.value;
  };
  Index index{raft::quorum_value(core_.configuration(), shared_by)};
  // This member may be unable to reach a majority, or one of those voters may have stopped since.
  for (const auto& [id, peer] : peers_) {
    if (counting(id) != nullptr) index = std::max(index, std::min(peer.shared, peer.standing.confirmed));
  }
  return index;
}

/// Returns how far answers may be released. A result that only a minority has computed must not reach a caller, because a
/// retry on another member would contradict it.
Index Tally::check_results(Index confirmed) {
  for (auto at = differing_results_.begin(); at != differing_results_.end() && at->first <= confirmed;) {
    const Index index = at->first;
    const auto agrees = [&](NodeId id) -> std::optional<bool> {
      if (id == core_.id()) return true;
      const Peer* const peer = counting(id);
      if (peer == nullptr || peer->shared < index || !peer->votes.has(index) || !own_.chain.has(index)) return {};
      return peer->votes.at(index).result == own_.chain.at(index).result;
    };
    const raft::VoteResult vote = raft::quorum_vote(core_.configuration(), agrees);
    if (vote == raft::VoteResult::pending && loop_.now() - at->second < options_.heartbeat_interval)
      return index.previous();
    if (vote != raft::VoteResult::won) {
      votes_.dispute_result(index);
      differing_result_lines_.write(
          loop_.now(), options_.log_sink, LogLevel::warning,
          "the members have computed the same writes for entry {}, but different results. Its "
          "command was edited without a new version, or is not deterministic",
          index.value);
    }
    at = differing_results_.erase(at);
  }
  return confirmed;
}

std::optional<std::uint64_t> Tally::own_digest_at(Index entry) const {
  return entry && entry == adopted_.index ? adopted_.digest : own_.chain.digest_at(entry);
}

bool Tally::has_named_data() const {
  const auto& decision = decisions_.newest();
  return decision && own_digest_at(decision->entry) == decision->digest;
}

Index Tally::overruled_by_decision() const {
  const auto& decision = decisions_.newest();
  if (!settles(decision)) return {};
  const bool cannot_get_there =
      abstains_ && abstains_ <= decision->entry && decision->kind == state::Decision::Kind::choose;
  return cannot_get_there || (own_digest_at(decision->entry) && !has_named_data()) ? decision->entry : Index();
}

Index Tally::overruled_by(const Peer& peer) const {
  const Index parting = peer.differs ? peer.differs : abstains_;
  return parting > own_.confirmed && parting <= peer.standing.confirmed ? parting : Index();
}

bool Tally::is_chosen(NodeId member) const {
  const auto& decision = decisions_.newest();
  if (!settles(decision)) return false;
  if (member == core_.id()) return !is_void() && has_named_data();
  const Peer* const peer = counting(member);
  return peer != nullptr && (peer->standing.has_named_data || peer->standing.confirmed >= decision->entry);
}

bool Tally::overrules(NodeId member) const {
  const Peer* const peer = counting(member);
  return peer != nullptr && (overruled_by(*peer) || (overruled_by_decision() && is_chosen(member)));
}

/// Returns the configurations in which a majority may confirm the first entry that is not confirmed, or none if this member does
/// not know them all.
std::vector<raft::Configuration> Tally::open_configurations() const {
  if (core_.configuration_index() <= own_.confirmed) return {core_.configuration()};
  auto at = own_.configurations->upper_bound(own_.confirmed);
  if (at == own_.configurations->begin()) return {};
  std::vector<raft::Configuration> open;
  for (--at; at != own_.configurations->end(); ++at) open.push_back(at->second);
  // The voters change again only after a confirmation, so any that this member has yet to apply are those of the newest one.
  open.push_back(core_.configuration());
  return open;
}

/// Whether a voter is known to differ or to abstain after the last confirmed entry.
bool Tally::has_conflict() const {
  return abstains_ > own_.confirmed || std::ranges::any_of(peers_, [this](const auto& one) {
           const auto& [id, peer] = one;
           return std::max(peer.differs, peer.standing.abstains) > own_.confirmed && core_.configuration().is_voter(id);
         });
}

void Tally::track_progress(Index confirmed_before) {
  const bool is_confirmed = own_.confirmed >= own_.chain.last() && !abstains_;
  if (is_confirmed || own_.confirmed != confirmed_before) unconfirmed_since_.reset();
  if (!is_confirmed && !unconfirmed_since_) unconfirmed_since_ = loop_.now();
  const raft::Configuration& members = core_.configuration();
  const Index index = core_.configuration_index();
  bool is_settled = index <= own_.confirmed;
  if (!is_settled) {
    const auto open = open_configurations();
    is_settled = !open.empty() && std::ranges::all_of(open, std::bind_front(have_same_voters, members));
  }
  // A decision has to count the former voters too, and a voter that has left would be absent for good.
  if (has_conflict()) is_settled = false;
  settled_configuration_ = !own_.voting.is_binding() ? every_index : is_settled ? index : Index();
}

services::Standing Tally::standing() const {
  const bool is_overruled = static_cast<bool>(overruled_by_decision());
  return {.decision = decisions_.epoch(),
          .confirmed = is_overruled ? Index() : own_.confirmed,
          .abstains = abstains_,
          .build = crashed_build_,
          .is_void = is_void() || is_overruled,
          .is_stuck = is_stuck(),
          .has_named_data = has_named_data(),
          .has_lost_data = has_lost_data_};
}

Dispute Tally::dispute() const {
  Dispute dispute{.entry = own_.confirmed.next()};
  const Index entry = dispute.entry;
  const auto& decision = decisions_.newest();
  if (decision && !settles(decision) && decision->entry == entry) dispute.reopened = decision->digest;
  const auto own = own_digest_at(entry);
  if (own && !is_void()) dispute.digests[core_.id()] = *own;
  if (abstains_ == entry && !is_void()) dispute.abstaining[core_.id()] = crashed_build_;
  for (const auto& [id, peer] : peers_) {
    // A member whose data has differed before this entry may replace it with any other.
    if (counting(id) == nullptr || std::max(peer.shared, peer.standing.confirmed) < own_.confirmed) continue;
    if (const auto digest = peer.shared >= entry ? own : peer.votes.digest_at(entry)) dispute.digests[id] = *digest;
    // The votes of a member begin with its last snapshot. Its earlier ones are those of any member that has the same data there.
    for (const auto& known : peers_) {
      const Peer& other = known.second;
      const Index first = peer.votes.first();
      if (first > entry && peer.votes.has(first) && other.votes.has(entry) &&
          other.votes.digest_at(first) == peer.votes.digest_at(first))
        dispute.digests[id] = other.votes.at(entry).digest;
    }
    if (dispute.reopened && peer.standing.has_named_data) dispute.digests[id] = *dispute.reopened;
    if (peer.standing.abstains == entry) dispute.abstaining[id] = peer.standing.build;
  }
  dispute.configurations = open_configurations();
  return dispute;
}

std::optional<services::Backing> Tally::backing_for(NodeId receiver) const {
  if (!own_.voting.is_binding()) return std::nullopt;
  const auto peer = peers_.find(receiver);
  const Index sample = peer == peers_.end()   ? Index()
                       : peer->second.differs ? peer->second.differs
                                              : peer->second.shared;
  return services::Backing{.confirmed = standing().confirmed,
                           .vote = own_.chain.has(sample) ? DigestAt{sample, own_.chain.at(sample).digest} : DigestAt(),
                           .decision = is_chosen(core_.id()) ? decisions_.epoch() : Index()};
}

Index Tally::needed_in_snapshot() const {
  const auto& decision = decisions_.newest();
  // An operator's choice also binds a member that has no vote for its entry, and so is not overruled.
  const bool is_chosen_by_operator =
      decision && decision->kind == state::Decision::Kind::choose && decision->is_by_operator;
  return std::max({own_.chain.last(), overruled_at_, is_chosen_by_operator ? decision->entry : Index()});
}

std::optional<Index> Tally::may_replace(const std::optional<services::Backing>& backing, Index last) const {
  // An outvoted member that knows where it was overruled must not take the data of a sender that is wrong there too.
  if (!backing || (is_wrong_ && !overruled_at_)) return every_index;
  const auto& decision = decisions_.newest();
  // A later decision may have counted on this member not to take the data that an earlier one has chosen.
  const bool is_decided = settles(decision) && backing->decision == decision->index && last >= decision->entry &&
                          !has_named_data() && (overruled_by_decision() || decision->is_by_operator) &&
                          !decisions_.has_later();
  if (is_decided) return every_index;
  const Index confirmed = std::min(backing->confirmed, last);
  // If an entry has failed, only the members that have not run it can get the data that counts.
  if (settles(decision) && own_.chain.last() < decision->entry && decision->entry <= last &&
      backing->decision != decision->index && confirmed < decision->entry)
    return std::nullopt;
  const auto own = backing->vote.index ? own_.chain.digest_at(backing->vote.index) : std::nullopt;
  const bool shares_vote = own == backing->vote.digest;
  if (own && !shares_vote && backing->vote.index <= confirmed) return every_index;
  if (const Index parting = overruled_at_ ? overruled_at_ : abstains_)
    return parting <= confirmed ? std::optional(every_index) : std::nullopt;
  if (confirmed < last && decisions_.has_later())
    return std::nullopt;  // this member may have acted on it before a restart
  const Index covered = std::max(confirmed, shares_vote ? std::min(backing->vote.index, last) : Index());
  return own_.chain.last() <= covered ? std::optional(covered) : std::nullopt;
}

}  // namespace flotilla::member
