#include "member/driver/context.hpp"

#include <algorithm>
#include <utility>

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
  return {.loop = platform.loop,
          .transport = platform.transport,
          .mux = platform.mux,
          .local = std::move(local),
          .limits = limits,
          .seed = platform.seed,
          .log_sink = options.log_sink};
}

}  // namespace flotilla::member
