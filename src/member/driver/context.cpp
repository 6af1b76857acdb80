#include "member/driver/context.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

#include "datadir/entry_memory.hpp"
#include "raft/core.hpp"

namespace flotilla::member {

net::Hello Context::hello() const {
  return {.cluster_id = identity.cluster_id,
          .node_id = identity.node_id,
          .incarnation = identity.incarnation,
          .address = address,
          .session = identity.sessions.front(),
          .earlier_sessions = identity.earlier_sessions()};
}

services::Context Context::services(net::Hello local) const {
  constexpr std::size_t headers_bytes_max = 64u << 10;
  net::FrameLimits limits;
  const std::size_t rest = raft::CoreOptions().append_bytes_max + headers_bytes_max;
  // A leader with a larger Options::entry_bytes_max may have appended an entry, so any valid one must pass. Only the
  // memory for several frames depends on this member's option.
  limits.frame_bytes_max = raft::payload_bytes_limit + rest;
  const std::size_t usual = options.entry_bytes_max + rest;
  limits.unsent_bytes_max = std::max(limits.frame_bytes_max + headers_bytes_max, 2 * usual);
  limits.unfinished_bytes_max = std::max(limits.frame_bytes_max + usual, 8 * usual);
  limits.unacknowledged_max = 2 * options.election_timeout;
  limits.handshake_timeout = std::max(limits.handshake_timeout, limits.unacknowledged_max);
  return {.loop = platform.loop,
          .transport = platform.transport,
          .mux = platform.mux,
          .local = std::move(local),
          .limits = limits,
          .seed = platform.seed,
          .log_sink = options.log_sink};
}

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
  core.window_bytes_max = datadir::window_bytes(options);
  core.entry_overhead_bytes = datadir::entry_overhead_bytes;
  core.uncommitted_bytes_max = datadir::uncommitted_bytes(options);
  core.unapplied_bytes_max = std::max<std::uint64_t>(core.unapplied_bytes_max, options.log_bytes_max);
  core.storage_stall_ticks = storage_stall_elections * core.election_ticks;
  // The commands may have been changed since they first ran. New members would then compute other data from the log,
  // and two of them would outvote the member that has the right data.
  core.learners_start_with_snapshot = true;
  return core;
}

}  // namespace flotilla::member
