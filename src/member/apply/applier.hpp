// Applies committed entries to the database, many in one LMDB transaction, and completes the calls of this process with
// their results once those are confirmed.
#pragma once

#include <atomic>
#include <cstddef>
#include <functional>
#include <map>
#include <mutex>
#include <optional>
#include <vector>

#include "base/executor.hpp"
#include "base/histogram.hpp"
#include "base/queue.hpp"
#include "flotilla/options.hpp"
#include "member/apply/calls.hpp"
#include "raft/entry.hpp"
#include "state/checkpoints/directory.hpp"
#include "state/store.hpp"

namespace flotilla::member {

/// Thread: loop, unless a function says otherwise. Only the apply executor writes the store.
class Applier {
 public:
  struct Report {
    Index applied_index;
    Term applied_term;
    std::uint64_t digest = 0;                     ///< see state::Applied
    std::uint64_t bytes = 0;                      ///< size of the applied entries in the log
    std::vector<std::uint64_t> ended;             ///< sequences of the completed calls of this process
    std::vector<Result<Bytes>> session_outcomes;  ///< results of this process' session entries

    /// Keeps the allocated memory for the next batch.
    void clear() {
      bytes = 0;
      ended.clear();
      session_outcomes.clear();
    }
  };
  struct Events {
    std::function<void(const Report&)> applied;  ///< runs on the loop
    /// Runs on the loop. With `disk_full` or `map_full`, the submitted entries wait until retry(). With nullopt, there
    /// is space again, and they are being applied.
    std::function<void(const std::optional<Error>&)> full;
    /// Runs on the loop. Nothing is applied after this local fault. If it is unknown_command, install() can still
    /// replace the database.
    std::function<void(const Error&)> failed;
    /// Runs on the apply executor before each batch. If it returns true, the batch waits until retry(). May be empty.
    std::function<bool()> hold_back;
    /// Runs on the apply executor after each batch, before a caller gets its result. May be empty.
    std::function<Result<void>(Term, const DigestAt&)> note;
    /// Runs on the apply executor before a snapshot replaces the database. May be empty.
    state::Store::Check check_snapshot;
  };
  Applier(Loop& loop, Executor& executor, state::Store& store, Calls& calls, const Options& options, Events events);

  /// The entries must follow those that were submitted before without a gap. One transaction may have `batches` times
  /// Options::batch_entries_max of them.
  void submit(std::vector<raft::Entry> entries, unsigned batches = 1);
  /// Applies the submitted entries in one task, because an executor that stops takes no further ones. Begins no batch
  /// after a second, so that a member that is far behind can close.
  void finish();
  /// Completes the calls whose entries have been confirmed since, and lets subscribers see their changes.
  void release();
  /// Tries a waiting batch again. To be called when there may be space again, or when `hold_back` may have changed.
  void retry();
  bool held_back() const { return held_back_.load(std::memory_order_relaxed); }
  /// Whether a batch waits for space. This ends before the callers get their results. Events::full may come later.
  const std::atomic<bool>& waits_for_space() const { return waits_for_space_; }
  /// Applies nothing more until go_on(). Thread of both: apply executor.
  void pause() {
    FLOTILLA_ASSERT_ON(executor_);
    paused_ = true;
  }
  void go_on();
  /// Ends all reads of the database (see Store::fence()). Until install() replaces it, nothing is applied, and no call
  /// completes. `installed` is the number of replacements that the loop knows of. If there were more, this does
  /// nothing, because the database that the loop wants to fence is no longer in use. If it is `outvoted`, this
  /// also marks it on the disk, because a compaction may just have replaced the database that the loop has marked.
  void fence(Errc why, std::uint64_t installed, bool outvoted);

  /// Replaces the database with the snapshot that `directory` has received, between two batches. The snapshot may
  /// include entries that are submitted later. `done` runs on the loop, and an error means that nothing has changed. If
  /// the replacement fails half-way, Events::failed runs instead of `done`. It fails if this member has voted for an entry
  /// after `last_vote`, which the loop cannot rule out while entries are being applied.
  using Installed = std::function<void(Result<Report>)>;
  void install(state::Directory& directory, const state::Applied& received, Index last_vote, Installed done);
  /// Passes `done` the database as it is after exactly this entry. invalid_argument: it has applied later ones already.
  /// `done` runs on the apply executor, unless the member stops before. Thread: any.
  using Seen = std::function<void(Result<ReadTxn>)>;
  void read_at(Index index, Seen done);
  // Thread of all: any.
  void report(Metrics& metrics) const;
  /// How long the commands of this process took since the start.
  Histogram::Counts command_times() const { return command_.counts(); }
  std::uint64_t entries() const { return entries_.load(std::memory_order_relaxed); }

 private:
  struct Submitted {
    Index last;
    Duration at;
    unsigned batches;
  };
  void drain();
  void take_batch();
  bool has_more();
  Result<std::vector<state::Outcome>> apply_to_store();
  Result<void> apply();
  void show();
  void hold(std::vector<state::Outcome>& outcomes, Report& progress);
  void end_calls(Duration now, Report& progress, bool continues_with_loop);
  void end_call(state::Outcome& outcome, Duration now, Report& progress);
  Result<Report> install_now(state::Directory& directory, const state::Applied& received, bool& half_way);
  void end(const Error& error);
  void tell();

  Loop& loop_;
  Executor& executor_;
  state::Store& store_;
  Calls& calls_;
  const Options& options_;
  Events events_;
  // All fields below are the state of one hand-over between the loop and the apply executor, so they stay together: the
  // entries that the loop queues, the batch that the executor works on, and the progress that it reports back.
  std::mutex mutex_;
  Queue<raft::Entry> queued_;           // guarded by mutex_
  Queue<Submitted> submitted_;          // guarded by mutex_: when the entries in queued_ were submitted
  bool scheduled_ = false;              // guarded by mutex_
  Report unreported_;                   // guarded by mutex_
  bool reporting_ = false;              // guarded by mutex_: a task on the loop will report unreported_
  std::atomic<bool> retrying_ = false;  ///< a retry is queued, perhaps behind a long task
  std::atomic<bool> held_back_ = false;
  std::atomic<bool> holds_outcomes_ = false;
  std::atomic<bool> releasing_ = false;  ///< a release is queued
  std::atomic<bool> waits_for_space_ = false;
  // Used on the apply executor only:
  std::vector<raft::Entry> batch_;          ///< if not empty between two tasks, it waits for retry()
  std::vector<state::Outcome> unreleased_;  ///< of this process' calls, in log order
  Report progress_;                         ///< of the current batch
  std::multimap<Index, Seen> sights_;       ///< see read_at()
  std::error_code full_;                    ///< as last reported to Events::full
  bool paused_ = false;
  bool failed_ = false;
  bool finishing_ = false;
  std::uint64_t installed_ = 0;  ///< number of databases that install() has replaced
  Report reported_;              ///< used on the loop only
  Histogram wait_, apply_, completion_, command_;
  Histogram batch_entries_;                 ///< numbers of entries, not durations
  std::atomic<std::uint64_t> entries_ = 0;  ///< number of applied entries
};

}  // namespace flotilla::member
