// Writes the log on its own thread. All writes that are queued during a sync form the next group.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <span>
#include <vector>

#include "base/executor.hpp"
#include "base/histogram.hpp"
#include "log/log.hpp"
#include "raft/ready.hpp"

namespace flotilla::member {

/// Thread: loop. Only the log executor uses the log itself.
class LogWriter {
 public:
  struct Write {
    std::uint64_t sequence = 0;  ///< sequence of its Ready
    std::optional<raft::HardState> hard_state;
    std::optional<raft::SnapshotMeta> log_restart;  ///< resets the log, after hard_state and before entries
    std::vector<raft::Entry> entries;
    Index commit_index;
    Duration submitted{};  ///< set by submit()
  };
  struct Events {
    /// Every write up to `sequence` is durable. Runs on the loop.
    std::function<void(std::uint64_t sequence)> durable;
    /// With disk_full: the submitted writes wait for space, and retry() tries again. With nullopt: there is space
    /// again, and they are being written. Runs on the loop.
    std::function<void(const std::optional<Error>&)> full;
    /// The log failed, and nothing more will be written. Runs on the loop, at most once.
    std::function<void(const Error&)> failed;
  };
  LogWriter(Loop& loop, Executor& executor, log::Log& log, Events events);

  void submit(Write write);
  /// Records what this member has applied. The next block stores the newest mark (log::Log::applied()).
  void applied(Term term, const DigestAt& mark);
  /// Tries again to write the group that waits for space.
  void retry();
  /// Syncs the log, then runs `done` on the loop. All writes that Events::durable has reported survive a power loss
  /// from then on. Needed only if groups are not synced one by one.
  void sync(std::function<void()> done);
  /// Writes an empty block after the last group, so that recovery can tell damage to that group from a torn tail.
  void protect(Index commit_index);
  /// Runs log::Log::check_files(). If a segment is lost, Events::failed gets not_found.
  void check_files();
  /// Runs log::Log::check(), and then `done` on the loop, unless the log has failed. Error: disk_full.
  void check(std::size_t bytes, std::function<void(const Result<log::Log::Checked>&)> done);
  /// Reads entries from `first` on, and the term of the entry before them unless `prev_term` gives it. `done` runs on
  /// the loop. Its slice is empty if the log no longer has the entries. A failed read stops the log like a failed
  /// write.
  struct Slice {
    Term prev_term;
    std::vector<raft::Entry> entries;
  };
  void read(Index first, std::optional<Term> prev_term, std::size_t bytes_max, std::function<void(Slice)> done);

  /// Removes segments as log::Log::trim() does. If any were removed, `done` runs on the loop with the
  /// index of the first entry that is left.
  void trim(Index first, log::Trailing trailing, std::function<void(Index)> done);

  /// Thread: any, also for report().
  std::uint64_t log_bytes() const { return log_bytes_.load(std::memory_order_relaxed); }
  Histogram::Counts sync_times() const { return log_.sync_times().counts(); }
  void report(Metrics& metrics) const;

 private:
  void drain();
  void write_group();
  void note_durable();
  void end(const Error& error);
  Result<Slice> slice_of(Index first, std::optional<Term> prev_term, std::size_t bytes_max);
  Result<void> write_steps();
  template <class Step>
  Result<void> once(Step step);
  Result<void> append_or_resume(std::span<const log::Log::Write> writes);
  Result<void> reset(const raft::SnapshotMeta& after);

  Loop& loop_;
  Executor& executor_;
  log::Log& log_;
  Events events_;
  // All fields below are the state of one hand-over between the loop and the log executor, so they stay together: the
  // writes that the loop queues, the group that the executor works on, and the sizes and times that it reports back.
  std::mutex mutex_;
  std::vector<Write> queued_;  // guarded by mutex_
  bool scheduled_ = false;     // guarded by mutex_
  Term applied_term_;          // guarded by mutex_
  DigestAt applied_;           // guarded by mutex_
  // Used on the log executor only:
  std::vector<Write> group_;    ///< being written; between two tasks it is empty unless the disk is full
  std::size_t steps_ = 0;       ///< of group_ that this attempt has reached
  std::size_t steps_done_ = 0;  ///< of group_ that are complete
  bool append_begun_ = false;   ///< the next step is an append that has to be resumed
  bool full_ = false;           ///< reported by Events::full
  bool failed_ = false;         ///< reported by Events::failed
  // Used by several threads:
  std::atomic<bool> retrying_ = false;  ///< an attempt is already queued
  std::atomic<std::uint64_t> log_bytes_;
  Histogram wait_;
  std::atomic<std::uint64_t> entries_ = 0;  ///< passed to the log since the start
};

}  // namespace flotilla::member
