// Snapshots for followers that need entries which the log no longer has (thesis 5). The bytes travel outside the core.
// The leader sends them, then announces the snapshot, and then the follower installs it. Each step may fail and be
// repeated.
#include <algorithm>
#include <utility>

#include "base/assert.hpp"
#include "raft/state.hpp"

namespace flotilla::raft {

// --- The leader

void Core::State::need_snapshot(Progress& to) {
  // After a failed snapshot the leader waits before it sends another. Every answer of the follower leads here until
  // then.
  if (to.snapshot_retry_ticks > 0) return to.probe_again();
  to.enter_snapshot();
  FLOTILLA_ASSERT(to.mode() == ProgressMode::snapshot);
  snapshot_sends.push_back(SnapshotSend{to.id()});
}

bool Core::State::starts_with_snapshot(const Progress& to) const {
  return to.next_index() == Index{1} && options.learners_start_with_snapshot && may_have_commands && applied_index &&
         !configuration().is_voter(to.id());
}

void Core::State::snapshot_sent(NodeId member, const SnapshotMeta& meta) {
  FLOTILLA_ASSERT(meta.index && meta.term);
  FLOTILLA_ASSERT(meta.configuration_index <= meta.index);
  Progress* to = progress_of(member);
  // The answer may belong to an earlier leadership, or the follower has caught up or was removed since.
  if (to == nullptr || to->mode() != ProgressMode::snapshot) return;
  // The log was trimmed beyond the snapshot, so the follower could not continue from it.
  if (meta.index.next() < first_index || meta.index > commit_index) return snapshot_failed(member);
  to->snapshot = meta;
  announce_snapshot(*to);
}

void Core::State::announce_snapshot(Progress& to) {
  FLOTILLA_ASSERT(to.snapshot.has_value());
  to.stalled_ticks = 0;
  send(to.id(), SnapshotRequest{to.snapshot->index, to.snapshot->term, to.snapshot->configuration});
}

void Core::State::snapshot_failed(NodeId member) {
  Progress* to = progress_of(member);
  if (to == nullptr || to->mode() != ProgressMode::snapshot) return;
  to->leave_snapshot();
  to->snapshot_retry_ticks = options.election_ticks;
}

void Core::State::handle(const Message& envelope, const SnapshotReply& reply) {
  Progress* from = progress_of(envelope.from);
  if (from == nullptr) return ignore();
  from->silent_ticks = 0;
  if (!reply.accepted) return snapshot_failed(envelope.from);
  follower_accepted(*from, reply.match_index);
  // The follower has installed the snapshot, but the log was trimmed beyond it since.
  Progress* still = progress_of(envelope.from);
  if (still != nullptr && still->mode() == ProgressMode::snapshot) snapshot_failed(envelope.from);
}

void Core::State::trimmed(Index index) {
  FLOTILLA_ASSERT(index);
  FLOTILLA_ASSERT(index <= applied_index.next());
  first_index = std::max(first_index, index);
  // The term before the oldest entry is needed to send that entry.
  tail.forget_terms(first_index.previous());
}

// --- The follower

void Core::State::handle(const Message& envelope, const SnapshotRequest& request) {
  const bool possible = request.index && request.index_term && request.index_term <= envelope.term;
  if (!possible || !valid(request.configuration) || !hear_leader(envelope.from)) return ignore();
  // Only one snapshot is installed at a time. The leader will announce this one again.
  if (offer.has_value()) return;
  const bool in_log = tail.term_at(request.index) == request.index_term;
  if (request.index > commit_index && !in_log) {
    offer = SnapshotOffer{envelope.from, request.index, request.index_term, request.configuration};
    offer_dirty = true;
    return;
  }
  // This member has all of these entries. At most, it learns that they are committed.
  commit_to(request.index);
  send_after_sync(envelope.from, SnapshotReply{.accepted = true, .match_index = request.index});
}

/// `meta` was read from a file that another member sent, so every field is checked.
bool Core::State::possible(const SnapshotMeta& meta) const {
  if (!meta.index || meta.index.value > number_max) return false;
  if (!meta.term || !reachable(meta.term)) return false;
  if (meta.configuration_index > meta.index || !valid(meta.configuration)) return false;
  // Terms never decrease along the log.
  return meta.index <= commit_index || meta.term >= tail.term_at(commit_index).value_or(Term{});
}

void Core::State::snapshot_installed(const SnapshotMeta& meta) {
  FLOTILLA_ASSERT(leading() == nullptr);
  if (!possible(meta)) {
    ignore();
    return snapshot_refused();
  }
  // The snapshot may be newer than the offer, and come from a leader that this member has not heard of.
  if (meta.term > term) become_follower(meta.term, NodeId{});
  FLOTILLA_ASSERT(meta.term <= term);
  offer.reset();
  offer_dirty = false;
  // An older state never replaces a newer one.
  if (meta.index > commit_index) {
    if (tail.term_at(meta.index) == meta.term) {
      commit_to(meta.index);
    } else {
      reset_log(meta);
    }
    delivered_index = std::max(delivered_index, meta.index);
    applied_index = std::max(applied_index, meta.index);
    backlog.applied(applied_index);
  }
  if (leader_id) send_after_sync(leader_id, SnapshotReply{.accepted = true, .match_index = meta.index});
}

void Core::State::reset_log(const SnapshotMeta& meta) {
  FLOTILLA_ASSERT(meta.configuration_index <= meta.index);
  tail.reset(meta.index, meta.term, meta.time);
  log_writes.reset(meta.index);
  matched_index = std::min(matched_index, meta.index);
  configurations.assign(1, ConfigurationAt{meta.configuration_index, meta.configuration});
  configuration_dirty = true;
  commit_index = meta.index;
  first_index = meta.index.next();
  log_restart = meta;
  if (std::holds_alternative<Candidate>(role_state)) become_follower(term, NodeId{});
  FLOTILLA_ASSERT(last_index() == meta.index);
}

void Core::State::snapshot_refused() {
  if (!offer.has_value()) return;
  offer.reset();
  offer_dirty = false;
  if (leader_id) send(leader_id, SnapshotReply{.accepted = false, .match_index = {}});
}

}  // namespace flotilla::raft
