// Keeps a second cluster from forming beside an existing one, and notices one that exists.
#pragma once

#include <chrono>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "member/cluster/split_guard.hpp"
#include "member/driver/context.hpp"
#include "raft/configuration.hpp"

namespace flotilla::member {

/// How long a member that was restored from a backup waits for others that do not answer.
Duration restored_listening_time(const Context& context);

/// Keeps members that have lost their disks from forming a second cluster. Their cluster may have grown beyond their
/// Options::cluster, so no listed member has to hold data. But the others still call their addresses. After such a call, a
/// member takes no part in forming a cluster. The file data/expected remembers the call, because the caller may be down at
/// the next start.
/// Thread: loop.
class FormationGuard {
 public:
  explicit FormationGuard(const Context& context);

  /// `caller`: see Status::foreign_caller.
  void tick(const Address& caller, bool holds_entries);
  /// Returns why this member must not help to form a cluster now; nothing if it may.
  std::string objection();

 private:
  const Context& context_;
  Duration left_;  ///< counted in ticks, because a blocked process hears no calls
  bool logged_ = false;
};

/// A recovered cluster calls this often, because empty members listen only briefly before they form their own.
inline constexpr Duration former_member_pause = std::chrono::milliseconds(200);

/// A member that is alone in its cluster calls the addresses at which it expects others: those in its options, and those of
/// the former members after `flotilla recover`. An empty member there then forms no second cluster, and an existing second
/// cluster shows in the status of both.
///
/// Calls each address until a member has joined there. It gives up after a day, because the address may then be used
/// for something else. Then it forgets the former members. Thread: loop.
class AbsentMembers {
 public:
  AbsentMembers(const Context& context, const raft::Core& core);

  void tick(const raft::Configuration& configuration);
  void stop() { calls_.clear(); }
  /// Whether former members are called every former_member_pause.
  bool hurries() const { return !context_.data_dir.former_members().empty() && !calls_.empty(); }
  /// Returns an address at which a member of another cluster answers, or an empty address.
  Address in_another_cluster() const;
  /// Set once a member of the same cluster has refused this one as an old copy. This member must then stop.
  const std::optional<Error>& rolled_back() const { return rolled_back_; }

 private:
  struct Call {
    std::unique_ptr<net::Link> link;
    bool is_answered = false;
    bool is_foreign = false;
    bool is_logged = false;
  };
  void refused(const Address& address, const Error& why);

  const Context& context_;
  const Duration until_;
  Duration hurried_at_{};
  std::map<Address, Call> calls_;
  std::optional<Error> rolled_back_;
};

/// Thread: loop.
class SecondCluster {
 public:
  SecondCluster(const Context& context, const raft::Core& core)
      : context_(context), core_(core), guard_(context), absent_(context, core), split_guard_(context) {}

  void tick();
  void stop() {
    absent_.stop();
    split_guard_.stop();
  }
  bool is_idle() const { return !absent_.hurries(); }
  /// See FormationGuard::objection().
  std::string objection() { return guard_.objection(); }
  /// A member of another cluster that expects one at this address; empty if none has called.
  const Address& caller() const { return caller_; }
  /// See Status::foreign_caller.
  Address foreign_caller() const { return caller_.empty() ? absent_.in_another_cluster() : caller_; }
  /// See SplitGuard.
  std::optional<Error> refusal() const { return split_guard_.refusal(core_.configuration()); }
  const std::optional<Error>& split() const { return split_guard_.split(); }
  /// See AbsentMembers::rolled_back().
  const std::optional<Error>& rolled_back() const { return absent_.rolled_back(); }

 private:
  const Context& context_;
  const raft::Core& core_;
  FormationGuard guard_;
  AbsentMembers absent_;
  SplitGuard split_guard_;
  Address caller_;
};

}  // namespace flotilla::member
