// Decides how members without data form a new cluster or join the existing one. Options::cluster lists them.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "raft/configuration.hpp"
#include "services/presence.hpp"

namespace flotilla::member {

using services::Presence;
using services::RollCall;

/// The next step of a member without entries.
struct FormationStep {
  enum class Kind : std::uint8_t {
    wait,       ///< `reason` says what the member waits for
    get_ready,  ///< keep `cluster_id` durably, and answer with it from then on
    bootstrap,  ///< write the first entry of the cluster: `configuration`
    join,       ///< ask `addresses` to be admitted
  };
  Kind kind = Kind::wait;
  std::string reason;
  ClusterId cluster_id;
  raft::Configuration configuration;
  std::vector<Address> addresses;
};

/// Chooses the next step from the answers of the other listed members. `self` holds no entries and is listed as
/// `address`. A new cluster id is made from `random`. This function has no side effects. formation.cpp explains why two
/// clusters can never form.
FormationStep next_step(const Presence& self, const Address& address, const RollCall::Answers& others,
                        std::uint64_t random);

/// The same for a member that was restored from a backup, and belongs to no cluster yet. With `join`, `cluster_id` is the
/// cluster to join. Until it `has_listened`, it waits for members that do not answer.
FormationStep next_step_after_restore(const Presence& self, const Address& address, const RollCall::Answers& others,
                                      bool has_listened);

}  // namespace flotilla::member
