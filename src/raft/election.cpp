// Elections (thesis 3.4) and pre-votes (9.6).
#include <algorithm>

#include "base/assert.hpp"
#include "raft/state.hpp"

namespace flotilla::raft {

namespace {

/// See Core::set_reluctant().
constexpr unsigned reluctance = 10;

}  // namespace

std::optional<bool> Candidate::vote_of(NodeId id) const {
  const auto at = std::find_if(votes.begin(), votes.end(), [id](const auto& vote) { return vote.first == id; });
  if (at == votes.end()) return std::nullopt;
  return at->second;
}

void Candidate::record(NodeId id, bool granted) {
  if (!vote_of(id).has_value()) votes.emplace_back(id, granted);
}

void Core::State::reset_election_timer() {
  election_ticks = 0;
  election_timeout = options.election_ticks + static_cast<unsigned>(random.below(options.election_ticks));
  FLOTILLA_ASSERT(election_timeout >= options.election_ticks);
  FLOTILLA_ASSERT(election_timeout < 2 * options.election_ticks);
  if (reluctant) election_timeout *= reluctance;
}

/// A vote waits for a disk. If that takes longer than the timeout, no election would ever end. So after some in vain, each
/// gets twice as much time. Pre-votes keep their pace, so a cluster recovers quickly once a majority is back.
void Core::State::reset_timer_after_vote() {
  constexpr unsigned usual_votes = 3;
  constexpr unsigned doublings_max = 3;
  reset_election_timer();
  votes_in_vain = std::min(votes_in_vain + 1, usual_votes + doublings_max);
  if (votes_in_vain > usual_votes && !reluctant) election_timeout <<= votes_in_vain - usual_votes;
}

void Core::State::tick_election() {
  FLOTILLA_ASSERT(leading() == nullptr);
  ++election_ticks;
  const bool overdue = leader_ended && !reluctant && election_ticks >= ended_leader_timeout();
  if (election_ticks < election_timeout && !overdue) return;
  if (own_vote_waits()) {
    reset_election_timer();
  } else if (may_campaign()) {
    start_pre_vote();
  } else {
    become_follower(term, NodeId{});
  }
}

/// A voter may become leader. So may a member that an uncommitted configuration removes: it may be the only member with
/// that configuration, and then no other member can be elected.
bool Core::State::may_campaign() const {
  if (offer.has_value()) return false;
  const NodeId self = options.id;
  return std::any_of(configurations.begin(), configurations.end(),
                     [self](const ConfigurationAt& at) { return at.configuration.is_voter(self); });
}

/// The election timeout after the process of the leader has ended. If it is still alive, its next heartbeat comes
/// earlier. The members stand for election one after the other, in the order of their ids, so that they share no votes.
unsigned Core::State::ended_leader_timeout() const {
  const std::vector<NodeId> members = configuration().ids();
  const auto before = std::count_if(members.begin(), members.end(), [this](NodeId id) {
    return id < options.id && id != leader_id && configuration().is_voter(id);
  });
  return (2 + static_cast<unsigned>(before)) * options.heartbeat_ticks;
}

/// Whether a leader seems to be alive.
bool Core::State::sticky() const {
  const unsigned patience = leader_ended ? options.heartbeat_ticks + 1 : options.election_ticks;
  return leading() != nullptr || (leader_id && election_ticks < patience);
}

void Core::State::campaign() {
  if (leading() == nullptr && may_campaign()) start_pre_vote();
}

void Core::State::start_pre_vote() {
  FLOTILLA_ASSERT(may_campaign());
  become_follower(term, NodeId{});
  Candidate candidate;
  candidate.pre = true;
  candidate.record(options.id, true);
  role_state = std::move(candidate);
  ask_for_votes(true, false);
  count_votes();
}

void Core::State::start_election(bool ordered_by_leader) {
  FLOTILLA_ASSERT(may_campaign());
  FLOTILLA_ASSERT(leading() == nullptr);
  step_down(term.next(), NodeId{});
  reset_timer_after_vote();
  voted_for = options.id;
  Candidate candidate;
  candidate.pre = false;
  candidate.vote_sequence = log_writes.taken() + 1;
  role_state = std::move(candidate);
  ask_for_votes(false, ordered_by_leader);
}

/// The requests wait until this member's term, vote and whole log are durable. Otherwise the member could crash and win
/// the same term again, or be elected for entries that it then loses.
void Core::State::ask_for_votes(bool pre, bool ordered_by_leader) {
  const VoteRequest request{
      .pre = pre, .transfer = ordered_by_leader, .last_index = last_index(), .last_term = tail.last_term()};
  const Term asked = pre ? term.next() : term;
  for (NodeId id : configuration().ids()) {
    if (id == options.id || !configuration().is_voter(id)) continue;
    gated.push_back(Message{options.id, id, asked, request});
  }
}

/// While the disk completes nothing, another election would only raise the term.
bool Core::State::own_vote_waits() const {
  const auto* candidate = std::get_if<Candidate>(&role_state);
  return candidate != nullptr && !candidate->pre && log_writes.persisted() < candidate->vote_sequence;
}

void Core::State::own_vote_durable() {
  auto* candidate = std::get_if<Candidate>(&role_state);
  if (candidate == nullptr || candidate->pre) return;
  if (log_writes.persisted() < candidate->vote_sequence) return;
  FLOTILLA_ASSERT(voted_for == options.id);
  candidate->record(options.id, true);
  count_votes();
}

void Core::State::count_votes() {
  const auto* candidate = std::get_if<Candidate>(&role_state);
  FLOTILLA_ASSERT(candidate != nullptr);
  const auto vote_of = [candidate](NodeId id) { return candidate->vote_of(id); };
  switch (quorum_vote(configuration(), vote_of)) {
    case VoteResult::pending: return;
    case VoteResult::won: return candidate->pre ? start_election(false) : become_leader();
    case VoteResult::lost: return become_follower(term, NodeId{});
  }
}

/// Takes time for each member, but not for each entry. The first append must leave before any election timeout, however
/// long the log is.
void Core::State::become_leader() {
  FLOTILLA_ASSERT(voted_for == options.id);
  FLOTILLA_ASSERT(tail.last_term() < term);
  Leader leader;
  leader.term_start = last_index().next();
  leader.commit_before_tick = commit_index;
  for (NodeId id : configuration().ids()) {
    if (id != options.id) leader.progress.emplace_back(id, last_index().next());
  }
  role_state = std::move(leader);
  leader_id = options.id;
  votes_in_vain = 0;
  append(EntryType::noop, SharedBytes{}, tail.last_time());
}

void Core::State::handle(const Message& envelope, const VoteRequest& request) {
  if (request.pre) return handle_pre_vote(envelope, request);
  FLOTILLA_ASSERT(envelope.term == term);
  const bool free_to_vote = voted_for == envelope.from || (!voted_for && !leader_id);
  if (!free_to_vote || !is_up_to_date(request.last_index, request.last_term)) {
    send(envelope.from, VoteReply{.pre = false, .granted = false});
    return;
  }
  if (voted_for != envelope.from) {
    voted_for = envelope.from;
    hard_state_dirty = true;
    reset_timer_after_vote();
  }
  send_after_sync(envelope.from, VoteReply{.pre = false, .granted = true});
}

/// A pre-vote changes nothing here, but the answer still waits for the disk. If this member cannot store a vote, it
/// must not encourage others to raise their terms. Any member answers, voter or not, because the candidate may have a
/// newer configuration.
void Core::State::handle_pre_vote(const Message& envelope, const VoteRequest& request) {
  const bool granted = envelope.term > term && !sticky() && is_up_to_date(request.last_index, request.last_term);
  const Term answered = granted ? envelope.term : term;
  // A refusal has a term: in term 0 no leader is known and no log is longer, so nothing is refused.
  FLOTILLA_ASSERT(answered);
  gated.push_back(Message{options.id, envelope.from, answered, VoteReply{.pre = true, .granted = granted}});
}

void Core::State::handle(const Message& envelope, const VoteReply& reply) {
  auto* candidate = std::get_if<Candidate>(&role_state);
  const Term expected = reply.pre && reply.granted ? term.next() : term;
  if (candidate == nullptr || candidate->pre != reply.pre || envelope.term != expected) return ignore();
  if (!configuration().is_voter(envelope.from)) return ignore();
  candidate->record(envelope.from, reply.granted);
  count_votes();
}

/// Whether a log that ends with this entry is at least as up-to-date as this member's log (thesis 3.6.1).
bool Core::State::is_up_to_date(Index index, Term index_term) const {
  if (index_term != tail.last_term()) return index_term > tail.last_term();
  return index >= last_index();
}

}  // namespace flotilla::raft
