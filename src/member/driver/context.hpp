// The data that all parts of a running member may read.
#pragma once

#include <cstdint>
#include <functional>

#include "base/executor.hpp"
#include "datadir/data_dir.hpp"
#include "datadir/identity.hpp"
#include "flotilla/options.hpp"
#include "member/driver/platform.hpp"
#include "net/links/link.hpp"
#include "raft/core.hpp"
#include "services/consensus.hpp"
#include "services/forwarding.hpp"
#include "services/service.hpp"

namespace flotilla::member {

/// The services through which this member talks to the others.
struct Peers {
  // nullptr if this member has no port, and after it has stopped:
  services::Consensus* consensus = nullptr;
  services::Forwarding* forwarding = nullptr;
  services::Services services;
};

/// Thread: loop. Any thread may read `options` and `platform`, because they never change.
struct Context {
  const Options& options;
  const Platform& platform;
  datadir::DataDir& data_dir;
  const datadir::Identity& identity;  ///< the cluster id changes when a cluster admits this member
  const Address& address;             ///< where other members reach this one; empty if it has no port
  Peers& peers;
  const std::function<void(const Error&)> fail_stop;  ///< stops this member because of a local fault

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
