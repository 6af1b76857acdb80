// The data that all parts of a running member may read.
#pragma once

#include <cstdint>

#include "base/executor.hpp"
#include "datadir/identity.hpp"
#include "files/file.hpp"
#include "flotilla/options.hpp"
#include "member/driver/platform.hpp"
#include "net/links/link.hpp"
#include "raft/core.hpp"
#include "services/service.hpp"

namespace flotilla::member {

/// Thread: loop. Any thread may read `options` and `platform`, because they never change.
struct Context {
  const Options& options;
  const Platform& platform;
  files::FileSystem& files;
  const Identity& identity;  ///< the cluster id changes when a cluster admits this member
  const Address& address;    ///< where other members reach this one; empty if it has no port

  /// How this member introduces itself.
  net::Hello hello() const;
  /// The context of this member's services, and of its clients of other members' services.
  services::Context services() const { return services(hello()); }
  services::Context services(net::Hello local) const;
};

// The options of the consensus core, which counts time in ticks.

/// A fifth of Options::heartbeat_interval, at least 1 ms.
Duration tick_interval(const Options& options);
/// Ticks in Options::election_timeout.
unsigned election_ticks(const Options& options);
raft::CoreOptions core_options(const Options& options, NodeId id, std::uint64_t seed);

}  // namespace flotilla::member
