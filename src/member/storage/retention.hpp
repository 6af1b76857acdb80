// Decides how much of the log to keep: the entries that a restart needs, that slow followers may still need, and that a
// running snapshot transfer or compaction has to catch up with.
#pragma once

#include <utility>

#include "base/executor.hpp"
#include "flotilla/options.hpp"
#include "member/driver/driver.hpp"
#include "member/storage/checkpoints.hpp"
#include "member/storage/compaction.hpp"
#include "member/storage/snapshots.hpp"

namespace flotilla::member {

/// Thread: loop.
class Retention {
 public:
  struct Parts {
    const Loop& loop;
    Driver& driver;
    const Checkpoints& checkpoints;
    Compaction& compaction;
    Snapshots& snapshots;
  };
  Retention(Parts parts, const Options& options) : parts_(parts), options_(options) {}

  /// Trims the log. If it is longer than Options::log_bytes_max, aborts the snapshot transfers and the compaction for
  /// which it is kept.
  void tick(bool is_disk_full);
  /// Trims the entries before `first` as far as only slow followers could need them.
  void drop_before(Index first);

 private:
  Index checkpointed() const;
  /// Returns `first`, or an earlier entry that a snapshot or the compaction needs.
  Index first_needed(Index first) const;

  const Parts parts_;
  const Options& options_;
  std::pair<Index, Index> trimmed_;  ///< the first entry that was needed at the last trim, and the checkpoint
};

}  // namespace flotilla::member
