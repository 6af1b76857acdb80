// The consensus core: Raft as a deterministic function of its inputs. It does no I/O, reads no clock, draws no random
// numbers of its own, and uses no threads, locks or exceptions.
#pragma once

#include <cstdint>
#include <functional>
#include <limits>
#include <memory>
#include <optional>
#include <span>
#include <vector>

#include "flotilla/error.hpp"
#include "flotilla/status.hpp"
#include "raft/configuration.hpp"
#include "raft/entry.hpp"
#include "raft/invariants.hpp"
#include "raft/message.hpp"
#include "raft/progress.hpp"
#include "raft/ready.hpp"

namespace flotilla::raft {

struct CoreOptions {
  NodeId id;
  std::uint64_t seed = 1;        ///< of the election timeouts; differs between members and between starts
  unsigned election_ticks = 10;  ///< each timeout is drawn from [election_ticks, 2 * election_ticks)
  unsigned heartbeat_ticks = 1;
  std::size_t append_bytes_max = 1u << 20;     ///< entries in one AppendRequest; a larger entry is sent alone
  std::size_t inflight_bytes_max = 16u << 20;  ///< appends that one follower has not answered
  std::size_t inflight_messages_max = 256;
  std::size_t uncommitted_bytes_max = 256u << 20;  ///< proposals fail if more wait for a majority or for the disk
  /// Memory for entries. The oldest ones leave it, if they are committed and durable and not in the window.
  std::size_t tail_bytes_max = std::numeric_limits<std::size_t>::max();
  /// Memory for the entries that are applied next; see Core::window_end().
  std::size_t window_bytes_max = std::numeric_limits<std::size_t>::max();
  /// What an entry counts towards these two limits, besides its record.
  std::size_t entry_overhead_bytes = 0;
  std::size_t committed_bytes_max = 16u << 20;  ///< committed entries in one Ready
  /// A follower takes no new entries while more than this is committed but not applied. A leader refuses proposals
  /// while more than this is not yet applied or not yet durable on its own disk.
  std::size_t unapplied_bytes_max = 512u << 20;
  /// Largest payload of an entry. A larger one is refused when it is proposed and ignored when it is received, because
  /// no member's log would take it.
  std::size_t payload_bytes_max = payload_bytes_limit;
  /// A leader steps down if its disk completes no write for this many ticks while one is waiting. A leader whose own
  /// vote is a quorum stays, because no other member could take over.
  unsigned storage_stall_ticks = 50;
  /// Once the log may contain commands, a learner with an empty log gets a snapshot even if no entry was trimmed.
  bool learners_start_with_snapshot = false;
};

/// The state that a start found on disk.
struct Restored {
  HardState hard_state;  ///< its term is at least that of every entry
  /// The entry before `entries`. It is (0, 0) in a complete log. Otherwise the applied state ends there, or the log was
  /// trimmed up to there, or the start has left the committed entries up to there on the disk.
  Index base_index;
  Term base_term;
  /// The configuration in force at base_index.
  Configuration configuration;
  Index configuration_index;
  /// The durable entries from base_index + 1 on. Those at or below applied_index may be missing.
  std::vector<Entry> entries;
  Index commit_index;  ///< the highest that is known, at least applied_index
  Index applied_index;
  Index first_index;       ///< the oldest entry that a LogRead can return; base_index + 1 if there is none
  std::uint64_t time = 0;  ///< of the entry at base_index
  /// The terms of the entries from first_index to base_index, as far as they are known.
  std::vector<TermRun> older_terms;
  // These describe the entries after applied_index up to base_index. Ready::committed never has those.
  std::uint64_t backlog_bytes = 0;
  std::vector<Entry> landmarks = {};  ///< see is_landmark()
};

/// Asks for entries that the applier needs soon, and that are only on the disk.
struct BacklogRead {
  Index first_index;
  std::size_t bytes_max = 0;
};

/// Thread: loop. After any call, has_ready() may have become true.
class Core {
 public:
  Core(const CoreOptions& options, Restored restored);
  ~Core();

