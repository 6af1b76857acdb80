// Owns the parts of the folder `leader`, which do what only a leader does, and keep the time of the log.
#pragma once

#include <string>

#include "flotilla/status.hpp"
#include "member/apply/applying.hpp"
#include "member/leader/fitness.hpp"
#include "member/leader/join_requests.hpp"
#include "member/leader/leadership.hpp"
#include "member/leader/placement.hpp"
#include "member/leader/timekeeper.hpp"
#include "member/leader/timers.hpp"

namespace flotilla::member {

/// Thread: loop.
class Leading {
 public:
  Leading(const Context& context, Driver& driver, Applying& applying, const SecondCluster& second_cluster,
          Space& space);

  Timekeeper& timekeeper() { return timekeeper_; }
  Leadership& leadership() { return leadership_; }
  Timers& timers() { return timers_; }
  JoinRequests& join_requests() { return join_requests_; }

  /// `obstacle`: see Status::obstacle.
  void tick(bool has_caught_up, const std::string& obstacle);
  void stop();
  /// Whether no timer is due within `span`. Requires: this member leads.
  bool is_idle(Duration span) const { return !timers_.due_within(span); }
  /// Requires: Status::leader_known_for and Status::progress are filled in.
  void report(Status& status);

 private:
  const Context& context_;
  const Space& space_;
  Timekeeper timekeeper_;
  Arbiter arbiter_;
  Leadership leadership_;
  Timers timers_;
  JoinRequests join_requests_;
  Fitness fitness_;
  Placement placement_;
};

}  // namespace flotilla::member
