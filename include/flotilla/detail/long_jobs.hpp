// Internal: how the built-in servers keep long work off the service threads. Applications must not use this header.
//
// A member has one bounded queue for such work. A job ends early with `overloaded` if the queue is full, with `closed` if its
// caller has gone, and with `shutting_down`. Its completion runs exactly once, on any thread or inside the call.
#pragma once

#include <functional>

#include "flotilla/backup.hpp"
#include "flotilla/db.hpp"

namespace flotilla::detail {

/// Returns true once the caller of a job has gone. Thread: any. It must not block. An empty function means that the caller stays.
using Abandoned = std::function<bool()>;

/// Runs `work` on another thread. `work` must own what it uses, because its caller may end first.
void run_long_read(DB& db, std::function<void()> work, CompletionOf<void> done, Abandoned abandoned = {});

/// Makes a backup for a client. A backup takes as much disk space as the data, so the next one waits until the Backup is destroyed.
/// Unless `consistency` is local, `done` waits until the data is confirmed. The caller is responsible for the barrier.
void make_backup_to_send(DB& db, CompletionOf<Backup> done, Abandoned abandoned,
                         Consistency consistency = Consistency::local);

}  // namespace flotilla::detail