  /// One tick of time has passed.
  void tick();
  /// Handles a message from another member. An impossible message is ignored and counted; it never fails an assertion.
  void step(Message message);

  /// Appends an entry as leader. It is applied if and only if the entry that is committed at the returned index has the
  /// returned term. `time` is the caller's wall clock in microseconds; the core raises it where time would go back.
  ///
  /// Errors: not_leader; proposal_dropped: a transfer of leadership is in progress; entry_too_large: the payload
  /// exceeds payload_bytes_max; overloaded: too many bytes wait for a majority, for this member's applier or for its
  /// disk.
  struct Position {
    Term term;
    Index index;
  };
  [[nodiscard]] Result<Position> propose(EntryType type, SharedBytes payload, std::uint64_t time,
                                         std::uint16_t revision = 0);
  /// Changes the members to those of `wanted`, which must not be joint. If at most one voter comes or goes, one entry
  /// does it. Otherwise the cluster passes through a joint configuration, which the core leaves by itself.
  ///
  /// Errors: not_leader; proposal_dropped: a transfer of leadership is in progress; invalid_argument: `wanted` is not
  /// valid or changes nothing. overloaded means try again later: another change is in progress, this leader has not
  /// committed an entry yet, or it has not heard lately from a majority of the voters of `wanted`. So add a new voter
  /// as a learner first.
  [[nodiscard]] Result<Position> propose_configuration(Configuration wanted, std::uint64_t time);
  /// Writes the first entry of a new cluster, which holds its configuration. Requires: this member is in it, not
  /// holds_entries(), and no other member ever writes the first entry of this cluster. The entry follows the data that the
  /// member was restored with, if that has no configuration. All members that join must have the same data there, or none.
  void bootstrap(Configuration configuration, std::uint64_t time);
  /// Requests a read index. Any member can be asked. Ready::reads brings the answer under `id`, which must be unique in
  /// this run of the member.
  void request_read(std::uint64_t id);
  /// Transfers leadership to a voter. Proposals are refused while the transfer is in progress, for at most
  /// election_ticks.
  ///
  /// Errors: not_leader; invalid_argument: `to` is not a voter, is this member, or has lost entries that it
  /// acknowledged; overloaded: a transfer to another member is in progress.
  [[nodiscard]] Result<void> transfer_leadership(NodeId to);
  /// Starts an election now, if this member may become leader. For tests, and for the start of a one-member cluster.
  void campaign();

  /// From now on, the voters change, a member is removed, and a joint configuration ends, only if `allows` accepts the wanted voters. The caller can
  /// thus let its state machine catch up first. It is asked last, when nothing else is in the way.
  void guard_voters(std::function<bool(const Configuration& wanted)> allows);
  /// Ends a committed joint configuration if the guard allows that now.
  void try_leaving_joint();

  /// A reluctant member leaves elections to the others. It stands for one only if no other member has done so for ten
  /// times as long as usual, because its log may be needed.
  void set_reluctant(bool reluctant);

