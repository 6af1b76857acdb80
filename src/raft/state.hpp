// The state behind Core. Its functions are grouped into one file for each topic.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <utility>
#include <variant>
#include <vector>

#include "base/random.hpp"
#include "raft/backlog.hpp"
#include "raft/configuration.hpp"
#include "raft/core.hpp"
#include "raft/invariants.hpp"
#include "raft/log_writes.hpp"
#include "raft/progress.hpp"
#include "raft/quorum.hpp"
#include "raft/tail.hpp"

namespace flotilla::raft {

/// A message with a higher term or index is ignored, so that arithmetic on them never overflows.
inline constexpr std::uint64_t number_max = std::uint64_t{1} << 62;
/// Messages raise the term of a member by at most this much between two ticks. No cluster holds so many elections in a
/// century, so a healthy member is never further behind. Without this limit, one message could leave no terms for later
/// elections. With it, that takes years.
inline constexpr std::uint64_t term_leap_max = std::uint64_t{1} << 32;
/// Largest number of reads that wait at a leader, its own and those of its followers.
inline constexpr std::size_t pending_reads_max = 1u << 16;

struct Follower {};

/// A member that runs for leader, first with a pre-vote and then with a real election.
struct Candidate {
  bool pre = true;
  /// Sequence of the Ready that writes this member's own vote. The vote counts once that Ready is durable.
  std::uint64_t vote_sequence = 0;
  std::vector<std::pair<NodeId, bool>> votes;  ///< one answer of each voter

  std::optional<bool> vote_of(NodeId id) const;
  /// Only the first answer of a voter counts.
  void record(NodeId id, bool granted);
};

/// A read whose index must be confirmed by a round of heartbeats.
struct PendingRead {
  NodeId from;  ///< the member that asked: this one or a follower
  std::uint64_t id = 0;
  Index read_index;
  std::uint64_t round = 0;  ///< 0: not yet in a round
};

struct Transfer {
  NodeId to;  ///< 0: the first voter that has the whole log, because this leader is no longer a voter
  unsigned ticks = 0;
  bool ordered = false;  ///< TimeoutNow was sent
};

struct Leader {
  std::vector<Progress> progress;  ///< of all other members, and of removed ones until they know; sorted by id
  Index term_start;                ///< the noop entry that began the term
  Index commit_before_tick;        ///< commit_index at the last tick
  unsigned heartbeat_ticks = 0;
  unsigned stall_ticks = 0;  ///< since the disk of this member last completed a write
  bool flush = false;        ///< take_ready() must look for something to send
  std::uint64_t read_round = 0;
  std::deque<PendingRead> reads;
  std::optional<Transfer> transfer;
};

/// A read that this follower has sent to the leader.
struct ForwardedRead {
  NodeId leader;
  unsigned ticks = 0;
};

struct ConfigurationAt {
  Index index;
  Configuration configuration;
};

/// Everything that a core knows. It is one struct because an input may change role, term, log and members at once, and
/// every input must leave them consistent. What only a candidate or a leader needs is in role_state.
struct Core::State {
  State(const CoreOptions& wanted, Restored restored);

  // core.cpp: dispatch, roles and Ready
  void tick();
  void step(Message message);
  bool plausible(const Message& message) const;
  bool reachable(Term wanted) const;
  bool admit_higher_term(const Message& message);
  void approach_far_term();
  bool hear_leader(NodeId from);
  void answer_stale(const Message& message);
  void step_down(Term new_term, NodeId leader);
  void become_follower(Term new_term, NodeId leader);
  void ignore() { ++ignored; }
  void send(NodeId to, Body body) { outgoing.push_back(Message{options.id, to, term, std::move(body)}); }
  void send_after_sync(NodeId to, Body body) { gated.push_back(Message{options.id, to, term, std::move(body)}); }
  bool has_ready() const;
  Ready take_ready();
  void deliver_committed(Ready& ready);
  void note_changes(Ready& ready);
  void persisted(std::uint64_t sequence, Term entry_term, Index index);
  void applied(Index index);
  Role role() const;
  Facts facts() const;
  void check();
  const char* broken() const;

