// Stops commands while a second cluster accepts them at an address where this member expects one of its own cluster: an
// address in its options, or that of a former member after `flotilla recover`.
//
// A cluster is established if its voters are more than half as many as these addresses and this member's own. Two clusters
// at the same addresses cannot both be, and an established one ignores all others. So a stray member cannot stop it.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <set>

#include "flotilla/error.hpp"
#include "member/driver/context.hpp"
#include "raft/configuration.hpp"
#include "services/presence.hpp"

namespace flotilla::member {

/// Thread: loop.
class SplitGuard {
 public:
  explicit SplitGuard(const Context& context);

  void tick(const raft::Configuration& configuration);
  void stop() { roll_call_.reset(); }
  /// Returns why this member must accept no command now. With proposal_dropped, it still waits for the first answers.
  std::optional<Error> refusal(const raft::Configuration& configuration) const;
  /// See Status::second_cluster.
  const std::optional<Error>& split() const { return split_; }

 private:
  bool has_doubts(const raft::Configuration& configuration) const;
  void hear(const Address& address, const services::RollCall::Answer& answer);

  const Context& context_;
  std::set<Address> expected_;  ///< without this member's own address
  std::unique_ptr<services::RollCall> roll_call_;
  Duration asked_for_{};    ///< counted in ticks, because a blocked process hears no answers
  bool has_asked_ = false;  ///< each address has answered or failed once, or has had its time
  /// Where a second cluster was seen. Silence does not end that, because the cluster may only be cut off from this one.
  std::map<Address, ClusterId> foreign_;
  std::optional<Error> split_;
};

}  // namespace flotilla::member
