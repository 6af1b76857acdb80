// Answers members that ask the leader to admit them, or that report a new address.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "member/cluster/formation.hpp"
#include "member/driver/context.hpp"
#include "member/driver/driver.hpp"
#include "member/leader/leadership.hpp"
#include "services/joining.hpp"
#include "state/store.hpp"

namespace flotilla::member {

/// Thread: loop.
class JoinRequests {
 public:
  JoinRequests(const Context& context, Driver& driver, const state::Store& store, Leadership& leadership)
      : context_(context), driver_(driver), store_(store), leadership_(leadership) {}

  services::JoinAnswer answer(const MemberInfo& member, const net::Hello& from);
  /// Forgets which member answered at which address, because the configuration has changed or this member stops.
  void forget_addresses() { address_check_.reset(); }

 private:
  bool still_answers(const MemberInfo& member) const;
  std::optional<std::string> is_taken(const MemberInfo& holder, NodeId successor);

  const Context& context_;
  Driver& driver_;
  const state::Store& store_;
  Leadership& leadership_;
  std::unique_ptr<RollCall> address_check_;  ///< which member answers at which address of the configuration
};

}  // namespace flotilla::member
