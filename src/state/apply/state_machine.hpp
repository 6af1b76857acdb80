// The state machine: applies log entries to the database in use, and remembers how far it got.
//
// Invariant: the published state and the pending batches after it are those of consecutive entries, and the redo log has the
// record of each pending one. A batch is published directly only while none is pending.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <span>
#include <vector>

#include "agreement/votes.hpp"
#include "base/queue.hpp"
#include "flotilla/command.hpp"
#include "flotilla/error.hpp"
#include "flotilla/options.hpp"
#include "flotilla/types.hpp"
#include "raft/entry.hpp"
#include "state/apply/batch.hpp"
#include "state/apply/feed.hpp"
#include "state/apply/hints.hpp"
#include "state/apply/pending.hpp"
#include "state/apply/replay_check.hpp"
#include "state/rows/requests.hpp"
#include "state/rows/sessions.hpp"
#include "state/txn/database.hpp"
#include "state/txn/running_command.hpp"
#include "state/values/applied.hpp"
#include "state/values/payload.hpp"

namespace flotilla::state {

/// Thread: apply, unless a function says otherwise.
class StateMachine {
 public:
  /// `commands` and `feed` must live as long as this.
  StateMachine(const Commands& commands, std::shared_ptr<const ProgramNotes> notes, const LogSink& log_sink,
               Feed& feed);

  /// What is published.
  const Applied& applied() const noexcept { return published_; }
  /// The last entry of the pending batches, or else the last published one.
  Index ran_index() const noexcept { return ran_.index; }
  /// Whether a trial has run the next entries. Nothing more runs ahead until Store::apply() has redone them.
  bool has_trial() const noexcept { return tried_through_ > ran_.index; }
  /// One for each entry of the last Store::apply() or run_ahead(), including those of a trial.
  std::span<const agreement::Vote> votes() const noexcept { return votes_; }
  /// The entry before the first of those votes.
  const DigestAt& votes_base() const noexcept { return votes_base_; }
  /// Whether the change feed has begun after a pending batch ran. That batch is published only after it was dropped and redone.
  bool lacks_changes() const;
  /// The records that the redo log has for the first of these entries. They are valid until the next call of any other function.
  std::span<const RedoRecord> records_of(std::span<const raft::Entry> entries);

  // The next three require that nothing is pending from the entries that they concern.

  /// Gives up the records from this entry on, so that these entries run again.
  void forget_from(Index index);
  /// Does that from the first entry that has run, although safeguards() now make it fail. Returns that entry, or 0.
  Index follow_failures();
  /// Replaces the records from the entry `first` on with those of another member.
  [[nodiscard]] Result<void> take_records(Index first, std::span<const RedoRecord> records);

  /// The local fault after which nothing more may be applied, if there was one.
  const std::optional<Error>& fault() const noexcept { return fault_; }
  void set_fault(const Error& error) { fault_ = error; }
  /// Tells `sink` what happens to the database and its replacements from now on. It must outlive the last change.
  void record_effects(EffectSink& sink) noexcept { sink_ = &sink; }
  /// Set it before entries run that have run before. Store::apply() then returns `diverged` if their commands do
  /// something else, and commits nothing of that batch.
  ReplayCheck& replay_check() noexcept { return replay_check_; }
  /// Names the member that this database belongs to.
  void serve(NodeId member) {
    self_ = member;
    is_admitted_ = published_.configuration.contains(member);
  }
  /// Set them before the first entry. Store::open_compacted() passes them on.
  Safeguards& safeguards() noexcept { return safeguards_; }
  const Safeguards& safeguards() const noexcept { return safeguards_; }
  const DeferredWork& deferred_work() const noexcept { return deferred_work_; }
  /// The results that an open session still remembers; nullopt if the session is not open. Used for calls whose entries
  /// a snapshot has skipped.
  std::optional<std::vector<Outcome>> remembered(std::uint64_t session) const;

  // Any thread may call the other public functions. They describe what is published.

  Index applied_index() const noexcept { return Index{applied_index_.load(std::memory_order_acquire)}; }
  /// The log time of that entry.
  std::uint64_t applied_time() const noexcept { return applied_time_.load(std::memory_order_relaxed); }
  /// When the first timer is due, in the time that commands see. Returns no_timer if there is no timer.
  std::uint64_t next_timer() const noexcept { return next_timer_.load(std::memory_order_relaxed); }
  /// Returns the log time at which the next request id expires. The result is no_timer if no id is stored, and also
  /// until the first entry is applied.
  std::uint64_t next_expiry() const noexcept { return next_expiry_.load(std::memory_order_relaxed); }
  /// What the log says about members. Returns the same object until something changes.
  std::shared_ptr<const Nodes> nodes() const;
  /// See Applied::failed_timers.
  std::shared_ptr<const FailedTimerCounts> failed_timers() const;
  /// The command that runs now, if any, and the index of its entry. Must not overlap with Store::close().
  std::optional<RunningCommandName> running() const;
  /// Makes the running Store::apply() or run_ahead() return after its present command, without the rest of its entries.
  void yield() noexcept { running_.must_yield.store(true, std::memory_order_relaxed); }
  const std::shared_ptr<CallMonitor>& monitor() const noexcept { return monitor_; }
  bool has_pending() const;
  /// Whether the members that are published include the one that serve() has named, or once did. True without such a call.
  bool is_admitted() const noexcept { return is_admitted_.load(std::memory_order_acquire); }
  /// nullptr if there is none.
  RedoLog* redo_log() const noexcept { return redo_log_.get(); }
  /// The redo log has no record of a later entry.
  Index recorded_through() const { return redo_log_ == nullptr ? Index() : redo_log_->last(); }

