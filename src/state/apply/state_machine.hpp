// The state machine: applies log entries to the database in use, and remembers how far it got.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <span>
#include <vector>

#include "flotilla/command.hpp"
#include "flotilla/error.hpp"
#include "flotilla/options.hpp"
#include "flotilla/types.hpp"
#include "raft/entry.hpp"
#include "state/apply/batch.hpp"
#include "state/apply/feed.hpp"
#include "state/apply/hints.hpp"
#include "state/apply/own_votes.hpp"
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

  const Applied& applied() const noexcept { return applied_; }
  /// The local fault after which nothing more may be applied, if there was one.
  const std::optional<Error>& fault() const noexcept { return fault_; }
  void set_fault(const Error& error) { fault_ = error; }
  /// Tells `sink` what happens to the database and its replacements from now on. It must outlive the last change.
  void record_effects(EffectSink& sink) noexcept { sink_ = &sink; }
  /// Set it before entries run that have run before. Store::apply() then returns `diverged` if their commands do
  /// something else, and commits nothing of that batch.
  ReplayCheck& replay_check() noexcept { return replay_check_; }
  /// Set them before the first entry. Store::open_compacted() passes them on.
  Safeguards& safeguards() noexcept { return safeguards_; }
  const Safeguards& safeguards() const noexcept { return safeguards_; }
  const DeferredWork& deferred_work() const noexcept { return deferred_work_; }
  /// The results that an open session still remembers; nullopt if the session is not open. Used for calls whose entries
  /// a snapshot has skipped.
  std::optional<std::vector<Outcome>> remembered(std::uint64_t session) const;

  // Any thread may call the other public functions. They describe the last commit.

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
  const std::shared_ptr<CallMonitor>& monitor() const noexcept { return monitor_; }
  OwnVotes& votes() const noexcept { return votes_; }

 private:
  friend class Disk;
  friend class Store;

  /// For the text of faults.
  void set_durability(Durability durability) noexcept { durability_ = durability; }
  EffectSink* effect_sink() const noexcept { return sink_; }
  void keep_redo_log(std::shared_ptr<RedoLog> redo_log) noexcept { redo_log_ = std::move(redo_log); }
  /// nullptr if there is none. Thread: any, after keep_redo_log().
  RedoLog* redo_log() const noexcept { return redo_log_.get(); }
  void vote_as(NodeId self);
  void redo_effects() noexcept { redoes_ = true; }
  /// Continues with another database, which includes the log up to `applied`.
  void use(Applied applied, Sessions sessions);
  /// Continues with the database of `other`, which must not be used afterwards.
  void adopt(StateMachine& other);
  /// Frees the memory of sessions and commands.
  void close();
  /// See Store::apply(), or with `records`, Store::redo(). `database` is the database in use.
  [[nodiscard]] Result<std::vector<Outcome>> apply(Database& database, std::span<const raft::Entry> entries,
                                                   std::span<const RedoRecord> records = {});

  Result<void> apply_without_exceptions(Database& database, std::span<const raft::Entry> entries,
                                        std::vector<Outcome>& outcomes);
  Result<void> apply_range(Database& database, std::span<const raft::Entry> entries, std::vector<Outcome>& outcomes);
  void committed(Environment& env, Batch& batch);
  void publish_applied();
  void publish_nodes();

  const Commands& commands_;
  const LogSink log_sink_;
  Feed& feed_;
  EffectSink* sink_ = nullptr;
  std::shared_ptr<RedoLog> redo_log_;
  bool redoes_ = false;

  Applied applied_;
  std::atomic<std::uint64_t> applied_time_{0};
  std::atomic<std::uint64_t> applied_index_{0};  // of applied_, for other threads
  std::atomic<std::uint64_t> next_timer_{no_timer};
  std::atomic<std::uint64_t> next_expiry_{no_timer};
  Sessions sessions_;
  VoterShapes voter_shapes_;
  Requests requests_;
  mutable std::mutex nodes_mutex_;
  std::shared_ptr<const Nodes> nodes_;                      // guarded by nodes_mutex_; as of the last commit
  std::shared_ptr<const FailedTimerCounts> failed_timers_;  // likewise
  NodeId self_;
  Voting voting_;  ///< as of the last commit
  mutable OwnVotes votes_;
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
  EventList changes_;
  EffectRecorder effects_;
  std::string call_results_;
  std::vector<Vote> batch_votes_;
  std::span<const RedoRecord> records_;  ///< of the entries after `applied_`
  RunningNow running_;
};

}  // namespace flotilla::state
