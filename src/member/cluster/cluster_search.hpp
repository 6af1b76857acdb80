// Searches for a cluster while this member knows no leader. It finds the cluster that this member belongs to, or forms
// a new one with the other members of Options::cluster. It also finds out why there is no leader.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/rare_line.hpp"
#include "member/cluster/formation.hpp"
#include "member/cluster/second_cluster.hpp"
#include "member/driver/context.hpp"
#include "member/driver/driver.hpp"
#include "services/joining.hpp"
#include "services/presence.hpp"
#include "state/store.hpp"

namespace flotilla::member {

/// Whether the newest configuration has this member at this address. Unless that configuration is committed, it may
/// still be replaced.
bool belongs(const raft::Core& core, const Address& address);

/// Thread: loop.
class ClusterSearch {
 public:
  struct Events {
    /// A cluster admits this member, which holds no entries. Stores the cluster's id durably. After `disk_full`, this
    /// member asks again later.
    std::function<Result<void>(const ClusterId&)> admitted;
    /// Connects to the members of a new cluster. True once all of them are connected.
    std::function<bool(const std::vector<MemberInfo>&)> connect;
    /// The cluster has removed this member.
    std::function<void(const Error&)> removed;
    std::function<void(const Error&)> failed;  ///< a local fault
  };
  /// `expected_by`: see FormationGuard.
  ClusterSearch(const Context& context, Driver& driver, const state::Store& store, Address expected_by, Events events)
      : context_(context),
        driver_(driver),
        store_(store),
        events_(std::move(events)),
        formation_guard_(context, std::move(expected_by)) {}

  /// Begins to search, unless this member already belongs to a cluster.
  void start();
  /// `caller`: a member of another cluster that has called this address lately, or empty.
  void tick(Address caller);
  /// Ends the search if the last step of the core has made it unnecessary.
  void advance();
  void stop();

  /// This member's answer to a RollCall of another member.
  Presence presence() const;
  /// The member at this address has asked for this member's presence().
  void heard_from(const Address& address);
  /// Why this member knows no leader. Empty if it knows one, or if the reason is not known yet.
  const std::string& why_no_leader() const { return why_no_leader_; }
  /// See Status::foreign_caller.
  const Address& foreign_caller() const { return caller_; }

 private:
  void check_cluster_option() const;
  void search();
  void take_step(const RollCall::Answers& others);
  void ask_for_admission(std::vector<Address> addresses);
  void admitted(const ClusterId& cluster_id);
  void explain(std::string reason);
  void log_reason();

  const Context& context_;
  Driver& driver_;
  const state::Store& store_;
  const Events events_;
  FormationGuard formation_guard_;
  Address caller_;
  std::unique_ptr<services::Joiner> joiner_;
  bool joins_empty_ = false;             ///< joiner_ states no cluster id, so it cannot change a recorded address
  std::unique_ptr<RollCall> roll_call_;  ///< while this member holds no entries
  unsigned ticks_without_leader_ = 0;
  std::string why_no_leader_;
  std::pair<LogLevel, std::string> logged_;  ///< the last reason that was logged, and its severity
  RareLine reasons_;
  RareLine failures_;
};

}  // namespace flotilla::member
