// A checkpoint that is being made.
//
// The apply thread begins it between two batches. It then holds a read transaction, so that LMDB keeps the pages of
// that moment. Another thread makes these pages durable while commands go on.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>

#include "engine/lmdb/checkpoint.hpp"
#include "flotilla/error.hpp"
#include "state/copies/compact_copy.hpp"
#include "state/txn/environment.hpp"
#include "state/values/applied.hpp"

namespace flotilla::state {

/// Removes the copies that `in_force` does not use. It never returns disk_full, because a later call can try again.
[[nodiscard]] Result<void> remove_other_copies(const std::filesystem::path& directory, const Checkpoint& in_force,
                                               files::FileSystem& files);

/// Destroying a checkpoint that is not finished changes nothing. Thread: one at a time.
class NewCheckpoint {
 public:
  /// Begins a checkpoint of the newest transaction, which includes the log up to `applied`. `installed`: see
  /// Checkpoint::installed. Thread: apply.
  static Result<std::shared_ptr<NewCheckpoint>> begin(std::shared_ptr<Environment> env, const Applied& applied,
                                                      bool installed = false);

  const std::shared_ptr<Environment>& env() const { return env_; }
  const Checkpoint& checkpoint() const { return checkpoint_; }
  /// Size of the database when the checkpoint began.
  std::uint64_t used_bytes() const { return used_bytes_; }
  /// Bytes of pages that were replaced between the previous checkpoint and this one.
  std::uint64_t replaced_bytes() const { return replaced_bytes_; }

  /// Makes this a checkpoint with a copy, which must not be the one of the checkpoint in force. If the disk has no room
  /// for the copy, the checkpoint stays in place. Errors: see make_durable(), which must follow.
  Result<void> make_copy(std::uint8_t copy, const CompactCopyOptions& pace, bool sync);
  /// Writes and syncs the pages, then replaces the file `checkpoint`. While `hurry` returns false, it leaves half of
  /// the disk's time to others. `progress` goes from 0 to 1. Without `sync`, nothing is synced.
  ///
  /// disk_full means that the previous checkpoint is still in force. After any other error, nothing more may be written
  /// to this database.
  Result<void> make_durable(const std::function<bool()>& hurry, std::atomic<double>& progress, bool sync);
  /// Makes the environment keep the pages of this checkpoint instead of those of the previous one, or no pages if
  /// this one has a copy. Requires: make_durable() succeeded.
  void hold();

 private:
  NewCheckpoint(std::shared_ptr<Environment> env, Environment::Pin pin, std::unique_ptr<files::File> file,
                Checkpoint checkpoint);
  Result<void> write_out(const std::function<bool()>& hurry, std::atomic<double>& progress) const;
  Result<MetaPage> write_copy(const std::filesystem::path& path, const CompactCopyOptions& pace, bool sync) const;

  const std::shared_ptr<Environment> env_;
  Environment::Pin pin_;  // destroyed before env_
  const std::unique_ptr<files::File> file_;
  Checkpoint checkpoint_;
  const std::uint64_t used_bytes_;
  const std::uint64_t replaced_bytes_;
};

}  // namespace flotilla::state
