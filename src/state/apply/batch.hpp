// One batch of log entries in one transaction.
//
// A failed command is undone alone, unless it has changed the catalog or very much data. Then the whole
// transaction is aborted and the batch runs again without that command. If that run repeats other commands, it commits
// right after the failed one, so a later failure cannot repeat them again.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "agreement/votes.hpp"
#include "engine/lmdb/lmdb.hpp"
#include "flotilla/command.hpp"
#include "flotilla/error.hpp"
#include "flotilla/options.hpp"
#include "raft/entry.hpp"
#include "state/apply/call_monitor.hpp"
#include "state/apply/deferred_work.hpp"
#include "state/apply/redo_log.hpp"
#include "state/apply/replay_check.hpp"
#include "state/apply/safeguards.hpp"
#include "state/rows/client_sessions.hpp"
#include "state/rows/requests.hpp"
#include "state/rows/sessions.hpp"
#include "state/rows/voter_shapes.hpp"
#include "state/txn/database.hpp"
#include "state/txn/write_txn_state.hpp"
#include "state/values/applied.hpp"
#include "state/values/digest.hpp"
#include "state/values/event_list.hpp"
#include "state/values/payload.hpp"

namespace flotilla::state {

/// The command that runs now, for other threads. `index` is 0 between two commands.
struct RunningNow {
  std::atomic<const CommandFn*> command{nullptr};
  std::atomic<std::uint32_t> crc{0};  ///< of its entry
  std::atomic<std::uint64_t> index{0};
  std::atomic<bool> must_yield{false};  ///< see StateMachine::yield()
};

/// How a command ended.
struct Ending {
  Result<Bytes> result;
  bool replicated_text = true;   ///< false: the text of an exception, which may differ between members
  bool out_of_memory = false;    ///< the command threw std::bad_alloc
  std::size_t copied_bytes = 0;  ///< see WriteTxnState::copied_bytes()
  bool is_kept_whole = false;    ///< see StoredResult::of()
  bool is_early = false;         ///< the call has failed, but may succeed after a migration or an upgrade
  std::optional<Bytes> own_result =
      {};  ///< the answer on this member, if `result` is in the form that the voters store
};

/// What earlier runs of the same batch found out about its commands. The keys are indexes of their entries.
struct EarlierRuns {
  /// Commands that failed and could not be undone. They would fail again, so the next run does not call them.
  std::map<std::uint64_t, Ending> failed;
  /// How often each command threw std::bad_alloc.
  std::map<std::uint64_t, int> out_of_memory;
  /// The map had no room for the pages that removing many expired requests changes. A few at a time may still fit.
  bool sweep_failed = false;
  /// See commit_writes().
  unsigned refused_commits = 0;

  /// Whether a batch that ends early would forget something for which a command had to run.
  bool knows_commands() const { return !failed.empty() || !out_of_memory.empty(); }
};

/// How far a run got.
enum class BatchStep : std::uint8_t {
  done,
  again,  ///< a command has to be undone or ran out of memory, or LMDB needs another attempt: abort, then run it again
  full,   ///< the LMDB transaction or the map has no room for the whole batch: abort, then run it in two parts
  wait,   ///< it needs LMDB itself: abort, then run it again when no batch is pending
  tried,  ///< it has its votes and records, but cannot stay pending: abort, then redo it when it is confirmed
};

/// Thread: apply.
class Batch {
 public:
  /// What the batch works with. All of it outlives the batch.
  struct Parts {
    Database& database;
    const Commands& commands;
    const LogSink& log_sink;
    Sessions& sessions;
    VoterShapes& voter_shapes;
    Requests& requests;
    ReplayCheck& replay_check;
    EarlierRuns& earlier_runs;
    CommandPayload& command;  ///< the command that runs; shared by all batches to reuse its memory
    RunningNow& running;
    const Safeguards& safeguards;
    DeferredWork& deferred_work;
    CallMonitor& monitor;
    std::shared_ptr<const Catalog> catalog;  ///< as the pending batches have left it
    EventList* changes;                      ///< gets what the batch changes; nullptr: nobody wants to know
    EffectRecorder* effects;                 ///< the same for the journal and the redo log
    RedoLog* redo_log;                       ///< gets the records before the commit; nullptr if it needs none
    std::string& call_records;               ///< see CallRecord
    std::vector<agreement::Vote>& votes;     ///< gets one for each entry
    buffer::PendingWrites* pending;  ///< gets the writes instead of readers; nullptr: the batch is published at once
    bool redoes;                     ///< see Store::redo_effects()
    std::span<const RedoRecord> records;  ///< see Store::redo(); from the first entry of the batch on
  };
  /// `before`: what the database includes so far.
  Batch(BatchTxn::Open txn, const Parts& parts, const Applied& before);

  /// Runs the entries and commits them if the result is `done`. Otherwise abort() must follow. Any error but disk_full,
  /// map_full and unknown_command is a local fault. The batch may end early: see applied().
  [[nodiscard]] Result<BatchStep> run_and_commit(std::span<const raft::Entry> entries);
  /// Undoes everything, including the changes of sessions in memory.
  [[nodiscard]] Result<void> abort();

