// The options of the consensus core, which counts time in ticks.
#pragma once

#include <cstdint>

#include "base/executor.hpp"
#include "flotilla/options.hpp"
#include "raft/core.hpp"

namespace flotilla::member {

/// A fifth of Options::heartbeat_interval, at least 1 ms.
Duration tick_interval(const Options& options);
/// Ticks in Options::election_timeout.
unsigned election_ticks(const Options& options);
raft::CoreOptions core_options(const Options& options, NodeId id, std::uint64_t seed);

}  // namespace flotilla::member
