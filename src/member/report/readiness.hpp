// Decides whether this member could serve clients, and stand in for another member that is stopped next.
//
// A member cannot tell from its own log whether it is behind. So it asks the leader for the commit index from time to time,
// as a linearizable read does, and measures how long it takes until it has applied that entry.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <string>

#include "flotilla/status.hpp"
#include "member/driver/context.hpp"
#include "member/driver/driver.hpp"

namespace flotilla::member {

/// Thread: loop.
class Readiness {
 public:
  Readiness(const Context& context, Driver& driver);

  /// Returns false if `read` answers another request than one of these.
  bool answer(const raft::ReadState& read);
  void tick();
  /// The cluster has recorded this start of the member, and its commands.
  void session_registered() { is_registered_ = true; }
  bool has_caught_up() const { return current_as_of_ && is_registered_; }
  /// See Status::not_ready. `status` has all other fields.
  std::string why_not(const Status& status) const;

 private:
  struct Probe {
    std::uint64_t id = 0;
    Duration asked{};
    std::optional<Index> commit_index;  ///< nullopt until the leader has answered
  };
  bool is_alone() const;

  const Context& context_;
  Driver& driver_;
  /// A member has caught up once it is less than this behind, and has fallen behind at three times as much.
  const Duration lag_max_;
  std::uint64_t last_id_;
  std::deque<Probe> probes_;  ///< the oldest first
  Duration next_probe_{};
  std::optional<Duration>
      current_as_of_;  ///< this member has applied all that was committed then; nullopt while it is behind
  bool is_registered_ = false;
};

}  // namespace flotilla::member
