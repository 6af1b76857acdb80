// Keeps the barriers: calls that wait until the leader has confirmed a read index and this member has applied it.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <optional>
#include <string_view>
#include <vector>

#include "base/executor.hpp"
#include "flotilla/db.hpp"
#include "raft/core.hpp"

namespace flotilla::member {

/// Thread: loop.
class Reads {
 public:
  struct Barrier {
    Duration deadline{};
    IndexCompletion done;
    Index at_least;  ///< if not 0, the barrier waits for this index, and needs no read index
  };

  /// `first_id` is random at each start, so that an answer to a read of an earlier run does not match one of this run.
  explicit Reads(std::uint64_t first_id) : last_id_(first_id) {}

  /// The barrier becomes part of the next request(). If it has an index, it only waits until that index is applied.
  void add(Barrier barrier, Index applied_index);
  /// Requests one read index for all barriers that were added since the last request.
  void request(raft::Core& core);
  void answer(const raft::ReadState& state, Index applied_index);
  void applied(Index applied_index);
  /// Ends barriers whose deadline has passed. Those that no leader confirmed become part of the next request().
  /// `unconfirmed`: see Status::unconfirmed.
  void tick(Duration now, bool leader_known, std::string_view why_no_leader = {},
            const std::optional<Error>& unconfirmed = {});
  void end_all(const Error& error);
  std::size_t size() const;
  bool empty() const { return size() == 0; }
  /// How many barriers a leader has confirmed since the start. Thread: any.
  std::uint64_t confirmed() const { return confirmed_.load(std::memory_order_relaxed); }

 private:
  std::vector<Barrier> gathering_;
  std::map<std::uint64_t, std::vector<Barrier>> requested_;
  std::multimap<Index, Barrier> waiting_;
  std::vector<Barrier> unanswered_;  ///< no leader confirmed them; requested again after the next tick
  std::uint64_t last_id_;
  std::atomic<std::uint64_t> confirmed_ = 0;
};

}  // namespace flotilla::member
