// Constructs the parts of a running member and connects them. Each part has its own state and its own file, and knows
// only parts that are constructed before it. Assembly handles every event that concerns several parts.
#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "base/executor.hpp"
#include "datadir/start.hpp"
#include "flotilla/db.hpp"
#include "member/apply/agreement.hpp"
#include "member/apply/applier.hpp"
#include "member/apply/apply_queue.hpp"
#include "member/apply/slow_command.hpp"
#include "member/cluster/cluster_search.hpp"
#include "member/cluster/runs.hpp"
#include "member/cluster/second_cluster.hpp"
#include "member/driver/context.hpp"
#include "member/driver/driver.hpp"
#include "member/driver/log_upkeep.hpp"
#include "member/faults/healing.hpp"
#include "member/faults/space_watch.hpp"
#include "member/leader/join_requests.hpp"
#include "member/leader/leadership.hpp"
#include "member/leader/timekeeper.hpp"
#include "member/leader/timers.hpp"
#include "member/report/announcer.hpp"
#include "member/report/recently.hpp"
#include "member/report/status_board.hpp"
#include "member/requests/requests.hpp"
#include "member/storage/checkpoints.hpp"
#include "member/storage/compaction.hpp"
#include "member/storage/retention.hpp"
#include "member/storage/snapshots.hpp"
#include "member/storage/space.hpp"
#include "services/consensus.hpp"
#include "services/forwarding.hpp"
#include "services/joining.hpp"
#include "services/service.hpp"

namespace flotilla::member {

/// Decides when a member ticks less often.
///
/// A member that is alone sends no heartbeats and expects none. While it has no work, its ticks only look at the disk
/// and the clock, so one per second is enough.
/// Thread: loop.
class Rest {
 public:
  /// Time between two ticks of a member that rests.
  static constexpr Duration interval = std::chrono::seconds(1);

  /// To be called with each tick. Returns whether the member rests until the next one.
  bool tick(bool is_idle) {
    idle_ticks_ = is_idle ? idle_ticks_ + (idle_ticks_ < ticks_before) : 0;
    return idle_ticks_ == ticks_before;
  }
  /// The member has work. Returns whether it was resting.
  bool end() { return std::exchange(idle_ticks_, 0) == ticks_before; }

 private:
  /// Enough for everything that follows the last write, such as a checkpoint's trim of the log.
  static constexpr unsigned ticks_before = 25;
  unsigned idle_ticks_ = 0;
};

/// Thread: loop, unless a function says otherwise.
class Assembly {
 public:
  /// Opened before the assembly is constructed, and closed after it is destroyed.
  struct Storage {
    files::FileSystem& files;
    Started& started;
    Calls& calls;
  };
  /// Other members reach this one at `address`. It is empty if this member has no port.
  Assembly(const Options& options, const Platform& platform, Storage storage, Address address);
  ~Assembly();

  void start();
  /// Ends every request and closes every link. Tasks that are already queued for the log and for apply may still run.
  void stop(const Error& why);
  /// Stops because of a local fault, and keeps the reason for status(). Local reads continue.
  void fail_stop(const Error& error);
  /// Ends requests that came too late for the loop. Requires: the loop runs no more tasks.
  void loop_ended() { requests_.loop_ended(); }

  /// Thread: loop, but any thread may call submit() on the result.
  Requests& requests() { return requests_; }
  void compact(Compaction::Done done);
  void checkpoint(Checkpoints::Done done) {
    checkpoints_.take(std::move(done));
    driver_.schedule();
  }
  // Any thread may call the next six functions.
  void read_at(Index index, Applier::Seen done) { applier_.read_at(index, std::move(done)); }
  Status status() const;
  Metrics metrics() const;
  std::vector<Recent> history() const { return recently_.history(); }
  bool is_leader() const { return board_.is_leader(); }
  ClusterId cluster_id() const { return board_.cluster_id(); }
  std::optional<MemberInfo> leader() const { return board_.leader(); }
  /// For tests that check the state of the consensus core.
  const raft::Core& core() const { return driver_.core(); }

 private:
  Driver::Events driver_events();
  void open_services();

  bool begin_turn();
  void take(raft::Ready ready);
  void end_turn();
  void pass_on_entries();
  void tick();
  void tick_after(Duration delay);
  bool is_idle() const;

  void full(Space::Writer writer, const std::optional<Error>& why);
  void applied(const Applier::Report& progress);
  void installed(const Applier::Report& progress);
  void cannot_apply(const Error& error);
  void take_outcomes(const Applier::Report& progress);
  void configuration_changed();
  Result<void> admitted(const ClusterId& cluster_id);
  services::JoinAnswer join(const MemberInfo& member, const net::Hello& from);
  void check_runs();
  void log_failed(const Error& error);
  void removed(const Error& why);
  void rolled_back(const Error& why);
  void publish();
  void publish_slowly();

  const Options& options_;
  const Platform platform_;
  const Address address_;
  const Storage storage_;
  const Context context_;
  const Duration opened_at_;

  services::Services services_;
  StatusBoard board_;
  Announcer announcer_;
  Recently recently_;
  Rest rest_;
  Runs runs_;
  Driver driver_;
  Timekeeper timekeeper_;
  Agreement agreement_;
  LogUpkeep log_upkeep_;
  SlowCommand slow_command_{options_.log_sink};
  Applier applier_;
  ApplyQueue apply_queue_;
  Checkpoints checkpoints_;
  Compaction compaction_;
  IdleCompaction idle_compaction_;
  Space space_;
  Leadership leadership_;
  Timers timers_;
  SpaceWatch space_watch_;
  Requests requests_;
  Snapshots snapshots_;
  Healing healing_;
  Retention retention_;
  ClusterSearch search_;
  JoinRequests join_requests_;
  AbsentMembers absent_members_{context_, storage_.started.former_members, driver_.core().configuration()};
  // nullptr if this member has no port, and after it has stopped:
  services::Consensus* consensus_ = nullptr;
  services::Forwarding* forwarding_ = nullptr;

  // The last ones that were logged; see raft::Core.
  NodeId false_leader_;
  NodeId ahead_;
  RareLine false_leaders_;
  RareLine members_ahead_;
  Loop::TimerId timer_ = 0;
  bool removed_ = false;  ///< whether an applied entry has removed this member
  bool stopped_ = false;
};

}  // namespace flotilla::member
