// Compares a member's options with the memory limit of its cgroup. Under such a limit, allocations do not fail: the
// kernel kills the process. So the member cannot wait for memory, as it does under other limits.
#pragma once

#include <cstdint>

#include "flotilla/options.hpp"

namespace flotilla::db {

/// Returns how much memory the system could give to this process and its page cache, within that limit; 0 if that is
/// not known.
std::uint64_t available_memory_bytes();

/// Returns how much more memory this process may allocate, within that limit and its own resource limits; 0 if that is not known.
std::uint64_t spare_memory_bytes();

/// Logs a warning if the options allow more memory than the cgroup of this process, or one of its ancestors.
/// Requires: check_options() has accepted them.
void warn_of_memory_limit(const Options& options);

}  // namespace flotilla::db
