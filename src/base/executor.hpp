// The interface to threads and time. Each thread of a member runs tasks through an Executor. The simulator implements
// it with virtual time, and runs all members in one thread.
#pragma once

#include <chrono>
#include <cstdint>

#include "base/assert.hpp"
#include "base/task.hpp"

namespace flotilla {

/// Monotonic time since an arbitrary origin. The consensus core never sees the wall clock.
using Duration = std::chrono::nanoseconds;

class Loop;

class Executor {
 public:
  virtual ~Executor() = default;
  /// Runs `task` later on this executor's thread, after all tasks posted before it, and never inside this call. If the
  /// executor has stopped, the task is destroyed without being run. Thread: any.
  virtual void post(Task task) = 0;
  /// Whether the caller is on this executor's thread.
  virtual bool is_current() const = 0;
  /// Lets this thread take the next turn of the loop after the running task, if it has nothing else to do then. Until
  /// the task ends, what it posts does not wake the loop. Requires: at most one call per task, and no HoldWakes.
  virtual void continue_with(Loop&) {}
  /// Lets later tasks wait up to this long, so that work accumulates for them. Thread: this executor's.
  virtual void pause(Duration) {}
};

/// The executor of the loop thread, which also has a clock and timers.
class Loop : public Executor {
 public:
  using TimerId = std::uint64_t;
  /// Thread: any.
  virtual Duration now() const = 0;
  /// Runs `task` after `delay`. Returns an id that is never 0. Thread: the loop.
  virtual TimerId after(Duration delay, Task task) = 0;
  /// Cancels a timer. Does nothing if it has run. Thread: the loop.
  virtual void cancel(TimerId id) = 0;
  /// See HoldWakes.
  virtual void hold_wakes() {}
  virtual void release_wakes() {}
  /// Like release_wakes(), but if the loop sleeps, the calling thread runs its tasks instead of waking it. During this
  /// time, the caller is the loop thread.
  virtual void take_turn() {}
};

/// Delays waking the loop. While this object lives, tasks that the calling thread posts run if the loop is awake. A
/// sleeping loop is woken only when the object is destroyed, because waking it for each of many tasks costs more than
/// the tasks themselves. A thread may have only one such object at a time.
class HoldWakes {
 public:
  explicit HoldWakes(Loop& loop) : loop_(loop) { loop_.hold_wakes(); }
  ~HoldWakes() { loop_.release_wakes(); }
  HoldWakes(const HoldWakes&) = delete;
  HoldWakes& operator=(const HoldWakes&) = delete;

 private:
  Loop& loop_;
};

}  // namespace flotilla

/// Asserts that the caller is on the thread of `executor`. Write it at the top of each function whose object has one
/// owning thread.
#define FLOTILLA_ASSERT_ON(executor) FLOTILLA_ASSERT((executor).is_current())
