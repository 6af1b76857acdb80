// Owns the parts of the folder `apply`, which take committed entries into the database.
#pragma once

#include <vector>

#include "flotilla/metrics.hpp"
#include "flotilla/status.hpp"
#include "member/apply/agreement.hpp"
#include "member/apply/applier.hpp"
#include "member/apply/apply_queue.hpp"
#include "member/apply/calls.hpp"
#include "member/apply/confirming.hpp"
#include "member/apply/slow_command.hpp"
#include "member/driver/context.hpp"
#include "member/driver/driver.hpp"

namespace flotilla::member {

/// Thread: loop. Any thread may report metrics.
class Applying {
 public:
  /// The constructor sets Applier::Events::note, so the caller leaves it empty.
  Applying(const Context& context, Driver& driver, Calls& calls, Applier::Events events);

  Agreement& agreement() { return agreement_; }
  Confirming& confirming() { return confirming_; }
  Tally& tally() { return confirming_.tally(); }
  Applier& applier() { return applier_; }
  const Applier& applier() const { return applier_; }
  ApplyQueue& queue() { return queue_; }

  /// Counts and sends votes, and gives the applier the committed entries that are due. `is_waiting`: a caller on this member
  /// waits for an entry.
  void end_turn(bool is_waiting);
  /// Applies no entry from this one on. 0 ends that.
  void hold_from(Index index) { held_from_ = index; }
  /// Tells the log, the core and the other members which entries the database has applied.
  void applied(const Applier::Report& progress);
  void tick();
  void stop(const Error& why);
  bool is_idle() const { return context_.data_dir.store().applied_index() == driver_.core().last_index(); }
  void report(Status& status) const;
  void report(Metrics& metrics) const;

 private:
  Index last_runnable() const;

  const Context& context_;
  Driver& driver_;
  Agreement agreement_;
  Confirming confirming_;
  Index held_from_;
  Index released_;  ///< as the applier was last told
  SlowCommand slow_command_;
  Applier applier_;
  ApplyQueue queue_;
};

}  // namespace flotilla::member
