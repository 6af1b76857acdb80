// Owns the parts of the folder `storage`, which keep the files of this member durable and bounded.
#pragma once

#include <optional>

#include "flotilla/status.hpp"
#include "member/apply/applying.hpp"
#include "member/driver/replication.hpp"
#include "member/report/announcer.hpp"
#include "member/storage/checkpoints.hpp"
#include "member/storage/compaction.hpp"
#include "member/storage/fragmentation.hpp"
#include "member/storage/journaling.hpp"
#include "member/storage/retention.hpp"
#include "member/storage/scrubber.hpp"
#include "member/storage/snapshots.hpp"
#include "member/storage/space.hpp"

namespace flotilla::member {

/// Thread: loop.
class Storage {
 public:
  Storage(const Context& context, Replication& replication, Applying& applying, Announcer& announcer,
          Snapshots::Installed installed);

  Checkpoints& checkpoints() { return checkpoints_; }
  Compaction& compaction() { return compaction_; }
  GapFilling& gap_filling() { return journaling_.gap_filling(); }
  Space& space() { return space_; }
  Snapshots& snapshots() { return snapshots_; }
  const Snapshots& snapshots() const { return snapshots_; }

  /// What is wrong with this member, as far as it concerns its files.
  struct Trouble {
    std::optional<Error> data;  ///< why the database must not be copied, as a compaction would do
    bool needs_log = false;     ///< the log must not be trimmed
    bool is_disk_full = false;
  };
  void compact(const Trouble& trouble, Compaction::Done done);
  void tick(const Trouble& trouble);
  void stop(const Error& why);
  bool is_idle() const {
    return !checkpoints_.is_busy() && !compaction_.running() && !space_.refusal() && journaling_.is_idle() &&
           scrubber_.is_idle();
  }
  void report(Status& status) const;

 private:
  void keep_records_for_others();
  bool wants_compaction();
  void drop_damaged_log(Index first);

  const Context& context_;
  Driver& driver_;
  Journaling journaling_;
  Checkpoints checkpoints_;
  Compaction compaction_;
  IdleCompaction idle_compaction_;
  Fragmentation fragmentation_;
  Space space_;
  Snapshots snapshots_;
  Retention retention_;
  Scrubber scrubber_{context_, driver_.log_writer()};
};

}  // namespace flotilla::member
