// One more host on the network of the simulated members. It is not a member, and tests use it to speak their protocols.
#pragma once

#include "services/service.hpp"
#include "support/sim_members.hpp"

namespace flotilla::sim {

struct OutsideHost {
  explicit OutsideHost(Members& members)
      : loop(members.scheduler), transport(members.network, loop, "10.0.0.9"), mux(loop, transport, {}) {}
  net::Hello hello(const SimMember& to) const { return {to.status().cluster_id, id, 1, {}}; }
  services::Context context(net::Hello local) {
    return {.loop = loop, .transport = transport, .mux = mux, .local = std::move(local)};
  }

  static constexpr NodeId id{77};
  testing::SimLoop loop;
  testing::SimTransport transport;
  net::Mux mux;
};

}  // namespace flotilla::sim
