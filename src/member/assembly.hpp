// Puts a running member together from the owners of its folders. Each owner knows only those that are constructed before
// it. Assembly keeps the order in which they take their turns, and passes events on to later ones.
#pragma once

#include <chrono>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "datadir/data_dir.hpp"
#include "flotilla/db.hpp"
#include "member/apply/applying.hpp"
#include "member/cluster/cluster_discovery.hpp"
#include "member/driver/context.hpp"
#include "member/driver/replication.hpp"
#include "member/faults/faults.hpp"
#include "member/leader/leading.hpp"
#include "member/report/reporting.hpp"
#include "member/requests/requests.hpp"
#include "member/storage/storage.hpp"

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
  /// `data_dir`, `calls` and `agreed_time` outlive the assembly. Other members reach this one at `address`, which is empty without a port.
  Assembly(const Options& options, Platform platform, datadir::DataDir& data_dir, Calls& calls, AgreedTime& agreed_time,
           Address address);
  ~Assembly();

  void start();
  /// Ends every request and closes every link. Tasks that are already queued for the log and for apply may still run.
  void stop(const Error& why);
  /// See Faults::fail_stop().
  void fail_stop(const Error& error) { faults_.fail_stop(error); }
  /// Ends requests that came too late for the loop. Requires: the loop runs no more tasks.
  void loop_ended() { requests_.loop_ended(); }

  /// Thread: loop, but any thread may call submit() on the result.
  Requests& requests() { return requests_; }
  void compact(Compaction::Done done) { storage_.compact(faults_.trouble(), std::move(done)); }
  void checkpoint(Checkpoints::Done done) {
    storage_.checkpoints().take(std::move(done));
    driver_.schedule();
  }
  // Any thread may call the next seven functions.
  void read_at(Index index, Applier::Seen done) { applying_.applier().read_at(index, std::move(done)); }
  Status status() const;
  Metrics metrics() const;
  std::vector<Recent> history() const { return reporting_.recently().history(); }
  bool is_leader() const { return reporting_.board().is_leader(); }
  ClusterId cluster_id() const { return reporting_.board().cluster_id(); }
  std::optional<MemberInfo> leader() const { return reporting_.board().leader(); }
  /// For tests that check the state of the consensus core, and the votes.
  const raft::Core& core() const { return driver_.core(); }
  const Confirming& confirming() const { return applying_.confirming(); }

 private:
  Driver::Events driver_events();
  Applier::Events applier_events();
  bool begin_turn();
  void follow_committed(std::span<const raft::Entry> entries);
  void take(raft::Ready ready);
  void end_turn();
  void tick();
  void tick_after(Duration delay);
  bool is_idle() const;
  void applied(const Applier::Report& progress);
  void installed(const Applier::Report& progress);
  void publish() { reporting_.publish(discovery_.search().why_no_leader()); }
  void publish_slowly();

  const Platform platform_;
  const Address address_;
  Calls& calls_;
  AgreedTime& agreed_time_;
  Peers peers_;
  const Context context_;

  Replication replication_;
  Driver& driver_ = replication_.driver();
  Applying applying_;
  Reporting reporting_;
  ClusterDiscovery discovery_;
  Storage storage_;
  Leading leading_;
  Requests requests_;
  Faults faults_;

  Rest rest_;
  Loop::TimerId timer_ = 0;
};

}  // namespace flotilla::member
