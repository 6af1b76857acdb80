// Owns the parts of the folder `faults`, and every reason for which this member refuses commands, is fenced or stops.
#pragma once

#include <functional>
#include <optional>

#include "base/rare_line.hpp"
#include "member/apply/applying.hpp"
#include "member/cluster/cluster_discovery.hpp"
#include "member/driver/replication.hpp"
#include "member/faults/healing.hpp"
#include "member/faults/skipping.hpp"
#include "member/faults/space_watch.hpp"
#include "member/leader/leadership.hpp"
#include "member/report/reporting.hpp"
#include "member/requests/requests.hpp"
#include "member/storage/storage.hpp"

namespace flotilla::member {

/// Thread: loop.
class Faults {
 public:
  struct Parts {
    Replication& replication;
    Applying& applying;
    Reporting& reporting;
    ClusterDiscovery& discovery;
    Storage& storage;
    Leadership& leadership;
    Requests& requests;
  };
  /// `stop_member` stops all parts, with the error that requests get from then on.
  Faults(const Context& context, Parts parts, std::function<void(const Error&)> stop_member);

  /// Fences this member if its start has found that it needs a copy of the database. Registers its session once the program is
  /// known to fit the data.
  void start();
  /// Stops if the core has found that this member or its cluster has lost entries.
  void begin_turn();
  /// Stops if this member was removed, and has nothing more to do.
  void end_turn();
  void tick();
  /// Stops if the last measurement has found that files are lost.
  void check_files();
  void stop();
  void report(Status& status) const;
  Storage::Trouble trouble() const { return {healing_.trouble(), healing_.needs_log(), space_watch_.is_disk_full()}; }

  /// Stops because of a local fault, and keeps the reason for the status. Local reads continue.
  void fail_stop(const Error& error);
  /// See SpaceWatch::full().
  void full(Space::Writer writer, const std::optional<Error>& why);
  void log_failed(const Error& error);
  void cannot_apply(const Error& error);
  /// Stops this member if the cluster has refused its session, and notes whether it was removed. This is called after
  /// entries were applied or a snapshot was installed.
  void check_applied(const Applier::Report& progress);
  void installed(const Applier::Report& progress) { healing_.end(progress.applied); }
  void decided(const state::Decision& decision) { skipping_.decided(decision); }
  void removed(const Error& why);
  void rolled_back(const Error& why);

 private:
  bool has_stopped() const { return driver_.has_stopped(); }
  void verified(const Result<void>& fits);
  void check_runs();
  void save_lost_files_soon();

  const Context& context_;
  const Parts parts_;
  Driver& driver_;
  const std::function<void(const Error&)> stop_member_;
  SpaceWatch space_watch_;
  Healing healing_;
  Skipping skipping_;
  // The last values of raft::Core::false_leader() and ahead() that were logged.
  NodeId false_leader_;
  NodeId ahead_;
  RareLine false_leaders_;
  RareLine members_ahead_;
  bool removed_ = false;  ///< whether an applied entry has removed this member
};

}  // namespace flotilla::member