  // After a commit:
  Applied& applied() noexcept { return applied_; }
  std::vector<Outcome>& outcomes() noexcept { return outcomes_; }
  /// The catalog after the batch; nullptr if it has not changed.
  std::shared_ptr<const Catalog> new_catalog() const {
    return state_.changed_catalog() ? state_.staged_catalog() : nullptr;
  }
  std::uint64_t large_value_bytes() const { return state_.large_value_bytes(); }
  bool changed_tables() const noexcept { return state_.readers_need_catalog(); }
  bool is_buffered() const noexcept { return txn_->is_buffered(); }

 private:
  /// What switch_features() has found, and the schema on which that depends.
  struct FeaturesNow {
    std::shared_ptr<const StoredSchema> schema;
    std::optional<Error> refusal = {};  ///< of all calls, because the voters have no branch in common
    std::string unfit = {};             ///< says why this program cannot follow the voters
  };

  Result<BatchStep> run(std::span<const raft::Entry> entries);
  Result<BatchStep> run_entry(const raft::Entry& entry);
  Result<void> apply_configuration(const raft::Entry& entry);
  Result<void> apply_session(const raft::Entry& entry);
  void apply_decision(const raft::Entry& entry);
  bool has_crashed_members(const CommandPayload& call) const;
  bool is_suspended(const CommandPayload& call) const;
  void ran(const raft::Entry& entry);
  void answer(const CallId& call, const raft::Entry& entry, Result<Bytes> result);
  Result<BatchStep> apply_command(const raft::Entry& entry);
  void restore_answer();
  Result<BatchStep> execute(const CommandFn& command, const raft::Entry& entry, const std::optional<Error>& refusal);
  Result<BatchStep> finish(const raft::Entry& entry, Ending ending);
  int remember(const raft::Entry& entry, const Ending& ending);
  Result<std::optional<Error>> judge_call(const CommandFn& command, const raft::Entry& entry);
  static void add_caveat(Outcome& outcome, std::string_view caveat);
  int end_timer(std::string_view id);
  int keep_timer();
  Result<void> keep_failed_timer(const raft::Entry& entry, const Error& error);
  void note_version(std::string_view command, const VersionInUse& newest);
  Result<std::optional<Result<Bytes>>> first_result(const raft::Entry& entry, const EntryRules& rules);
  Result<std::optional<Ending>> ended_before(const raft::Entry& entry);
  Result<Ending> call(const CommandFn& command, const raft::Entry& entry);
  Result<void> check_result(const Bytes& result) const;
  Result<bool> asks_too_much(const raft::Entry& entry, std::size_t copied_bytes) const;
  void record(EffectOp::Kind kind, std::string_view key, std::string_view value = {}) const {
    if (parts_.effects != nullptr) parts_.effects->add(kind, key, value);
  }
  // features.cpp
  Result<std::optional<Error>> follow_features(const raft::Entry& entry, bool may_run);
  const FeaturesNow& switch_features(Index entry);
  // redo.cpp
  Result<BatchStep> redo_from_journal(const raft::Entry& entry);
  Result<BatchStep> redo_call(const raft::Entry& entry, const RedoRecord& record);
  Result<Bytes> result_to_redo(const raft::Entry& entry, const RedoRecord& record);
  Result<BatchStep> redo(const raft::Entry& entry, EffectRecord record);
  Result<void> redo(const raft::Entry& entry, const EffectOp& op);
  Result<void> redo_end_of_timer(const raft::Entry& entry, const EffectOp& op);

  Result<void> write_rows();
  Result<void> write_records();
  Result<BatchStep> commit();
  std::uint64_t time_of(const raft::Entry& entry) const;
  Rows rows() const { return {*txn_, parts_.database.environment().reserved()}; }

  const Parts parts_;
  const Index before_;
  BatchTxn::Open txn_;
  detail::WriteTxnState state_;  // destroyed before txn_, because its cursors must close first
  Applied applied_;
  ClientSessions clients_;
  bool is_in_turn_ = false;  ///< the entry that runs is a call for which its client's session waits
  bool configuration_changed_ = false;
  bool versions_changed_ = false;
  bool decided_changed_ = false;
  std::uint32_t result_hash_ = 0;                ///< see agreement::Vote; of the entry that runs
  EntryRules rules_;                             ///< of the command entry that runs
  Effect effect_;                                ///< of the entry that runs
  const StoredResult* stored_result_ = nullptr;  ///< what that entry has added to its session
  std::string_view stored_caveat_;
  std::optional<OwnArguments> own_arguments_;  ///< of the entry that runs, if its own had other types
  std::optional<FeaturesNow> features_;        ///< any entry but a command resets it
  std::set<std::string, std::less<>> features_on_;
  SharedBytes own_timer_;  ///< see end_timer()
  std::size_t effects_before_timer_ = 0;
  bool timer_ended_ = false;
  bool has_called_ = false;  ///< this run has called a command, which another run would call again
  std::size_t sweeps_ = 0;   ///< see Requests::removed_per_sweep
  std::vector<Outcome> outcomes_;
};

}  // namespace flotilla::state
