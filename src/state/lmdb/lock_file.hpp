// LMDB's lock file `lock.mdb`: which process has a database open, and the table of its readers.
#pragma once

#include <sys/types.h>

#include <filesystem>

#include "flotilla/error.hpp"

namespace flotilla::state {

/// The process that has the environment of this lock file open; 0 if there is none, -1 if the process is not visible
/// from here, for example because it runs in another container. Requires: this process does not have it open.
Result<pid_t> lock_holder(const std::filesystem::path& lock_path);

/// Replaces the lock file in `directory` by a new one with `slots` places for readers. Waits up to two seconds for
/// other processes to close the database; then the error is in_use.
Result<void> renew_lock_file(const std::filesystem::path& directory, unsigned slots);

}  // namespace flotilla::state
