// Maintains the log from time to time: syncs it if groups are not synced one by one, and protects its end when it is
// idle.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>

#include "base/executor.hpp"
#include "base/rare_line.hpp"
#include "flotilla/options.hpp"
#include "member/driver/driver.hpp"

namespace flotilla::member {

/// Thread: loop.
class LogUpkeep {
 public:
  LogUpkeep(const Loop& loop, Driver& driver, const Options& options);

  void tick();
  /// Syncs what was acknowledged without a sync, because no tick and no checkpoint follows a fault.
  void stop();
  /// Whether a later tick has to sync the log.
  bool owes_sync() const;
  /// Returns a function that runs `then` once all applied entries are durable in the log. It is empty if applied
  /// entries are always durable.
  std::function<void(std::function<void()> then)> syncer();

 private:
  const Loop& loop_;
  Driver& driver_;
  const std::optional<Duration> sync_interval_;  ///< nullopt if each group is synced before it counts
  Duration synced_at_{};
  std::uint64_t synced_sequence_ = 0;  ///< Driver::durable_sequence() at the last sync
  std::uint64_t seen_sequence_ = 0;    ///< Driver::durable_sequence() at the last tick
  unsigned ticks_since_write_ = 0;
  const LogSink& log_sink_;
  RareLine hanging_;
  bool hangs_ = false;  ///< at the last tick
};

}  // namespace flotilla::member
