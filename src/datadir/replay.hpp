// Applies the committed entries of the log that follow the checkpoint of the database, and checks that they do what they did
// before. redo() repeats their recorded effects, and replay() runs the commands of the rest.
#pragma once

#include <functional>
#include "flotilla/error.hpp"
#include "flotilla/options.hpp"
#include "flotilla/types.hpp"
#include "log/log.hpp"
#include "state/apply/redo_log.hpp"
#include "state/store.hpp"

namespace flotilla::datadir {

/// Redoes the entries up to `last`, for as long as the redo log has their records.
/// After `diverged` or `damaged`, a record was wrong, and the store cannot be used any more. Otherwise like replay().
Result<void> redo(const Options& options, state::Store& store, log::Log& log, const state::RedoLog& redo_log,
                  Index last, const std::function<void(bool)>& pause);

/// Applies the entries up to `last`, so that readers do not see an older state than before. Returns `diverged` if a
/// command no longer has the same effect as when it first ran, and `unknown_command` if this program lacks a command.
/// The checkpoint in force is then still from before that command. Returns `shutting_down` if Options::cancel_open
/// says so between two batches. `pause` runs before each batch, and with true before each checkpoint.
Result<void> replay(
    const Options& options, state::Store& store, log::Log& log, Index last,
    const std::function<void(bool)>& pause = [](bool) {});

}  // namespace flotilla::datadir
