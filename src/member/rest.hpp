// Decides when a member ticks less often.
//
// A member that is alone sends no heartbeats and expects none. While it has no work, its ticks only look at the disk
// and the clock, so one per second is enough.
#pragma once

#include <chrono>
#include <utility>

#include "base/executor.hpp"

namespace flotilla::member {

/// Thread: loop.
class Rest {
 public:
  /// Time between two ticks of a member that rests.
  static constexpr Duration interval = std::chrono::seconds(1);

  /// To be called with each tick. Returns whether the member rests until the next one.
  bool tick(bool is_idle) {
    idle_ticks_ = is_idle ? idle_ticks_ + (idle_ticks_ < ticks_before) : 0;
    return idle_ticks_ == ticks_before;
  }
  /// The member has work. Returns whether it was resting.
  bool end() { return std::exchange(idle_ticks_, 0) == ticks_before; }

 private:
  /// Enough for everything that follows the last write, such as a checkpoint's trim of the log.
  static constexpr unsigned ticks_before = 25;
  unsigned idle_ticks_ = 0;
};

}  // namespace flotilla::member
