// Searches for a cluster while this member knows no leader. It finds the cluster that this member belongs to, or forms
// a new one with the other members of Options::cluster. It also finds out why there is no leader.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/rare_line.hpp"
#include "member/cluster/formation.hpp"
#include "member/cluster/second_cluster.hpp"
#include "member/driver/context.hpp"
#include "member/driver/driver.hpp"
#include "services/joining.hpp"
#include "services/presence.hpp"

namespace flotilla::member {

/// Whether the newest configuration has this member at this address. Unless that configuration is committed, it may
/// still be replaced.
bool belongs(const raft::Core& core, const Address& address);

/// Thread: loop.
class ClusterSearch {
 public:
  struct Events {
    std::function<void(const ClusterId&)> admitted;  ///< this member has stored the id of its cluster
    std::function<void(const Error&)> removed;       ///< the cluster has removed this member
  };
  ClusterSearch(const Context& context, Driver& driver, SecondCluster& second_cluster, Events events)
      : context_(context), driver_(driver), second_cluster_(second_cluster), events_(std::move(events)) {}

  /// Begins to search, unless this member already belongs to a cluster.
  void start();
  void tick();
  /// Ends the search if the last step of the core has made it unnecessary.
  void advance();
  void stop();

  /// This member's answer to a RollCall of another member.
  Presence presence() const;
  /// The member at this address has asked for this member's presence().
  void heard_from(const Address& address);
  /// Why this member knows no leader. Empty if it knows one, or if the reason is not known yet.
  const std::string& why_no_leader() const { return why_no_leader_; }

 private:
  void check_cluster_option() const;
  void search();
  bool is_restored() const;
  std::vector<Address> named_addresses() const;
  void take_step(const RollCall::Answers& others);
  void take_step_after_restore(const RollCall::Answers& others);
  void bootstrap(raft::Configuration configuration, std::string_view why);
  void ask_for_admission(std::vector<Address> addresses);
  void admitted(const ClusterId& cluster_id);
  void explain(std::string reason);
  void log_reason();

  const Context& context_;
  Driver& driver_;
  SecondCluster& second_cluster_;
  const Events events_;
  std::unique_ptr<services::Joiner> joiner_;
  bool joins_empty_ = false;             ///< joiner_ states no cluster id, so it cannot change a recorded address
  std::unique_ptr<RollCall> roll_call_;  ///< while this member holds no entries
  ClusterId wanted_ = context_.options.cluster_id;          ///< the only cluster that this member may join; 0: any
  Duration listening_ = restored_listening_time(context_);  ///< what is left of it, counted in ticks
  Duration doubting_{};  ///< for so long, an empty member joins no cluster, because there may soon be two
  unsigned ticks_without_leader_ = 0;
  std::string why_no_leader_;
  std::pair<LogLevel, std::string> logged_;  ///< the last reason that was logged, and its severity
  RareLine reasons_;
  RareLine failures_;
};

}  // namespace flotilla::member
