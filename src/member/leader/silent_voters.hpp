// Finds voters that may be gone for good. They still count in the majority, so the cluster survives fewer further
// failures. For example, a member that comes back with a new disk and a new address joins as a new member, and the old
// one remains as a silent voter.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "base/executor.hpp"
#include "flotilla/types.hpp"
#include "raft/core.hpp"

namespace flotilla::member {

/// Thread: loop.
class SilentVoters {
 public:
  /// A voter is reported after this much silence. A restart of its machine usually takes less.
  static constexpr Duration patience = std::chrono::minutes(1);

  /// Called at each tick. `wall_clock` is in microseconds since the epoch. Returns true if description() names a voter
  /// that it did not name before.
  bool update(const raft::Core& core, Duration tick_interval, std::uint64_t wall_clock);
  /// Names the silent voters, and says how many more voters may fail and how to remove the silent ones. Empty if there
  /// are none, and on followers.
  const std::string& description() const { return description_; }

 private:
  std::map<NodeId, std::uint64_t> since_;  ///< when each silent voter was last heard from
  std::string description_;
};

}  // namespace flotilla::member
