// When a disk counts as hanging.
#pragma once

#include <chrono>

namespace flotilla {

/// A member whose write to the log takes this long does not help to commit, and completes no calls.
inline constexpr std::chrono::seconds hanging_write{3};

}  // namespace flotilla
