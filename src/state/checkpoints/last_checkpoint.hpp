// The newest durable checkpoint of the database in use, and how the next one replaces it.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>

#include "engine/lmdb/checkpoint.hpp"
#include "flotilla/error.hpp"
#include "flotilla/types.hpp"
#include "state/checkpoints/new_checkpoint.hpp"

namespace flotilla::state {

/// Thread: use() and begin() on the apply thread; finish() on one thread at a time; all other functions on any thread.
class LastCheckpoint {
 public:
  /// `sync`: new checkpoints are made durable.
  explicit LastCheckpoint(bool sync) : sync_(sync) {}

  /// From now on `env` is the database in use, and `checkpoint` is its newest one.
  void use(const std::shared_ptr<Environment>& env, Checkpoint checkpoint);

  [[nodiscard]] Result<std::shared_ptr<NewCheckpoint>> begin(const std::shared_ptr<Environment>& env,
                                                             const Applied& applied) const;
  /// See Disk::finish_checkpoint().
  [[nodiscard]] Result<Index> finish(NewCheckpoint& checkpoint, const std::function<bool()>& hurry,
                                     CheckpointKind kind);

  Checkpoint get() const;
  /// See Disk::grown_bytes().
  std::uint64_t grown_bytes() const;
  /// See Disk::checkpoint_progress().
  double progress() const noexcept { return progress_; }

 private:
  const bool sync_;
  std::atomic<double> progress_ = 0;
  mutable std::mutex mutex_;
  // All guarded by mutex_:
  std::weak_ptr<Environment> env_;
  Checkpoint checkpoint_;
  std::uint64_t used_bytes_ = 0;  ///< size of the database when checkpoint_ began
  std::optional<Error> fault_;    ///< an error of finish() after which no further checkpoint may be tried
};

}  // namespace flotilla::state
