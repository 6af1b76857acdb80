// Decides whether this member is ready: it can serve clients, and a rolling restart may go on to stop the next member. The same list of
// reasons tells clients to leave it, and a leader to give up its leadership.
//
// A member cannot tell from its own log whether it is behind. So it asks the leader for the commit index from time to
// time, as a linearizable read does, and measures how long it takes until it has applied that entry.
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

  /// Takes the leader's answer to a probe. Returns false if `read` belongs to a linearizable read instead.
  bool answer(const raft::ReadState& read);
  void tick();
  /// The cluster has recorded this start of the member, and its commands.
  void session_registered() { is_registered_ = true; }
  bool has_caught_up() const { return current_as_of_ && is_registered_; }
  /// Sets Status::not_ready and Status::obstacle. Requires: all other fields are filled in.
  void judge(Status& status);
  /// As of the last judge().
  const std::string& obstacle() const { return obstacle_; }

 private:
  struct Probe {
    std::uint64_t id = 0;
    Duration asked{};
    std::optional<Index> commit_index;  ///< nullopt until the leader has answered
  };
  struct Confirmation {
    Index index;
    Duration learned{};
  };
  bool is_alone() const;
  bool is_behind_majority(Index confirmed);

  const Context& context_;
  Driver& driver_;
  /// A member has caught up once its lag is below this. It counts as behind again at three times this lag, so that its
  /// readiness does not flap.
  const Duration lag_max_;
  std::uint64_t last_id_;
  std::deque<Probe> probes_;  ///< the oldest first
  Duration next_probe_{};
  /// This member has applied all entries that were committed at this time. It is nullopt while the member is behind.
  std::optional<Duration> current_as_of_;
  std::deque<Confirmation> confirmations_;  ///< those of the last lag_max_, the oldest first
  Index overdue_;                           ///< a majority has confirmed this entry more than lag_max_ ago
  bool is_registered_ = false;
  std::string obstacle_;
};

}  // namespace flotilla::member
