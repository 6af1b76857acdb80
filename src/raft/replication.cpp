// Replication (thesis 3.5) and commitment (3.6), for leaders and followers.
#include <algorithm>
#include <utility>

#include "base/assert.hpp"
#include "flotilla/detail/cause.hpp"
#include "raft/state.hpp"

namespace flotilla::raft {

// --- The leader's log

Result<Core::Position> Core::State::propose(EntryType type, SharedBytes payload, std::uint64_t time,
                                            std::uint16_t revision) {
  if (leading() == nullptr)
    return fail(Errc::not_leader, "this member does not lead. Nothing was changed. Ask the leader",
                flotilla::detail::Cause::unchanged);
  if (leading()->transfer.has_value())
    return fail(Errc::proposal_dropped, "leadership is being transferred. Nothing was changed. Ask the next leader",
                flotilla::detail::Cause::unchanged);
  if (payload.size() > options.payload_bytes_max)
    return fail(Errc::entry_too_large, "the payload is larger than a log entry may be. It was not appended");
  // A payload that is too large by itself is taken while nothing else waits.
  const std::uint64_t waiting = uncommitted_bytes();
  if (waiting > 0 && waiting + record_header_bytes + payload.size() > options.uncommitted_bytes_max) {
    return fail(Errc::overloaded, "too many bytes wait for a majority. Nothing was appended. Try again later");
  }
  const auto exceeds = [&](std::uint64_t bytes, std::size_t bytes_max) {
    return bytes > 0 && bytes + record_header_bytes + payload.size() > bytes_max;
  };
  // An empty entry may carry the decision without which nothing more is applied.
  if (type != EntryType::noop &&
      (exceeds(behind_bytes(), options.unapplied_bytes_max) ||
       exceeds(bytes_between(log_writes.stable_index(), last_index()), options.uncommitted_bytes_max))) {
    return fail(Errc::overloaded,
                "too many bytes wait for this member's applier or disk. Nothing was appended. Try again later");
  }
  return Position{term, append(type, std::move(payload), time, revision)};
}

Index Core::State::append(EntryType type, SharedBytes payload, std::uint64_t time, std::uint16_t revision) {
  FLOTILLA_ASSERT(leading() != nullptr);
  FLOTILLA_ASSERT(tail.last_term() <= term);
  Entry entry{term, last_index().next(), type, std::max(time, tail.last_time()), 0, std::move(payload), revision};
  seal(entry);
  may_have_commands |= entry.type == EntryType::command;
  tail.append(std::move(entry));
  leading()->flush = true;
  return last_index();
}

std::uint64_t Core::State::uncommitted_bytes() const {
  return tail.bytes(commit_index, last_index());
}

/// Bytes that are not yet applied or not yet durable here, even if a majority has them.
std::uint64_t Core::State::behind_bytes() const {
  return bytes_between(std::min(applied_index, log_writes.stable_index()), last_index());
}

// --- The follower

bool Core::State::plausible(const Message& envelope, const AppendRequest& request) const {
  // An index without a term is an error. It never means term 0.
  if (!request.prev_index != !request.prev_term || request.prev_term > envelope.term) return false;
  Index index = request.prev_index;
  Term at_least = std::max(request.prev_term, Term{1});
  for (const Entry& entry : request.entries) {
    if (entry.index != index.next() || entry.term < at_least || entry.term > envelope.term) return false;
    if (entry.payload.size() > options.payload_bytes_max) return false;
    if (entry.type == EntryType::configuration) {
      const std::optional<Configuration> configuration = decode_configuration(entry.payload.view());
      if (!configuration.has_value() || !valid(*configuration)) return false;
    }
    index = entry.index;
    at_least = entry.term;
  }
  return true;
}

void Core::State::handle(const Message& envelope, AppendRequest& request) {
  if (!plausible(envelope, request) || !hear_leader(envelope.from)) return ignore();
  // A snapshot is about to replace the log. The leader will try again.
  if (offer.has_value()) return;
  if (overfull()) {  // an empty entry may carry the decision without which nothing more is applied
    const auto has_work = [](const Entry& entry) { return entry.type != EntryType::noop; };
    request.entries.erase(std::ranges::find_if(request.entries, has_work), request.entries.end());
  }
  accept(envelope, request);
}

/// Too many bytes wait to be applied here. Every answer tells the leader so.
bool Core::State::overfull() const {
  return bytes_between(applied_index, commit_index) > options.unapplied_bytes_max;
}

void Core::State::accept(const Message& envelope, AppendRequest& request) {
  const Index through = request.prev_index + request.entries.size();
  if (contradicts_committed(envelope.from, request)) return ignore();
  // Committed entries are the same on every member, also where this log no longer has them.
  if (through <= commit_index) return acknowledge(envelope.from, commit_index);
  FLOTILLA_ASSERT(matched_leader == envelope.from);
  if (request.prev_index < commit_index) {
    const auto known = static_cast<std::size_t>(commit_index - request.prev_index);
    request.entries.erase(request.entries.begin(), request.entries.begin() + static_cast<std::ptrdiff_t>(known));
  } else if (tail.term_at(request.prev_index) != request.prev_term) {
    if (request.prev_index <= acknowledged && configuration().contains(envelope.from)) forgotten = request.prev_index;
    return reject(envelope.from, request.prev_index);
  }
  append_new(request.entries);
  FLOTILLA_ASSERT(last_index() >= through);
  matched_index = std::max(matched_index, through);
  // After `through`, this log may still differ from the leader's.
  commit_to(std::min(request.commit_index, through));
  acknowledge(envelope.from, through);
}

/// A leader without a committed entry, or with another one, shows that a majority of the disks has lost data. A process
/// that is not a member shows nothing.
bool Core::State::contradicts_committed(NodeId leader, const AppendRequest& request) {
  const Index last = std::min(commit_index, request.prev_index + request.entries.size());
  if (last < request.prev_index) return false;
  const Term theirs =
      last == request.prev_index ? request.prev_term : request.entries[last - request.prev_index - 1].term;
  const std::optional<Term> ours = tail.term_at(last);
  // Terms never decrease along the log. So an entry that has left this log was not of a later term than the oldest known
  // one, which is also committed.
  const Term oldest = *tail.term_at(tail.known_first_index());
  if (ours.has_value() ? *ours == theirs : theirs <= oldest) return false;
  if (configuration().contains(leader)) {
    contradicted = last;
  } else {
    false_leader = leader;
  }
  return true;
}

/// Skips the entries that the log has, and truncates only where it differs. Otherwise a late or repeated request could
/// remove entries that were acknowledged after it was sent.
void Core::State::append_new(std::vector<Entry>& entries) {
  auto entry = entries.begin();
  while (entry != entries.end() && tail.term_at(entry->index) == entry->term) ++entry;
  if (entry == entries.end()) return;
  if (entry->index <= last_index()) truncate(entry->index.previous());
  for (; entry != entries.end(); ++entry) {
    const Index index = entry->index;
    std::optional<Configuration> configuration;
    if (entry->type == EntryType::configuration) configuration = decode_configuration(entry->payload.view());
    may_have_commands |= entry->type == EntryType::command;
    tail.append(std::move(*entry));
    if (configuration.has_value()) adopt(index, std::move(*configuration));
  }
}

void Core::State::truncate(Index last_kept) {
  FLOTILLA_ASSERT(leading() == nullptr);
  FLOTILLA_ASSERT(last_kept >= commit_index);
  matched_index = std::min(matched_index, last_kept);
  tail.truncate(last_kept);
  log_writes.truncate(last_kept);
  drop_configurations_after(last_kept);
}

void Core::State::acknowledge(NodeId leader, Index match_index) {
  FLOTILLA_ASSERT(match_index <= last_index());
  AppendReply reply;
  reply.accepted = true;
  reply.match_index = match_index;
  if (overfull()) reply.rejected_index = match_index.next();
  if (match_index <= log_writes.stable_index()) {
    send(leader, reply);
  } else {
    send_after_sync(leader, reply);
  }
}

void Core::State::reject(NodeId leader, Index prev_index) {
  FLOTILLA_ASSERT(prev_index > commit_index);
  AppendReply reply;
  reply.rejected_index = prev_index;
  reply.last_index = last_index();
  if (prev_index <= last_index()) {
    reply.conflict_term = *tail.term_at(prev_index);
    reply.conflict_index = std::max(tail.first_of_term(prev_index), commit_index.next());
  }
  send(leader, reply);
}

/// A heartbeat names an entry that is committed and that this member has acknowledged as durable. An intact member has
/// that entry forever: every later leader has it, so none replaces it, and an installed snapshot includes it. Only a
/// disk that lost data can lack it. This is also true of the older entry that a late or repeated heartbeat names, so
/// such a heartbeat cannot stop an intact member.
void Core::State::compare_with_acknowledged(Index index) {
  acknowledged = std::max(acknowledged, index);
  if (acknowledged > last_index()) forgotten = acknowledged;
}

void Core::State::handle(const Message& envelope, const Heartbeat& heartbeat) {
  if (!hear_leader(envelope.from)) return ignore();
  if (configuration().contains(envelope.from)) compare_with_acknowledged(heartbeat.commit_index);
  // The leader remembers that this log matched its own, but this disk may have lost data since.
  commit_to(std::min(heartbeat.commit_index, matched_index));
  // After a restart this member does not know how far its log matches. It makes the leader probe again.
  if (heartbeat.commit_index > commit_index && !offer.has_value()) reject(envelope.from, heartbeat.commit_index);
  send(envelope.from, HeartbeatReply{.read_round = heartbeat.read_round});
}

/// The answer keeps the leader from stepping down. It names no read round, so it confirms no read.
void Core::State::leader_is_sending() {
  if (election_ticks < options.heartbeat_ticks || !leader_id || !hear_leader(leader_id)) return;
  send(leader_id, HeartbeatReply{});
}

// --- The leader's view of its followers

Progress* Core::State::progress_of(NodeId id) {
  return const_cast<Progress*>(std::as_const(*this).progress_of(id));
}

const Progress* Core::State::progress_of(NodeId id) const {
  if (leading() == nullptr) return nullptr;
  const auto& progress = leading()->progress;
  const auto at =
      std::find_if(progress.begin(), progress.end(), [id](const Progress& follower) { return follower.id() == id; });
  return at == progress.end() ? nullptr : &*at;
}

void Core::State::handle(const Message& envelope, const AppendReply& reply) {
  Progress* from = progress_of(envelope.from);
  if (from == nullptr) return ignore();
  from->silent_ticks = 0;
  if (reply.accepted) {
    follower_accepted(*from, reply.match_index);
    // The follower takes no more entries now. It gets none until it accepts a probe, which follows each heartbeat.
    if (Progress* full = reply.rejected_index ? progress_of(envelope.from) : nullptr) full->probe_again();
    return;
  }
  if (reply.rejected_index <= from->match_index() || reply.last_index < from->match_index()) {
    return doubt(*from, reply);
  }
  if (from->rejected(reply.rejected_index, back_off(reply))) leading()->flush = true;
}

/// Whether this rejection contradicts what the follower has acknowledged in this term.
bool Core::State::contradicts(const Progress& follower, const AppendReply& reply) const {
  if (reply.last_index < follower.match_index()) return true;
  FLOTILLA_ASSERT(reply.rejected_index <= follower.match_index());
  if (!reply.conflict_term) return false;
  const std::optional<Term> ours = tail.term_at(reply.rejected_index);
  return ours.has_value() && *ours != reply.conflict_term;
}

/// The rejection may be late, the follower may have restarted and not know how far it matches, or its disk may have
/// lost data. An append that ends at match_index tells these cases apart, because an intact follower can only accept
/// it.
void Core::State::doubt(Progress& follower, const AppendReply& reply) {
  FLOTILLA_ASSERT(!reply.accepted);
  if (!follower.match_index()) return;
  // Such a follower is asked again after each heartbeat. Answering each rejection as well would never end.
  if (follower.rolled_back) return;
  follower.rolled_back = contradicts(follower, reply);
  ask_to_confirm(follower);
}

void Core::State::ask_to_confirm(Progress& follower) {
  if (follower.mode() == ProgressMode::snapshot) return;
  const std::optional<Term> match_term = tail.term_at(follower.match_index());
  // The log no longer reaches back that far, so the follower needs a snapshot anyway.
  if (!match_term.has_value()) return need_snapshot(follower);
  FLOTILLA_ASSERT(follower.match_index());
  send(follower.id(), AppendRequest{follower.match_index(), *match_term, commit_index, {}});
}

/// Where the logs may match. It gets lower with every rejection, and skips at least one term of this log each time.
Index Core::State::back_off(const AppendReply& reply) const {
  if (!reply.conflict_term) return reply.last_index.next();
  FLOTILLA_ASSERT(reply.rejected_index);
  const std::optional<Index> last = tail.last_not_above(reply.conflict_term, reply.rejected_index.previous());
  if (!last.has_value()) return reply.conflict_index;
  // The follower's entries from conflict_index on have conflict_term, so they can only match entries of that term.
  if (*last < reply.conflict_index || tail.term_at(*last) == reply.conflict_term) return last->next();
  return reply.conflict_index;
}

void Core::State::follower_accepted(Progress& from, Index match_index) {
  if (match_index > last_index()) {
    // Usually, the follower finds out that this log contradicts its own when it hears where this one ends.
    ahead = from.id();
    from.probe_from(last_index().next());
    return ignore();
  }
  const NodeId id = from.id();
  const bool confirmed = from.rolled_back && match_index >= from.match_index();
  if (confirmed) from.rolled_back = false;
  const bool news = from.accepted(match_index) || confirmed;
  if (from.mode() == ProgressMode::snapshot && from.match_index().next() >= first_index) {
    from.leave_snapshot();
    from.accepted(from.match_index());
  }
  leading()->flush = true;
  if (news) advance_commit();
  // The commit may have ended this leadership.
  if (const Progress* still = progress_of(id)) continue_transfer(*still);
}

void Core::State::handle(const Message& envelope, const HeartbeatReply& reply) {
  Progress* from = progress_of(envelope.from);
  if (from == nullptr || reply.read_round > leading()->read_round) return ignore();
  from->silent_ticks = 0;
  from->read_round = std::max(from->read_round, reply.read_round);
  if (from->rolled_back) return ask_to_confirm(*from);
  // The follower lives, but the last probe or its answer may be lost. Probes again, without entries.
  if (from->mode() == ProgressMode::probe && from->paused()) send_append(*from, false);
  confirm_reads();
}

// --- Commitment

void Core::State::commit_to(Index index) {
  if (index <= commit_index) return;
  FLOTILLA_ASSERT(index <= last_index());
  commit_index = index;
  drop_old_configurations();
}

void Core::State::advance_commit() {
  FLOTILLA_ASSERT(leading() != nullptr);
  const auto match_of = [this](NodeId id) {
    if (id == options.id) return log_writes.stable_index().value;
    const Progress* member = progress_of(id);
    FLOTILLA_ASSERT(member != nullptr);
    return member->rolled_back ? 0 : member->match_index().value;
  };
  const Index reached{quorum_value(configuration(), match_of)};
  // An entry of an earlier term is committed only through an entry of this term after it (thesis 3.6.2).
  if (reached <= commit_index || tail.term_at(reached) != term) return;
  commit_to(reached);
  leading()->flush = true;
  follow_configuration();
}

// --- Sending

void Core::State::flush() {
  FLOTILLA_ASSERT(leading() != nullptr);
  leading()->flush = false;
  for (Progress& to : leading()->progress) replicate(to);
}

void Core::State::replicate(Progress& to) {
  if (to.mode() == ProgressMode::snapshot || to.rolled_back) return;
  while (to.next_index() <= last_index() && to.may_append(inflight_limits())) {
    if (!send_append(to, true)) return;
  }
  // A probe without entries asks where the logs match. It needs only the term of the last entry, which is always known.
  if (to.mode() == ProgressMode::probe && !to.paused()) send_append(to, false);
  announce_commit(to);
}

/// Sends a new commit index immediately if no append carries it. A caller on the follower must not wait for the next
/// heartbeat.
void Core::State::announce_commit(Progress& to) {
  if (std::min(commit_index, to.match_index()) > to.commit_sent) send_heartbeat(to);
}

/// Returns false if the entries, or the term before them, must first be read from disk or no longer exist.
bool Core::State::send_append(Progress& to, bool with_entries) {
  if (starts_with_snapshot(to)) {
    if (to.mode() == ProgressMode::probe) to.pause();
    need_snapshot(to);
    return false;
  }
  const Index next = to.next_index();
  const std::optional<Term> prev_term = tail.term_at(next.previous());
  FLOTILLA_ASSERT(!with_entries || next <= last_index());
  if (!prev_term.has_value() || (with_entries && !tail.in_memory(next))) {
    read_log_for(to);
    return false;
  }
  std::vector<Entry> entries;
  if (with_entries) entries = tail.slice(next, last_index(), options.append_bytes_max);
  send_entries(to, *prev_term, std::move(entries));
  return true;
}

void Core::State::send_entries(Progress& to, Term prev_term, std::vector<Entry> entries) {
  const Index prev = to.next_index().previous();
  const Index through = prev + entries.size();
  FLOTILLA_ASSERT(!prev == !prev_term);
  FLOTILLA_ASSERT(through <= last_index());
  std::size_t bytes = 0;
  for (const Entry& entry : entries) bytes += record_bytes(entry);
  // The follower may not know this leader yet. Until it does, the bytes of a large probe count for nothing there.
  constexpr std::size_t large_bytes = 16u << 10;
  if (to.mode() == ProgressMode::probe && bytes > large_bytes) send_heartbeat(to);
  send(to.id(), AppendRequest{prev, prev_term, commit_index, std::move(entries)});
  to.commit_sent = std::max(to.commit_sent, std::min(commit_index, through));
  to.appended(through, bytes);
}

void Core::State::read_log_for(Progress& to) {
  if (to.mode() == ProgressMode::probe) to.pause();
  if (std::find(log_reads_out.begin(), log_reads_out.end(), to.id()) != log_reads_out.end()) return;
  if (to.next_index() < first_index) return need_snapshot(to);
  log_reads_out.push_back(to.id());
  log_reads.push_back(LogRead{to.id(), to.next_index(), options.append_bytes_max});
}

void Core::State::loaded(NodeId member, Index first, Term prev_term, std::vector<Entry> entries) {
  std::erase(log_reads_out, member);
  Progress* to = progress_of(member);
  if (to == nullptr) return;
  leading()->flush = true;
  if (to->mode() == ProgressMode::snapshot || to->next_index() != first) return to->resume();
  // The disk may still have an older version of entries that are being written. Only entries of the current log are
  // sent.
  Index index = first;
  const auto foreign = [&](const Entry& entry) {
    const bool fits =
        entry.index == index && index <= last_index() && tail.term_at(index).value_or(entry.term) == entry.term;
    ++index;
    return !fits;
  };
  entries.erase(std::find_if(entries.begin(), entries.end(), foreign), entries.end());
  const bool prev_known =
      !first.previous() == !prev_term && tail.term_at(first.previous()).value_or(prev_term) == prev_term;
  if (entries.empty() || !prev_known) return need_snapshot(*to);
  send_entries(*to, prev_term, std::move(entries));
}

void Core::State::send_heartbeat(Progress& to) {
  const Index known = std::min(commit_index, to.match_index());
  to.commit_sent = std::max(to.commit_sent, known);
  send(to.id(), Heartbeat{.commit_index = known, .read_round = leading()->read_round});
}

void Core::State::broadcast_heartbeat() {
  FLOTILLA_ASSERT(leading() != nullptr);
  leading()->heartbeat_ticks = 0;
  for (Progress& to : leading()->progress) send_heartbeat(to);
}

// --- The leader's clock

void Core::State::tick_leader() {
  FLOTILLA_ASSERT(leading() != nullptr);
  for (Progress& to : leading()->progress) tick_progress(to);
  forget_removed();
  if (quorum_is_silent() || storage_stalls()) return become_follower(term, NodeId{});
  tick_transfer();
  if (leading() == nullptr) return;
  confirm_reads();  // after a change of the members, they may need no further answer
  leading()->commit_before_tick = commit_index;
  if (++leading()->heartbeat_ticks >= options.heartbeat_ticks) broadcast_heartbeat();
}

/// A follower that answers may still make no progress. So this checks both.
void Core::State::tick_progress(Progress& to) {
  ++to.silent_ticks;
  if (to.snapshot_retry_ticks > 0) --to.snapshot_retry_ticks;
  const bool outstanding = to.mode() == ProgressMode::snapshot || to.match_index().next() < to.next_index();
  to.stalled_ticks = outstanding ? to.stalled_ticks + 1 : 0;
  if (to.stalled_ticks < options.election_ticks) return;
  if (to.mode() == ProgressMode::replicate) ask_about_inflight(to);
  if (to.mode() == ProgressMode::snapshot && to.snapshot.has_value()) announce_snapshot(to);
}

/// The appends in flight may be lost, or still on their way over a slow network. Sending them again would make such a
/// network even slower. So an empty append follows them, which the follower rejects if they are lost.
void Core::State::ask_about_inflight(Progress& to) {
  const Index sent = to.next_index().previous();
  const std::optional<Term> sent_term = tail.term_at(sent);
  if (to.silent_ticks >= options.election_ticks || !sent_term.has_value()) return to.probe_again();
  to.stalled_ticks = 0;
  send(to.id(), AppendRequest{sent, *sent_term, commit_index, {}});
}

bool Core::State::quorum_is_silent() const {
  const auto heard = [this](NodeId id) -> std::optional<bool> {
    if (id == options.id) return true;
    const Progress* member = progress_of(id);
    FLOTILLA_ASSERT(member != nullptr);
    return member->silent_ticks < options.election_ticks;
  };
  return quorum_vote(configuration(), heard) != VoteResult::won;
}

/// Whether this member's vote alone is a quorum. Then no other member could lead.
bool Core::State::quorum_alone() const {
  const auto self_only = [this](NodeId id) -> std::optional<bool> { return id == options.id; };
  return quorum_vote(configuration(), self_only) == VoteResult::won;
}

/// Whether the disk of this member has completed no write for too long, although one is waiting.
bool Core::State::storage_stalls() {
  const bool waiting = last_index() > log_writes.stable_index() && !quorum_alone();
  leading()->stall_ticks = waiting ? leading()->stall_ticks + 1 : 0;
  return leading()->stall_ticks >= options.storage_stall_ticks;
}

void Core::State::unreachable(NodeId member, bool ended) {
  if (Progress* to = progress_of(member)) to->probe_again();
  if (leading() != nullptr || leader_id != member) return;
  fail_forwarded_reads(NodeId{});
  leader_ended = leader_ended || ended;
}

}  // namespace flotilla::raft
