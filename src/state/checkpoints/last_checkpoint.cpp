#include "state/checkpoints/last_checkpoint.hpp"

#include <algorithm>
#include <utility>

#include "base/assert.hpp"

namespace flotilla::state {

void LastCheckpoint::use(const std::shared_ptr<Environment>& env, Checkpoint checkpoint) {
  FLOTILLA_ASSERT(env != nullptr);
  const std::lock_guard lock(mutex_);
  env_ = env;
  checkpoint_ = std::move(checkpoint);
  used_bytes_ = env->used_bytes();
  fault_.reset();
}

Result<std::shared_ptr<NewCheckpoint>> LastCheckpoint::begin(const std::shared_ptr<Environment>& env,
                                                             const Applied& applied) const {
  bool installed = false;
  {
    const std::lock_guard lock(mutex_);
    if (fault_) return fail(*fault_);
    FLOTILLA_ASSERT(env == env_.lock());
    FLOTILLA_ASSERT(checkpoint_.index <= applied.index);
    // Until an entry is applied to a received database, the log may still end before it.
    installed = checkpoint_.installed && checkpoint_.index == applied.index;
  }
  auto begun = NewCheckpoint::begin(env, applied, installed);
  if (!begun || env->holds()) return begun;
  // No page is reused until the new checkpoint is finished. A second pin lets grown_bytes() count these pages.
  auto pin = env->pin();
  if (!pin) return fail(pin.error());
  env->hold(std::move(*pin));
  return begun;
}

Result<Index> LastCheckpoint::finish(NewCheckpoint& checkpoint, const std::function<bool()>& hurry,
                                     CheckpointKind kind) {
  std::uint8_t unused_copy = 0;
  {
    const std::lock_guard lock(mutex_);
    if (fault_) return fail(*fault_);
    if (checkpoint.env() != env_.lock()) return Index{};
    unused_copy = checkpoint_.copy == 1 ? 2 : 1;
  }
  const CompactCopyOptions pace{.yields = [&hurry] { return !hurry(); },
                                .progress = [this](double part) { progress_ = part; }};
  auto done = kind == CheckpointKind::copy ? checkpoint.make_copy(unused_copy, pace, sync_) : Result<void>();
  if (done) done = checkpoint.make_durable(hurry, progress_, sync_);
  progress_ = 0;
  const std::lock_guard lock(mutex_);
  if (checkpoint.env() != env_.lock()) return Index{};  // the database was replaced, and its directory may be gone
  if (!done) {
    // After files were removed, Disk::write_files_again() still needs a checkpoint.
    if (done.error() != Errc::disk_full && done.error() != Errc::not_found) fault_ = done.error();
    // The previous copy is certainly still in force, so the pin of begin() protects nothing.
    if (done.error() == Errc::disk_full && checkpoint_.copy != 0) checkpoint.env()->let_go();
    return fail(done.error());
  }
  FLOTILLA_ASSERT(checkpoint_.index <= checkpoint.checkpoint().index);
  checkpoint.hold();
  checkpoint_ = checkpoint.checkpoint();
  used_bytes_ = checkpoint.used_bytes();
  return checkpoint_.index;
}

Checkpoint LastCheckpoint::get() const {
  const std::lock_guard lock(mutex_);
  return checkpoint_;
}

std::uint64_t LastCheckpoint::grown_bytes() const {
  const auto [env, before] = [&] {
    const std::lock_guard lock(mutex_);
    return std::pair(env_.lock(), used_bytes_);
  }();
  if (env == nullptr) return 0;
  const std::uint64_t now = env->used_bytes();
  // While LMDB still has free pages, the file does not grow. But they run out, because the pages of the checkpoint are
  // not reused. So replaced pages count, too.
  return std::max(now > before ? now - before : 0, env->held_bytes());
}

}  // namespace flotilla::state
