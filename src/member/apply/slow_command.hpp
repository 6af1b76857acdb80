// Warns about commands that run for a long time, because all later commands wait for them.
#pragma once

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstdint>
#include <deque>
#include <optional>
#include <utility>

#include "base/executor.hpp"
#include "base/log_sink.hpp"
#include "base/rare_line.hpp"
#include "state/store.hpp"

namespace flotilla::member {

/// It looks at the running command from time to time, so that commands need not measure themselves. Thread: loop.
class SlowCommand {
 public:
  /// The log tells of a command that took this long when it ends, and of one that may be endless while it runs.
  static constexpr Duration slow = std::chrono::seconds(1);
  static constexpr Duration perhaps_endless = std::chrono::seconds(10);

  explicit SlowCommand(const LogSink& sink) : sink_(sink) {}

  /// To be called regularly. `running`: the command that runs now.
  void tick(Duration now, std::optional<state::RunningCommandName> running) {
    const std::optional<Duration> before = std::exchange(last_tick_, now);
    if (seen_ && running && running->index == seen_->index) {
      seen_again_ = true;
      if (!warned_ && now - begun_ >= perhaps_endless) warn_while_running(now);
      return;
    }
    // A command that was seen only once is quick, however long the loop was away.
    if (seen_again_ && now - begun_ >= slow) ended(now);
    seen_ = std::move(running);
    seen_again_ = warned_ = false;
    begun_ = before.value_or(now);  // it did not run at the previous tick
  }
  /// To be called after tick(). Many slow commands hold up the log like one that does not end.
  void track_backlog(Index committed, Index applied) {
    if (std::exchange(applied_, applied) != applied || seen_) busy_at_ = *last_tick_;
    // If nothing happens, the entries wait for something else, such as space or a repair. One idle tick does not show
    // that, because it can fall between two commands.
    if (*last_tick_ - busy_at_ >= slow) backlog_.clear();
    while (!backlog_.empty() && backlog_.front().index <= applied) backlog_.pop_front();
    const bool is_new =
        backlog_.empty() || (committed > backlog_.back().index && *last_tick_ - backlog_.back().at >= slow);
    if (committed > applied && is_new) backlog_.push_back({committed, *last_tick_});
  }
  /// See Status::command_running.
  std::chrono::milliseconds running() const {
    const Duration one = seen_again_ ? *last_tick_ - begun_ : Duration();
    const Duration all = backlog_.empty() ? Duration() : *last_tick_ - backlog_.front().at;
    return std::chrono::duration_cast<std::chrono::milliseconds>(std::max(one, all));
  }
  /// The running command, if it is slow.
  std::optional<state::RunningCommandName> slow_one() const {
    return seen_again_ && *last_tick_ - begun_ >= slow ? seen_ : std::nullopt;
  }
  /// How many commands were slow. Thread: any.
  std::uint64_t count() const { return count_.load(std::memory_order_relaxed); }

 private:
  static double seconds(Duration time) { return std::chrono::duration<double>(time).count(); }
  void warn_while_running(Duration now) {
    warned_ = true;
    long_ones_.write(
        now, sink_, LogLevel::warning,
        "the command {} of entry {} has been running for {:.1f} seconds. All later commands wait until it ends. "
        "If it never does, make it fail with `flotilla skip {}`",
        seen_->name, seen_->index.value, seconds(now - begun_), state::to_text({seen_->index, seen_->crc}));
  }
  void ended(Duration now) {
    count_.fetch_add(1, std::memory_order_relaxed);
    ends_.write(now, sink_, LogLevel::warning,
                "the command {} of entry {} took {:.1f} seconds, and all later commands waited for it", seen_->name,
                seen_->index.value, seconds(now - begun_));
  }

  struct Commit {
    Index index;
    Duration at;
  };

  const LogSink& sink_;
  std::optional<state::RunningCommandName> seen_;  ///< at the last tick
  bool seen_again_ = false;                        ///< at two ticks or more
  bool warned_ = false;
  std::optional<Duration> last_tick_;
  Duration begun_{};            ///< when `seen_` can have begun at the earliest
  std::deque<Commit> backlog_;  ///< some committed entries that are not applied yet
  Index applied_;
  Duration busy_at_{};  ///< the last tick that saw a command or progress
  std::atomic<std::uint64_t> count_ = 0;
  RareLine long_ones_;
  RareLine ends_;
};

}  // namespace flotilla::member
