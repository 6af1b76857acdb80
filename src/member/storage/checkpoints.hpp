// Decides when the database gets a checkpoint. Checkpoints keep restarts short, limit the growth of the database file,
// and allow the log to be trimmed.
//
// Pages that are replaced after a checkpoint in place cannot be used again before the next one is durable. If they are
// more than the whole database, the next checkpoint is a copy instead (state::CheckpointKind). Under load, a disk
// may take longer for a checkpoint than apply takes to replace as many pages again. Apply then has to wait for it, or
// the file would grow without a limit.
//
// With a write buffer, each checkpoint begins with a flush, and apply waits if it fills the next layer too early. An automatic
// buffer is also flushed when commands pause, and when it is no longer wanted.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "base/executor.hpp"
#include "base/rare_line.hpp"
#include "flotilla/error.hpp"
#include "flotilla/options.hpp"
#include "flotilla/status.hpp"
#include "state/store.hpp"

namespace flotilla::member {

/// Takes one checkpoint at a time: begins it on the apply executor, between two batches, and makes it durable on the
/// `writer` executor. Thread: loop.
class Checkpoints {
 public:
  struct Events {
    /// Runs `then` once all applied entries are durable in the log. Empty if they always are.
    std::function<void(std::function<void()> then)> sync_log;
    std::function<void(const Error&)> failed;  ///< a local fault
  };
  Checkpoints(Loop& loop, Executor& apply, Executor& writer, state::Store& store, const Options& options,
              Events events);
  ~Checkpoints();

  /// Counts applied log entries towards the next checkpoint.
  void applied(std::uint64_t bytes) { log_bytes_ += bytes; }
  /// Whether checkpoints leave a tail of the redo log for other members.
  void keep_records_for_others(bool keeps);
  void tick();
  void report(Status& status) const;
  /// Whether a checkpoint is being written, or a caller waits for one.
  bool is_busy() const { return running_ || !waiting_.empty(); }
  using Done = std::function<void(Result<void>)>;
  /// Takes a checkpoint that includes everything applied so far. `done` runs on the loop when it is durable.
  void take(Done done);
  /// Takes a checkpoint as soon as possible, so that LMDB can reuse the pages that are kept for the last one.
  void hasten() { hastened_ = true; }
  /// Whether apply has to wait, because the database has grown too much for the progress of the running checkpoint. The
  /// checkpoint does not depend on apply, so the wait ends. Thread: any.
  bool holds_back_apply() const;
  /// The error of the last checkpoint, if it lacked space and apply waits for the next one.
  const std::optional<Error>& obstacle() const { return obstacle_; }
  /// Starts no more checkpoints, and ends the calls of take() with `why`. A checkpoint that is being written finishes
  /// without pauses, and its result is ignored.
  void stop(const Error& why);

  /// Index of the last entry in the current checkpoint. The log must keep all entries after it. Always asks the store,
  /// which may already have switched to another database with a checkpoint of its own.
  Index index() const { return store_.disk().last_checkpoint().index; }

 private:
  struct Running {
    std::shared_ptr<state::NewCheckpoint> checkpoint;
    // Used on the loop only:
    std::uint64_t log_bytes = 0;  ///< value of log_bytes_ at the start
    std::uint64_t redo_bytes = 0;
    bool is_hastened = false;
    std::size_t served = 0;  ///< the first of `waiting_`, which called take() before this checkpoint began
  };
  bool due() const;
  /// The size of the records since the last checkpoint, as a multiple of what makes one due. Thread: any.
  double redo_load() const;
  void begin();
  /// Thread of both: apply.
  void flush(const std::shared_ptr<Running>& running);
  void begun(const std::shared_ptr<Running>& running, Result<std::shared_ptr<state::NewCheckpoint>> checkpoint);
  bool is_buffer_ahead() const;
  bool wants_empty_buffer(const state::buffer::Usage& buffer) const;
  bool may_flush_alone(const state::buffer::Usage& buffer) const;
  void flush_alone();
  void finish(const std::shared_ptr<Running>& running);
  void answer(std::size_t count, const Result<void>& result);
  void finished(const std::shared_ptr<Running>& running, const Result<Index>& result, std::uint64_t growth);

  Loop& loop_;
  Executor& apply_;
  Executor& writer_;
  state::Store& store_;
  const Options& options_;
  const Events events_;
  std::shared_ptr<Running> running_;
  std::vector<Done> waiting_;                ///< calls of take(), oldest first
  std::uint64_t log_bytes_ = 0;              ///< applied since the last checkpoint
  std::atomic<std::uint64_t> growth_bytes_;  ///< growth_allowed() as of the last checkpoint
  bool serves_others_ = true;
  std::atomic<std::uint64_t> redo_bytes_max_;        ///< as of the last checkpoint
  std::atomic<std::uint64_t> saved_redo_bytes_ = 0;  ///< Disk::redo_bytes() when that began
  bool hastened_ = false;
  /// Of the running checkpoint's flush: the load of the write buffer when it began, and by how much it has grown the database.
  std::atomic<double> first_load_ = no_flush;
  std::atomic<std::uint64_t> flushed_bytes_ = 0;
  static constexpr double no_flush = -1;
  std::atomic<bool> flushes_alone_ = false;  ///< a flush runs that no checkpoint follows
  Index seen_index_;                         ///< the applied index at the last tick
  Duration busy_at_{};                       ///< when that had last changed
  Duration last_at_;
  Duration not_before_{};
  RareLine failures_;
  std::optional<Error> shortage_;  ///< why the last checkpoint failed with disk_full
  std::optional<Error> obstacle_;
  /// Set by stop(). Tasks that are still queued on other executors share it, because they may outlive this object.
  const std::shared_ptr<std::atomic<bool>> ending_ = std::make_shared<std::atomic<bool>>(false);
};

}  // namespace flotilla::member