  /// Is told of the last batch that is about to be published, and may prevent that.
  using Note = std::function<Result<void>(const Applied&)>;

 private:
  friend class Disk;
  friend class Store;

  /// For the text of faults.
  void set_durability(Durability durability) noexcept { durability_ = durability; }
  EffectSink* effect_sink() const noexcept { return sink_; }
  /// Entries that have a record there are redone. If `appends`, the others get one.
  void keep_redo_log(std::shared_ptr<RedoLog> redo_log, bool appends) noexcept {
    redo_log_ = std::move(redo_log);
    appends_ = appends;
  }
  void redo_effects() noexcept { redoes_ = true; }
  /// Continues with another database, which includes the log up to `applied`.
  void use(Applied applied, Sessions sessions);
  /// Continues with the database of `other`, which must not be used afterwards.
  void adopt(StateMachine& other);
  /// Frees the memory of sessions and commands.
  void close();
  /// See Store::apply(), run_ahead() and redo(). `database` is the database in use.
  struct Manner {
    bool is_ahead;
    std::span<const RedoRecord> records;
  };
  [[nodiscard]] Result<std::vector<Outcome>> apply(Database& database, std::span<const raft::Entry> entries,
                                                   Manner manner);
  Result<void> apply_without_exceptions(Database& database, std::span<const raft::Entry> entries,
                                        std::vector<Outcome>& outcomes);
  Result<void> apply_range(Database& database, std::span<const raft::Entry> entries, std::vector<Outcome>& outcomes);
  void committed(Environment& env, Batch& batch, std::unique_ptr<PendingBatch> ended);
  std::shared_ptr<const Nodes> make_nodes() const;
  /// `nodes` is nullptr if they have not changed.
  void publish_applied(std::shared_ptr<const Nodes> nodes, std::uint64_t next_expiry);

  // pending.cpp
  [[nodiscard]] Result<void> publish(Database& database, Index through, const Note& note);
  [[nodiscard]] Result<void> drop_pending(Database& database);
  std::unique_ptr<PendingBatch> spare_batch();
  void show(PendingBatch& batch, std::optional<std::string_view> effects);
  std::span<const RedoRecord> records_from(Index index);

  const Commands& commands_;
  const LogSink log_sink_;
  Feed& feed_;
  EffectSink* sink_ = nullptr;
  std::shared_ptr<RedoLog> redo_log_;
  bool appends_ = false;
  bool redoes_ = false;

  mutable std::mutex pending_mutex_;
  Queue<std::unique_ptr<PendingBatch>> pending_;  // guarded by pending_mutex_, like the next one
  std::vector<std::unique_ptr<PendingBatch>> spare_;
  Applied published_;
  // As of the last pending batch, like the sessions and the requests:
  Applied ran_;
  std::shared_ptr<const Catalog> catalog_;  ///< nullptr: that of the database
  Index tried_through_;
  RedoSegment read_records_;
  std::atomic<std::uint64_t> applied_time_{0};
  std::atomic<std::uint64_t> applied_index_{0};  // of published_, for other threads
  std::atomic<std::uint64_t> next_timer_{no_timer};
  std::atomic<std::uint64_t> next_expiry_{no_timer};
  NodeId self_;
  std::atomic<bool> is_admitted_ = true;
  Sessions sessions_;
  VoterShapes voter_shapes_;
  Requests requests_;
  mutable std::mutex nodes_mutex_;
  std::shared_ptr<const Nodes> nodes_;                      // guarded by nodes_mutex_; as of the last commit
  std::shared_ptr<const FailedTimerCounts> failed_timers_;  // likewise
  std::uint64_t commits_ = 0;
  Durability durability_ = Durability::every_commit;
  std::optional<Error> fault_;
  ReplayCheck replay_check_;
  Safeguards safeguards_;
  Hints hints_{commands_, safeguards_};
  DeferredWork deferred_work_;
  const std::shared_ptr<CallMonitor> monitor_ = std::make_shared<CallMonitor>();
  // Only used while a batch runs:
  EarlierRuns earlier_runs_;
  std::uint64_t committed_bytes_ = 0;  ///< roughly what this apply() has written so far
  CommandPayload command_;
  bool is_ahead_ = false;
  bool must_end_ = false;  ///< no further batch can run for now
  EffectRecorder effects_;
  std::string call_records_;
  std::vector<agreement::Vote> batch_votes_;
  std::vector<agreement::Vote> votes_;
  DigestAt votes_base_;
  std::span<const RedoRecord> records_;  ///< of the entries after `ran_`
  RunningNow running_;
};

}  // namespace flotilla::state
