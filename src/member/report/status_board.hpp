// The status of a member for other threads. The loop publishes it here.
#pragma once

#include <atomic>
#include <mutex>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/executor.hpp"
#include "datadir/identity.hpp"
#include "flotilla/status.hpp"
#include "raft/core.hpp"

namespace flotilla::member {

/// Thread: any for get(), leader() and is_leader(); the rest on the loop.
class StatusBoard {
 public:
  /// Returns what the loop published last. Some numbers are missing, because any thread can read them from the parts
  /// that own them.
  Status get() const;
  std::optional<MemberInfo> leader() const;
  ClusterId cluster_id() const;
  bool is_leader() const { return is_leader_.load(std::memory_order_acquire); }

  void begin(const datadir::Identity& identity, Address listen, std::vector<MemberInfo> members);
  /// Called after each step of the core. Returns whether the cluster has other members now.
  bool publish(const raft::Core& core, const std::string& why_no_leader);
  /// Publishes the progress of the members, and what `add` writes. Called only once per tick, so that commands do not
  /// pay for it.
  template <class Add>
  void publish_slowly(const raft::Core& core, Duration tick_interval, Add add) {
    std::vector<MemberProgress> progress = progress_of(core, tick_interval);
    const std::lock_guard lock(mutex_);
    status_.progress = std::move(progress);
    add(status_);
  }
  /// Lets `amend` change what was published.
  template <class Amend>
  void amend(Amend amend) {
    const std::lock_guard lock(mutex_);
    amend(status_);
  }
  void set_cluster_id(const ClusterId& cluster_id);
  /// This member has stopped; `fault` says why, unless it was closed.
  void end(const std::optional<Error>& fault);

 private:
  std::vector<MemberProgress> progress_of(const raft::Core& core, Duration tick_interval) const;

  mutable std::mutex mutex_;
  Status status_;  // guarded by mutex_
  std::atomic<bool> is_leader_ = false;
};

}  // namespace flotilla::member
