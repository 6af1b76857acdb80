// Decides when the journal goes to the spool and to the archive, and keeps checkpoints from overtaking it.
// It does nothing if the member has no journal.
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "base/rare_line.hpp"
#include "flotilla/status.hpp"
#include "member/apply/agreement.hpp"
#include "member/driver/context.hpp"
#include "member/storage/gap_filling.hpp"

namespace flotilla::member {

/// Thread: loop. It outlives the tasks of all executors.
class Journaling {
 public:
  /// Calls its argument once all that is applied now is durable. It is empty if that is always so.
  using Syncer = std::function<void(std::function<void()>)>;

  Journaling(const Context& context, const raft::Core& core, const Agreement& agreement, Syncer sync_log);

  /// Covers the log and the journal. A restart repeats only what follows the checkpoint, so the spool must have the rest.
  /// It does not wait for a spool that fails, because only a checkpoint frees space on a full disk.
  Syncer syncer();
  void tick();
  void stop();
  GapFilling& gap_filling() { return gap_filling_; }
  bool is_idle() const { return !is_spooling_ && !is_copying_ && !is_backing_up_ && seen_.empty(); }
  void report(Status& status) const;

 private:
  struct Seen {
    std::uint64_t volume = 0;
    Duration at{};
  };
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
  const Agreement& agreement_;
  journal::Journal* const journal_;
  const Syncer sync_log_;
  std::atomic<bool> has_stopped_ = false;
  GapFilling gap_filling_;
  Seen newest_;
  std::deque<Seen> seen_;  ///< when the volumes began that the archive lacks
  std::deque<Waiter> waiters_;
  bool is_spooling_ = false;
  bool is_copying_ = false;
  bool is_backing_up_ = false;
  bool is_urgent_ = true;  ///< the next volume must not wait, because it opens the archive or completes a backup
  bool wants_copy_ = true;
  std::optional<Duration> spool_at_;  ///< set while the spool fails
  Duration copy_at_{};
  std::optional<Duration> backup_at_;  ///< when to name the last backup or to try another one, even without new entries
  std::vector<Status::Consumer> consumers_;
  Index consumers_index_;  ///< what was applied when they were read
  Duration consumers_at_{};
  RareLine failures_;
};

}  // namespace flotilla::member