  // election.cpp
  void reset_election_timer();
  void reset_timer_after_vote();
  void tick_election();
  bool may_campaign() const;
  unsigned ended_leader_timeout() const;
  bool sticky() const;
  void campaign();
  void start_pre_vote();
  void start_election(bool ordered_by_leader);
  void ask_for_votes(bool pre, bool ordered_by_leader);
  void count_votes();
  void become_leader();
  void handle(const Message& envelope, const VoteRequest& request);
  void handle_pre_vote(const Message& envelope, const VoteRequest& request);
  void handle(const Message& envelope, const VoteReply& reply);
  bool is_up_to_date(Index index, Term index_term) const;
  void own_vote_durable();
  bool own_vote_waits() const;

  // replication.cpp
  Result<Position> propose(EntryType type, SharedBytes payload, std::uint64_t time, std::uint16_t revision);
  std::uint64_t uncommitted_bytes() const;
  Index append(EntryType type, SharedBytes payload, std::uint64_t time, std::uint16_t revision = 0);
  void handle(const Message& envelope, AppendRequest& request);
  void handle(const Message& envelope, const AppendReply& reply);
  void handle(const Message& envelope, const Heartbeat& heartbeat);
  void handle(const Message& envelope, const HeartbeatReply& reply);
  bool plausible(const Message& envelope, const AppendRequest& request) const;
  void accept(const Message& envelope, AppendRequest& request);
  bool contradicts_committed(NodeId leader, const AppendRequest& request);
  void reject(NodeId leader, Index prev_index);
  void compare_with_acknowledged(Index index);
  void acknowledge(NodeId leader, Index match_index);
  void append_new(std::vector<Entry>& entries);
  void truncate(Index last_kept);
  bool overfull() const;
  std::uint64_t behind_bytes() const;
  bool contradicts(const Progress& follower, const AppendReply& reply) const;
  void doubt(Progress& follower, const AppendReply& reply);
  void ask_to_confirm(Progress& follower);
  Index back_off(const AppendReply& reply) const;
  void follower_accepted(Progress& follower, Index match_index);
  void commit_to(Index index);
  void advance_commit();
  void flush();
  void replicate(Progress& follower);
  void announce_commit(Progress& follower);
  bool send_append(Progress& follower, bool with_entries);
  void send_entries(Progress& follower, Term prev_term, std::vector<Entry> entries);
  void read_log_for(Progress& follower);
  void loaded(NodeId member, Index first, Term prev_term, std::vector<Entry> entries);
  void send_heartbeat(Progress& follower);
  void broadcast_heartbeat();
  void tick_leader();
  void tick_progress(Progress& follower);
  void ask_about_inflight(Progress& follower);
  bool quorum_is_silent() const;
  bool storage_stalls();
  bool quorum_alone() const;
  void unreachable(NodeId member, bool ended);
  void leader_is_sending();

  // window.cpp
  std::uint64_t memory_of(Index after, Index through) const;
  std::uint64_t backlog_memory() const;
  void evict();
  Index window_end() const;
  std::uint64_t bytes_between(Index after, Index through) const;

  // read_index.cpp
  void request_read(std::uint64_t id);
  void begin_read(NodeId from, std::uint64_t id);
  void start_read_round();
  bool reads_wait_for_round() const;
  void confirm_reads();
  void answer_read(const PendingRead& read, bool confirmed);
  void fail_forwarded_reads(NodeId still_leading);
  void tick_reads();
  void handle(const Message& envelope, const ReadIndexRequest& request);
  void handle(const Message& envelope, const ReadIndexReply& reply);

  // snapshot.cpp
  void need_snapshot(Progress& follower);
  bool starts_with_snapshot(const Progress& follower) const;
  void snapshot_sent(NodeId member, const SnapshotMeta& meta);
  void snapshot_failed(NodeId member);
  void snapshot_installed(const SnapshotMeta& meta);
  bool possible(const SnapshotMeta& meta) const;
  void reset_log(const SnapshotMeta& meta);
  void snapshot_refused();
  void announce_snapshot(Progress& follower);
  void handle(const Message& envelope, const SnapshotRequest& request);
  void handle(const Message& envelope, const SnapshotReply& reply);
  void trimmed(Index index);

  // transfer.cpp
  Result<void> transfer_leadership(NodeId to);
  void continue_transfer(const Progress& follower);
  void tick_transfer();
  bool must_leave() const;
  void transfer_and_step_down();
  void handle(const Message& envelope, const TimeoutNow& order);

