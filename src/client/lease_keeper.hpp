// Renews the leases of a Client or a DB, many in one call, and tells their holders when they may be lost.
//
// Invariant: a lease counts as held only until its lifetime has passed since the *sending* of a renewal that has succeeded. The members
// count from a later moment, so they cannot have ended it yet.
#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "flotilla/db.hpp"
#include "flotilla/lease.hpp"

namespace flotilla::client {

/// For how long after it has sent a renewal the holder may rely on its lease. The rest allows for clocks that run at different rates.
constexpr std::chrono::milliseconds trusted_part(std::chrono::milliseconds lifetime) {
  return lifetime * 9 / 10;
}

/// Thread: any.
class LeaseKeeper {
 public:
  /// What it needs from its Client or DB. None of these is called after close().
  struct Owner {
    /// Calls a command that has one argument. It must not wait.
    std::function<void(const std::string& command, std::string_view argument, Completion done)> send;
    /// Whether the calling thread is needed for the result of a command.
    std::function<bool()> must_not_wait;
    LogSink log_sink;
  };
  explicit LeaseKeeper(Owner owner);
  LeaseKeeper(const LeaseKeeper&) = delete;
  LeaseKeeper& operator=(const LeaseKeeper&) = delete;
  ~LeaseKeeper() { close(); }

  /// See DB::keep_alive().
  Result<model::KeptLease> keep(model::LeaseId lease, model::LeaseHandler handler);
  /// Stops all renewals, and waits until no handler runs, unless one is the caller.
  void close();

  class Agenda;

 private:
  const std::shared_ptr<Agenda> agenda_;
};

}  // namespace flotilla::client
