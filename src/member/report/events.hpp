// Notices what happens to the cluster, by comparing each status with the one before; see Metrics::events.
//
// Only the leader records who joins or leaves, because a member that catches up would report old changes as new. It also records who
// is silent, unless there is none.
#pragma once

#include <cstdint>
#include <deque>
#include <mutex>
#include <optional>
#include <set>
#include <vector>

#include "base/executor.hpp"
#include "flotilla/metrics.hpp"
#include "flotilla/status.hpp"

namespace flotilla::member {

/// Thread: loop, except for report().
class Events {
 public:
  explicit Events(Duration started_at) : started_at_(started_at) {}

  void observe(Duration now, const Status& status);
  /// Thread: any.
  void report(Duration now, Metrics& metrics) const;

 private:
  struct Recorded {
    Duration at;
    Metrics::Event event;
  };

  void record(Duration at, Metrics::Event::Kind kind, const Address& member, std::uint64_t number = 0);
  void observe_leader(Duration now, const Status& status, const Address& own_address);
  void record_outage(Duration since, const Status& status, const Address& own_address);
  void observe_members(Duration now, const Status& status);
  void observe_silence(Duration now, const Status& status);

  const Duration started_at_;
  bool has_started_ = false;
  Term led_term_;                             ///< the newest one whose leader is recorded
  std::optional<Duration> leaderless_since_;  ///< unless that is recorded already
  bool knows_leader_ = true;
  std::uint64_t snapshots_installed_ = 0;
  std::vector<MemberInfo> members_;
  std::set<NodeId> silent_;     ///< as recorded since this member last knew another leader
  std::vector<NodeId> missed_;  ///< silent at its last tick as the leader, which may be too short a time for `silent_`

  mutable std::mutex mutex_;
  std::deque<Recorded> recorded_;  // guarded by mutex_; the newest first
};

}  // namespace flotilla::member