  // membership.cpp
  void bootstrap(Configuration configuration, std::uint64_t time);
  Result<Position> propose_configuration(Configuration wanted, std::uint64_t time);
  std::optional<Error> refuse_change(const Configuration& wanted) const;
  bool would_have_quorum(const Configuration& wanted) const;
  const Configuration& configuration() const { return configurations.back().configuration; }
  Index configuration_index() const { return configurations.back().index; }
  Index append_configuration(Configuration configuration, std::uint64_t time);
  void adopt(Index index, Configuration configuration);
  void follow_members();
  void drop_configurations_after(Index last_kept);
  void drop_old_configurations();
  void follow_configuration();
  void leave_joint();
  void forget_removed();

  Leader* leading() { return std::get_if<Leader>(&role_state); }
  const Leader* leading() const { return std::get_if<Leader>(&role_state); }
  Progress* progress_of(NodeId id);
  const Progress* progress_of(NodeId id) const;
  Index last_index() const { return tail.last_index(); }
  /// Whether this leader has committed an entry of its own term. Requires: leading().
  bool own_term_committed() const { return commit_index >= leading()->term_start; }
  InflightLimits inflight_limits() const { return {options.inflight_bytes_max, options.inflight_messages_max}; }

  const CoreOptions options;
  Random random;

  // Durable through Ready
  Term term;
  Term tick_term;  ///< the term at the last tick; see term_leap_max
  NodeId voted_for;
  Tail tail;

  Backlog backlog;
  LogWrites log_writes;
  std::variant<Follower, Candidate, Leader> role_state;
  NodeId leader_id;
  unsigned election_ticks = 0;    ///< since this member last heard from the leader or granted a vote
  unsigned election_timeout = 0;  ///< drawn again at each reset
  unsigned votes_in_vain = 0;     ///< that this member has cast since it last knew a leader
  /// Whether the process of the leader has probably ended. It is false again if anything arrives from the leader.
  bool leader_ended = false;
  Index
      origin_index;  ///< where the data ends that this member had before it belonged to a cluster; see Core::bootstrap()
  /// See Core::guard_voters().
  std::function<bool(const Configuration&)> allows_voters = [](const Configuration&) { return true; };
  bool reluctant = false;  ///< see Core::set_reluctant()

  /// The highest index at which the leader of this term has proved, in this run, that the logs match. What the leader
  /// remembers from before a restart proves nothing, because this member's disk may have lost it.
  Index matched_index;
  NodeId matched_leader;  ///< the leader that proved it
  Index commit_index;
  Index delivered_index;  ///< the last entry given to the applier
  Index applied_index;
  Index first_index;               ///< the oldest entry of the log on disk
  bool may_have_commands = false;  ///< see CoreOptions::learners_start_with_snapshot
  /// The newest committed configuration, then those that are not committed. Never empty.
  std::vector<ConfigurationAt> configurations;

  std::map<std::uint64_t, ForwardedRead> forwarded_reads;  ///< by id
  std::vector<NodeId> log_reads_out;                       ///< followers with an unanswered LogRead
  std::optional<SnapshotOffer> offer;                      ///< being installed

  // What the next Ready will return
  bool hard_state_dirty = false;
  bool configuration_dirty = false;
  bool offer_dirty = false;
  std::optional<SnapshotMeta> log_restart;
  std::vector<Message> outgoing;
  std::vector<Message> gated;
  std::vector<ReadState> answered_reads;
  std::vector<LogRead> log_reads;
  std::vector<SnapshotSend> snapshot_sends;
  Role shown_role = Role::follower;
  Term shown_term;
  NodeId shown_leader;

  std::optional<Index> contradicted;  ///< a committed entry for which a leader has another one
  NodeId false_leader;                ///< the last process that claimed the same, but is not a member
  NodeId ahead;                       ///< the last member that has committed more than this leader has
  Index acknowledged;                 ///< a leader said that this member acknowledged this entry, which is committed
  std::optional<Index> forgotten;     ///< an acknowledged entry that is missing here, or different
  std::uint64_t ignored = 0;
  Facts checked;  ///< as of the last check
};

}  // namespace flotilla::raft
