#include "member/driver/core_options.hpp"

#include <algorithm>
#include <chrono>

namespace flotilla::member {
namespace {

constexpr std::int64_t ticks_per_heartbeat = 5;
/// A leader steps down if its disk completes no write for this many election timeouts. The number is large, because a
/// slow sync is no reason to step down.
constexpr unsigned storage_stall_elections = 5;

}  // namespace

Duration tick_interval(const Options& options) {
  return std::max<Duration>(options.heartbeat_interval / ticks_per_heartbeat, std::chrono::milliseconds(1));
}

unsigned election_ticks(const Options& options) {
  return static_cast<unsigned>(std::max<std::int64_t>(options.election_timeout / tick_interval(options), 3));
}

raft::CoreOptions core_options(const Options& options, NodeId id, std::uint64_t seed) {
  const auto heartbeat = std::max<std::int64_t>(options.heartbeat_interval / tick_interval(options), 1);
  raft::CoreOptions core;
  core.id = id;
  core.seed = seed;
  core.election_ticks = election_ticks(options);
  core.heartbeat_ticks = static_cast<unsigned>(heartbeat);
  core.tail_bytes_max = options.log_cache_bytes;
  core.storage_stall_ticks = storage_stall_elections * core.election_ticks;
  // The commands may have been changed since they first ran. New members would then compute other data from the log,
  // and two of them would outvote the member that has the right data.
  core.learners_start_with_snapshot = true;
  return core;
}

}  // namespace flotilla::member
