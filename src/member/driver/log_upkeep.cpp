#include "member/driver/log_upkeep.hpp"

#include <utility>

#include "base/hanging_write.hpp"

namespace flotilla::member {
namespace {

/// The log counts as idle after this many ticks without a write, which is one heartbeat interval.
constexpr unsigned quiet_ticks = 5;

std::optional<Duration> sync_interval_of(const Options& options) {
  switch (options.durability) {
    case Durability::every_commit: return std::nullopt;
    case Durability::interval: return options.sync_interval;
    case Durability::os: return Duration::max();
  }
  return std::nullopt;
}

}  // namespace

LogUpkeep::LogUpkeep(const Loop& loop, Driver& driver, const Options& options)
    : loop_(loop), driver_(driver), sync_interval_(sync_interval_of(options)), log_sink_(options.log_sink) {}

bool LogUpkeep::owes_sync() const {
  return sync_interval_ && *sync_interval_ != Duration::max() && synced_sequence_ != driver_.durable_sequence();
}

void LogUpkeep::tick() {
  FLOTILLA_ASSERT_ON(loop_);
  const std::uint64_t sequence = driver_.durable_sequence();
  const bool hangs = driver_.write_waiting() >= hanging_write;
  if (hangs && !hangs_) {
    hanging_.write(loop_.now(), log_sink_, LogLevel::warning,
                   "a write to the log has not finished for {} s. The disk hangs, unless this process was paused or an "
                   "earlier line names a shortage",
                   hanging_write.count());
  }
  hangs_ = hangs;
  if (owes_sync() && loop_.now() - synced_at_ >= *sync_interval_) {
    synced_sequence_ = sequence;
    synced_at_ = loop_.now();
    driver_.log_writer().sync([] {});
  }
  if (std::exchange(seen_sequence_, sequence) != sequence) {
    ticks_since_write_ = 0;
  } else if (sequence != 0 && ++ticks_since_write_ == quiet_ticks) {
    // Writes an empty block after the last group, so that recovery can tell damage to that group from a torn tail.
    driver_.log_writer().protect(driver_.durable_commit_index());
  }
}

void LogUpkeep::stop() {
  if (sync_interval_) driver_.log_writer().sync([] {});
}

std::function<void(std::function<void()>)> LogUpkeep::syncer() {
  if (!sync_interval_) return {};
  return [this](std::function<void()> then) { driver_.log_writer().sync(std::move(then)); };
}

}  // namespace flotilla::member
