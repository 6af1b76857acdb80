// Runs entries on the database, many in one batch, and publishes the batches that the loop has confirmed.
//
// Invariant: the applier keeps each entry until it is published, so it can drop and redo all pending batches at any time. It
// publishes nothing while a rewind waits, because the loop may already have confirmed what comes after that.
#pragma once

#include <atomic>
#include <cstddef>
#include <functional>
#include <map>
#include <mutex>
#include <optional>
#include <span>
#include <vector>

#include "agreement/votes.hpp"
#include "base/executor.hpp"
#include "base/histogram.hpp"
#include "flotilla/options.hpp"
#include "member/apply/answers.hpp"
#include "raft/entry.hpp"
#include "state/checkpoints/directory.hpp"
#include "state/store.hpp"

namespace flotilla::member {

/// Thread: loop, unless a function says otherwise. Only the apply executor writes the store.
class Applier {
 public:
  struct Report {
    Term applied_term;
    DigestAt applied;         ///< what is published
    std::uint64_t bytes = 0;  ///< size of the newly published entries in the log
    EndedCalls ended;
    /// How many rewinds have come before the following fields. If the loop has asked for more, only the votes for published
    /// entries still hold.
    std::uint64_t rewinds = 0;
    Index first_vote;
    std::vector<agreement::Vote> votes;
    bool is_blocked = false;       ///< nothing more runs until something is published
    std::optional<Error> lacking;  ///< this program cannot run the entry after the last vote

    /// Keeps the allocated memory for the next batch.
    void clear() {
      bytes = 0;
      ended.clear();
      votes.clear();
    }
  };
  struct Events {
    std::function<void(const Report&)> applied;  ///< runs on the loop
    /// Runs on the loop. With `disk_full` or `map_full`, the submitted entries wait until retry(). With nullopt, there
    /// is space again, and they are being applied.
    std::function<void(const std::optional<Error>&)> full;
    /// Runs on the loop. Nothing is applied after this local fault. If it is `diverged`, install() can still replace the
    /// database.
    std::function<void(const Error&)> failed;
    /// Runs on the apply executor before each batch. If it returns true, the batch waits until retry(). May be empty.
    std::function<bool()> hold_back;
    /// Runs for what is being published, before a caller gets its result. May be empty.
    std::function<Result<void>(Term, const DigestAt&)> note;
    /// Runs on the apply executor for a snapshot that is to replace the database, and after records that another program may
    /// have made have changed the schema. May be empty.
    state::Store::Check check_program;
    /// Runs there when the member has all entries from before its start. May be empty.
    std::function<Result<void>()> check_caught_up;
  };
  Applier(Loop& loop, Executor& executor, state::Store& store, Calls& calls, const Options& options, Events events);

  /// Takes the entries out of the vector. They must follow those that were submitted before without a gap. One batch may have
  /// `batches` times Options::batch_entries_max of them.
  void submit(std::vector<raft::Entry>& entries, unsigned batches = 1);
  /// Lets the entries up to here be published. Those that have not run yet are never pending.
  void confirm(Index through);

  /// Drops all pending batches, and reports their votes again. The fields say what changes before they are redone.
  struct Rewind {
    Index truncated;  ///< the log has other entries from here on, which the loop submits later
    std::optional<state::Decision> decision;
    state::RedoSegment records;  ///< those of another member
    Index first_record;          ///< the first of them that counts
  };
  void rewind(Rewind rewind);
  std::uint64_t rewinds() const { return rewinds_asked_; }
  /// While this is set, no command runs, because the records of the next entries are on their way.
  void await_records(bool awaits);
  /// Keeps votes and confirmed entries from waiting for later entries. To be called at each tick.
  void tick();

  /// Applies the confirmed entries in one task, because an executor that stops takes no further ones. Begins no batch
  /// after a second, so that a member that is far behind can close.
  void finish();
  /// Tries a waiting batch again. To be called when there may be space again, or when `hold_back` may have changed.
  void retry();
  bool held_back() const { return held_back_.load(std::memory_order_relaxed); }
  /// Whether a batch waits for space. This ends before the callers get their results. Events::full may come later.
  const std::atomic<bool>& waits_for_space() const { return waits_for_space_; }
  /// Runs and publishes nothing more until go_on(). Thread of both: apply executor.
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