  /// The Ready with this sequence, and every Ready before it, is durable. (term, index) is that of its last entry, or
  /// (0, 0) without entries.
  void persisted(std::uint64_t sequence, Term term, Index index);
  /// All entries up to `index` are applied, so they may leave memory.
  void applied(Index index);
  /// Answers a LogRead. `entries` is empty if the log no longer has them; then the follower needs a snapshot.
  void loaded(NodeId member, Index first_index, Term prev_term, std::vector<Entry> entries);
  /// Answers backlog_wanted(). It ignores the entries that are no longer wanted.
  void backlog_loaded(std::vector<Entry> entries);
  /// The log now begins at `first_index`.
  void trimmed(Index first_index);
  /// These two answer a SnapshotSend. Either `member` has received the bytes of the snapshot `meta`, which the leader
  /// may now ask it to install, or the transfer failed.
  void snapshot_sent(NodeId member, const SnapshotMeta& meta);
  void snapshot_failed(NodeId member);
  /// These two answer a SnapshotOffer. Either the durable state is now that of `meta`, which may be newer than the
  /// offer, or the state has not changed. Until the answer, this member takes no entries and starts no election. An
  /// impossible `meta` counts as a refusal. If `meta` has a later term than this member, the member adopts that term.
  void snapshot_installed(const SnapshotMeta& meta);
  void snapshot_refused();
  /// The connection to `member` broke. Messages that were sent may be lost, so the leader probes again. `ended`: nothing
  /// listens at the address of that member any more, so its process has probably ended.
  void unreachable(NodeId member, bool ended = false);
  /// More bytes of an unfinished append from the leader have arrived. Its heartbeats wait behind it, so these
  /// bytes count as one.
  void leader_is_sending();

  /// True if take_ready() has something to return. In rare cases that Ready is empty, because a leader finds only then
  /// that it may not send. An empty Ready is handled like any other.
  bool has_ready() const;
  Ready take_ready();

  NodeId id() const;
  Role role() const;
  Term term() const;
  NodeId leader_id() const;  ///< 0 if no leader is known
  Index commit_index() const;
  Index applied_index() const;
  Index last_index() const;
  std::uint64_t last_time() const;  ///< of the entry at last_index()
  Index stable_index() const;
  const Configuration& configuration() const;
  Index configuration_index() const;
  /// A committed entry for which a leader has another one, if this was ever seen. It proves that a majority has lost
  /// committed entries, so this member must stop.
  std::optional<Index> contradicted() const;
  /// The last process that is not a member but claimed the same; 0 if there was none. That proves nothing, so its
  /// requests are ignored.
  NodeId false_leader() const;
  /// The last member that said it has committed more entries than this leader has; 0 if there was none. Either a majority
  /// has lost committed entries, or the answer was forged.
  NodeId ahead() const;
  /// A committed entry that this member had acknowledged and no longer has, if a leader ever named one. It proves that
  /// this member's disk lost data, so this member must stop.
  std::optional<Index> forgotten() const;
  /// True if this member belongs to a cluster: it holds an entry, or a snapshot is being installed.
  bool holds_entries() const;
  /// The entries after the last applied one are in memory up to here. Give the applier no later ones, or it would keep them there.
  Index window_end() const;
  std::optional<BacklogRead> backlog_wanted() const;
  /// Returns the entries of this type that follow the last applied one and are in memory, which all landmarks are.
  std::vector<Entry> unapplied(EntryType type) const;
  /// Returns nullptr unless the entry follows the last applied one and is in memory.
  const Entry* find_unapplied(Index index) const;
  /// Requires: the entry is in memory.
  const Entry& unapplied_at(Index index) const;
  /// For a leader: true if this follower has everything that was committed one tick ago. A learner may then be
  /// promoted.
  bool caught_up(NodeId member) const;
  Index match_index(NodeId member) const;
  bool transfer_pending() const;
  /// The term of an entry; nullopt if it is not known or the log does not reach that far.
  std::optional<Term> term_at(Index index) const;
  /// For a leader: what it knows about a follower; nullptr if no follower has this id.
  const Progress* progress(NodeId member) const;
  /// For a leader: record bytes of the entries that are not committed yet.
  std::uint64_t uncommitted_bytes() const;
  /// Record bytes of the entries after `index` that are in memory or not applied yet.
  std::uint64_t bytes_after(Index index) const;
  /// Number of messages that were impossible or had another receiver.
  std::uint64_t ignored_messages() const;

  Facts facts() const;
  /// Checks every invariant of this core, which is slow. Returns the name of a broken one, or nullptr.
  const char* broken() const;

 private:
  struct State;
  std::unique_ptr<State> state_;
};

}  // namespace flotilla::raft
