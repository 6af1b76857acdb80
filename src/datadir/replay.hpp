// Applies the committed entries of the log that follow the checkpoint of the database, and checks that their commands
// do what they did before.
#pragma once

#include <functional>
#include "flotilla/error.hpp"
#include "flotilla/options.hpp"
#include "flotilla/types.hpp"
#include "log/log.hpp"
#include "state/store.hpp"

namespace flotilla::datadir {

/// Applies the entries up to `last`, so that readers do not see an older state than before. Returns `diverged` if a
/// command no longer has the same effect as when it first ran, and `unknown_command` if this program lacks a command.
/// The checkpoint in force is then still from before that command. Returns `shutting_down` if Options::cancel_open
/// says so between two batches. `pause` runs before each batch, and with true before each checkpoint.
Result<void> replay(
    const Options& options, state::Store& store, log::Log& log, Index last,
    const std::function<void(bool)>& pause = [](bool) {});

}  // namespace flotilla::datadir