  /// Replaces the database with the snapshot that `directory` has received, between two batches. `done` runs on the loop, and an
  /// error means that the database has not changed. Either way, the applier has forgotten all entries and confirmations. If
  /// the replacement fails half-way, Events::failed runs instead of `done`.
  using Installed = std::function<void(Result<Report>)>;
  void install(state::Directory& directory, const state::Applied& received, Installed done);
  /// Passes `done` the database as it is after exactly this entry. invalid_argument: it has applied later ones already.
  /// `done` runs on the apply executor, unless the member stops before. Thread: any.
  using Seen = std::function<void(Result<ReadTxn>)>;
  void read_at(Index index, Seen done);
  // Thread of all: any.
  void report(Metrics& metrics) const;
  Histogram::Counts command_times() const { return answers_.command_times(); }
  std::uint64_t entries() const { return entries_published_.load(std::memory_order_relaxed); }

 private:
  /// What the loop has left for the apply executor.
  struct Inbox {
    std::vector<raft::Entry> entries;
    std::vector<Rewind> rewinds;
    Index confirmed;
    unsigned batches = 1;
    std::optional<Duration> submitted_at;  ///< of the first of `entries`
    bool must_split = false;               ///< a pending batch is confirmed only in part
    bool awaits_records = false;
    bool is_scheduled = false;
  };
  void schedule(std::unique_lock<std::mutex>& lock);
  void drain();
  void take_inbox();
  Result<bool> step();
  Result<void> carry_out(const Rewind& rewind);
  Result<bool> publish();
  Result<void> note(const state::Applied& applied) const;
  void publish_on_loop();
  void report_recorded_votes();
  std::span<const raft::Entry> entries_after(Index index) const;
  std::span<const raft::Entry> next_batch(bool is_confirmed) const;
  Result<bool> run(std::span<const raft::Entry> batch, bool is_confirmed);
  void add_votes(Index first, std::span<const agreement::Vote> votes);
  Result<void> published();
  Result<void> check_program();
  void answer(Executor* executor, std::uint64_t bytes);
  void show();
  Result<Report> install_now(state::Directory& directory, const state::Applied& received, bool& half_way);
  std::uint64_t schema_revision() const;
  void end(const Error& error);
  void tell();
  void post_report();
  void let_loop_publish(bool may);

  Loop& loop_;
  Executor& executor_;
  state::Store& store_;
  const std::uint64_t session_;
  const Options& options_;
  Events events_;
  // All fields below are the state of one hand-over between the loop and the apply executor, so they stay together: the
  // entries that the loop queues, those that the executor works on, and the progress that it reports back.
  std::mutex mutex_;
  Inbox inbox_;                         // guarded by mutex_
  Report unreported_;                   // guarded by mutex_
  bool reporting_ = false;              // guarded by mutex_: a task on the loop will report unreported_
  std::atomic<bool> retrying_ = false;  ///< a retry is queued, perhaps behind a long task
  std::atomic<bool> held_back_ = false;
  std::atomic<Duration> running_since_ = Duration::max();  ///< of the batch whose commands run
  std::atomic<bool> waits_for_space_ = false;
  // The loop publishes and answers only while the executor is in a pending batch, and holds this mutex meanwhile.
  std::mutex publishing_mutex_;
  bool may_loop_publish_ = false;  // guarded by publishing_mutex_
  Answers answers_;
  EndedCalls ended_;
  // Used on the apply executor only:
  std::vector<raft::Entry> entries_;  ///< consecutive; the first `retired_` of them are published
  std::size_t retired_ = 0;
  std::vector<Rewind> rewinds_;  ///< not carried out yet
  Index confirmed_;
  Index voted_;  ///< the last entry whose vote was reported since the last rewind
  unsigned batches_ = 1;
  bool must_split_ = false;
  bool awaits_records_ = false;
  bool is_blocked_ = false;
  std::optional<Error> lacking_;
  Index foreign_through_;              ///< the last record that this run has not made itself
  std::uint64_t checked_revision_;     ///< of the schema before those records
  bool is_catching_up_ = true;         ///< until the session of this run
  std::multimap<Index, Seen> sights_;  ///< see read_at()
  std::error_code full_;               ///< as last reported to Events::full
  bool paused_ = false;
  bool failed_ = false;
  bool finishing_ = false;
  std::uint64_t installed_ = 0;  ///< number of databases that install() has replaced
  // Used on the loop only:
  Report reported_;
  std::uint64_t rewinds_asked_ = 0;
  Index last_confirmed_;
  bool last_awaits_records_ = false;
  Index waiting_at_;  ///< what was published at the last tick, if more was confirmed then
  Index waiting_for_;
  Histogram wait_, apply_;
  Histogram batch_entries_;  ///< numbers of entries, not durations
  std::atomic<std::uint64_t> entries_published_ = 0;
};

}  // namespace flotilla::member
