// Owns the parts of the folder `apply`, which take the entries of the log into the database.
#pragma once

#include <optional>
#include <vector>

#include "flotilla/metrics.hpp"
#include "flotilla/status.hpp"
#include "member/apply/applier.hpp"
#include "member/apply/apply_queue.hpp"
#include "member/apply/calls.hpp"
#include "member/apply/confirming.hpp"
#include "member/apply/fenced_members.hpp"
#include "member/apply/slow_command.hpp"
#include "member/driver/context.hpp"
#include "member/driver/driver.hpp"

namespace flotilla::member {

/// Thread: loop. Any thread may report metrics.
class Applying {
 public:
  /// The constructor sets Applier::Events::note and check_program, so the caller leaves them empty.
  Applying(const Context& context, Driver& driver, Calls& calls, Applier::Events events);

  FencedMembers& fenced() { return fenced_; }
  Confirming& confirming() { return confirming_; }
  const Confirming& confirming() const { return confirming_; }
  Applier& applier() { return applier_; }
  const Applier& applier() const { return applier_; }

  /// The log has new entries from `first` to `last`, which replace any that it had there.
  void logged(Index first, Index last);
  /// Exchanges votes, and gives the applier the entries that are due. `is_waiting`: a caller on this member waits for an entry.
  void end_turn(bool is_waiting);
  /// Runs no entry from this one on, without telling the leader. 0 ends that.
  void postpone_from(Index index) { postponed_ = index; }
  /// The last entry that the applier was given.
  Index passed_on() const { return queue_.passed_on(); }
  /// Tells the log and the core which entries are published, and takes the new votes.
  void applied(const Applier::Report& progress);
  /// See Applier::install(). No vote is given and no entry is passed on until `done` has run.
  void install(state::Directory& directory, const state::Applied& received, Applier::Installed done);
  void tick();
  void stop(const Error& why);
  bool is_idle() const { return context_.data_dir.store().applied_index() == driver_.core().last_index(); }
  void report(Status& status) const;
  void report(Metrics& metrics) const;

 private:
  void pass_on(bool is_waiting);

  const Context& context_;
  Driver& driver_;
  FencedMembers fenced_;
  SlowCommand slow_command_;
  Applier applier_;
  Confirming confirming_;
  ApplyQueue queue_;
  Index last_logged_;
  Index postponed_;
  /// Until then, only committed entries run. An entry that ends the process before it is durable leaves nothing to decide about.
  Duration cautious_until_{};
  bool is_installing_ = false;
};

}  // namespace flotilla::member
