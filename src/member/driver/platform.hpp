// The threads, sockets and clock that a member runs on. The product gives it real ones, the simulator virtual ones. The
// code of the member is the same in both.
#pragma once

#include <cstdint>
#include <functional>

#include "base/executor.hpp"
#include "flotilla/error.hpp"
#include "net/links/mux.hpp"
#include "net/wire/transport.hpp"

namespace flotilla::member {

/// Everything in it must outlive the member that is started on it.
struct Platform {
  Loop& loop;            ///< sockets, timers, and all decisions
  Executor& log;         ///< the only one that writes the log
  Executor& apply;       ///< the only one that writes the database
  Executor& bulk;        ///< makes backups and compactions, one copy at a time
  Executor& snapshot;    ///< separate from `bulk`, so that snapshots need not wait for these
  Executor& checkpoint;  ///< separate from `bulk`, so that checkpoints need not wait for copies
  Executor& feed;        ///< runs the handlers of subscriptions
  Executor& journal;     ///< writes the spool of the journal
  Executor& archive;     ///< writes the archive, which may hang
  Executor& history;     ///< reads the journal to fill gaps; separate, because listing an archive takes long
  Executor& check;       ///< separate from `bulk`, so that a transaction of the background check waits for no copy
  net::Transport& transport;
  net::Mux& mux;
  std::function<std::uint64_t()> wall_clock;  ///< microseconds since the epoch
  std::uint64_t seed = 1;                     ///< for election timeouts and back-offs; different at every start
  /// Ends the process at once, because a command hangs. If this is empty, the member only stops.
  std::function<void(const Error& why)> end_process = {};
};

}  // namespace flotilla::member
