// Owns the parts of the folder `report`, which tell the application and the operator how this member is doing.
#pragma once

#include <string>

#include "flotilla/status.hpp"
#include "member/driver/context.hpp"
#include "member/driver/driver.hpp"
#include "member/report/announcer.hpp"
#include "member/report/events.hpp"
#include "member/report/readiness.hpp"
#include "member/report/recently.hpp"
#include "member/report/status_board.hpp"

namespace flotilla::member {

/// Thread: loop, unless a function says otherwise.
class Reporting {
 public:
  Reporting(const Context& context, Driver& driver);

  Announcer& announcer() { return announcer_; }
  StatusBoard& board() { return board_; }
  const StatusBoard& board() const { return board_; }
  Readiness& readiness() { return readiness_; }
  const Recently& recently() const { return recently_; }

  /// Publishes the state of the consensus core. Must be called after each of its steps.
  void publish(const std::string& why_no_leader);
  /// Publishes the parts of the status that are too costly to update for each command. `add` writes into the Status
  /// what the other parts of the member know, and `totals` returns their Recently::Totals.
  template <class Add, class Totals>
  void tick(Add add, Totals totals) {
    readiness_.tick();
    const Duration now = context_.platform.loop.now();
    const StreamMuxStats port = context_.platform.mux.stats();
    board_.publish_slowly(driver_.core(), tick_interval(context_.options), [&](Status& status) {
      announcer_.report(status);
      status.connections = {.open = port.open, .members = port.members, .refused = port.refused};
      add(status);
      update_readiness(status);
      events_.observe(now, status);
    });
    if (recently_.due(now)) recently_.add(now, totals());
  }
  /// Lets a member become ready without waiting for the next tick.
  void end_turn();
  void stop();
  /// Returns what was published, with the numbers that any thread may read from their owners. Thread: any.
  Status status() const;
  /// Thread: any.
  void report(Metrics& metrics) const;

 private:
  void update_readiness(Status& status);

  const Context& context_;
  const Driver& driver_;
  const Duration opened_at_;
  StatusBoard board_;
  Announcer announcer_;
  Recently recently_;
  Events events_;
  Readiness readiness_;
  bool is_ready_ = false;
};

}  // namespace flotilla::member
