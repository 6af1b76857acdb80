// Watches the commands that a member runs, without any effect on them. It measures each one, and records what the failed run of a
// waiting call has read.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <unordered_map>
#include <vector>

#include "flotilla/command.hpp"
#include "state/apply/call_stats.hpp"
#include "state/txn/query_scope.hpp"
#include "state/values/payload.hpp"
#include "state/values/read_set.hpp"

namespace flotilla::state {

/// A run of a command that has failed.
struct FailedRun {
  Index index;
  ReadSet reads;
  std::optional<std::uint64_t> hash;  ///< see hash_of_spans()
  bool has_thrown = false;
};

/// Thread: apply, unless a function says otherwise.
class CallMonitor {
 public:
  /// Thread: any.
  CallStats& stats() noexcept { return stats_; }
  /// From now on, records the reads of the request with this id. Thread: any.
  void watch(const std::string& request_id);
  /// Ends that. Returns nullopt unless the command has run on this member, and has failed. Thread: any.
  std::optional<FailedRun> unwatch(const std::string& request_id);

  /// A batch may run several times, so its measurements count only at its commit.
  void begin_batch();
  void committed();

  /// Call this just before the command runs. Returns nullptr unless its request is watched.
  std::unique_ptr<detail::QueryScope> record_reads(const CommandPayload& call, detail::TxnState& txn);
  /// Call this just after it, while the keys that it has read are still valid.
  void keep_reads(const CommandPayload& call, std::unique_ptr<detail::QueryScope> scope);

  struct Ended {
    const CommandFn& command;
    const CommandPayload& call;
    Index index;
    std::uint64_t time;  ///< of the entry, in microseconds
    const Result<Bytes>& result;
    bool has_thrown;
    bool is_early;  ///< see Ending
  };
  /// Requires: the writes of a failed command are undone.
  void ended(const Ended& ended, detail::TxnState& txn);

 private:
  using Clock = std::chrono::steady_clock;
  struct Measurement {
    CallStats::Series* series;
    Duration time;
  };
  struct Failure {
    CallStats::Series* series;
    std::string error;  ///< empty for a run of a waiting call, which is expected to fail
    Index index;
    LogTime time;
  };
  bool may_be_watched(const CommandPayload& call) const { return !call.request.id.empty() && watched_count_ > 0; }
  /// Returns whether the call is watched.
  bool complete_failed_run(const Ended& ended, detail::TxnState& txn);

  CallStats stats_;
  std::unordered_map<const CommandFn*, CallStats::Series*> series_;
  std::pair<const CommandFn*, CallStats::Series*> last_series_;
  Clock::time_point last_end_;
  std::vector<Measurement> measurements_;
  std::vector<Failure> failures_;

  std::mutex mutex_;
  std::map<std::string, std::optional<FailedRun>, std::less<>> watched_;  ///< guarded by mutex_; by request id
  std::atomic<std::size_t> watched_count_ = 0;
};

}  // namespace flotilla::state
