// Decides when the journal's records move to the spool and to the archive, and makes checkpoints wait until the spool
// has the records of their entries. If the member has no journal, it only reports the consumers.
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "agreement/voter.hpp"
#include "base/rare_line.hpp"
#include "flotilla/status.hpp"
#include "member/driver/context.hpp"
#include "member/storage/gap_filling.hpp"

namespace flotilla::member {

/// Thread: loop. It outlives the tasks of all executors.
class Journaling {
 public:
  /// Calls its argument once everything that is applied now is durable. An empty Syncer means that this is always so.
  using Syncer = std::function<void(std::function<void()>)>;

  Journaling(const Context& context, const raft::Core& core, const agreement::Voter& voter, Syncer sync_log);

  /// Returns a Syncer that waits for both the log and the spool. A restart only regenerates the records after the
  /// checkpoint, so the spool must have the earlier ones. The Syncer does not wait for a spool that fails, because on a
  /// full disk only a checkpoint frees space.
  Syncer syncer();
  void tick();
  void stop();
  GapFilling& gap_filling() { return gap_filling_; }
  bool is_idle() const { return !is_spooling_ && !is_copying_ && !is_backing_up_ && seen_.empty(); }
  void report(Status& status) const;

 private:
  /// When the loop first saw the backlog's volume with this number.
  struct Seen {
    std::uint64_t volume = 0;
    Duration at{};
  };
  /// A caller of the Syncer, which waits until this volume has left the backlog.
  struct Waiter {
    std::uint64_t volume;
    std::function<void()> then;
  };
  Duration now() const { return context_.platform.loop.now(); }
  Duration behind() const { return seen_.empty() ? Duration() : now() - seen_.front().at; }
  void advance();
  void spool(std::uint64_t newest, Index durable);
  void copy();
  void back_up(const std::string& path);
  void read_consumers();

  const Context& context_;
  const agreement::Voter& voter_;
  journal::Journal* const journal_;
  const Syncer sync_log_;
  std::atomic<bool> has_stopped_ = false;
  GapFilling gap_filling_;
  Seen newest_;
  std::deque<Seen> seen_;  ///< the volumes that the archive does not have yet
  std::deque<Waiter> waiters_;
  bool is_spooling_ = false;
  bool is_copying_ = false;
  bool is_backing_up_ = false;
  /// The next volume must not wait for Options::journal_interval, because it opens the archive or completes a backup.
  bool is_urgent_ = true;
  bool wants_copy_ = true;
  std::optional<Duration> spool_at_;  ///< when to retry the spool; set while it fails
  Duration copy_at_{};                ///< the earliest time for the next round of copying
  /// When to run a round even without new entries, in order to publish the last backup or to retry a failed one.
  std::optional<Duration> backup_at_;
  std::vector<Status::Consumer> consumers_;
  Index consumers_index_;    ///< the applied entry when `consumers_` was read
  Duration consumers_at_{};  ///< the earliest time to read them again
  RareLine failures_;
};

}  // namespace flotilla::member
