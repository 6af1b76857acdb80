// Decides when the journal is written, and keeps checkpoints from overtaking it. It does nothing if the member has no journal.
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

namespace flotilla::member {

/// Thread: loop. It outlives the tasks of all executors.
class Journaling {
 public:
  /// Calls its argument once all that is applied now is durable. It is empty if that is always so.
  using Syncer = std::function<void(std::function<void()>)>;

  Journaling(const Context& context, const Agreement& agreement, Syncer sync_log);

  /// Covers the log and the journal. A restart repeats only what follows the checkpoint, so the archive must have the rest.
  /// It does not wait for an archive that fails or is late, because that would stop the commands.
  Syncer syncer();
  void tick();
  void stop() { has_stopped_ = true; }
  bool is_idle() const { return !is_writing_ && !is_backing_up_ && seen_.empty(); }
  void report(Status& status) const;

 private:
  struct Seen {
    std::uint64_t volume;
    Duration at;
  };
  struct Waiter {
    std::uint64_t volume;
    Duration until;
    std::function<void()> then;
  };
  Duration now() const { return context_.platform.loop.now(); }
  Duration behind() const { return seen_.empty() ? Duration() : now() - seen_.front().at; }
  bool is_late() const;
  void advance();
  void write(std::uint64_t newest, Index durable);
  void back_up(const std::string& path);
  void read_consumers();

  const Context& context_;
  const Agreement& agreement_;
  journal::Journal* const journal_;
  const Syncer sync_log_;
  std::atomic<bool> has_stopped_ = false;
  std::deque<Seen> seen_;  ///< when the unwritten volumes began
  std::deque<Waiter> waiters_;
  bool is_writing_ = false;
  bool is_backing_up_ = false;
  bool has_failed_ = false;
  bool has_written_ = false;
  Duration write_at_{};
  std::optional<Duration> backup_at_;  ///< when to name the last backup or to try another one, even without new entries
  std::vector<Status::Consumer> consumers_;
  Index consumers_index_;  ///< what was applied when they were read
  Duration consumers_at_{};
  RareLine failures_;
};

}  // namespace flotilla::member
