// Threads that wait in DB::call().
//
// Woken one by one, each of them would send its next call alone, and the log would sync small groups. So one system call wakes
// all that a batch has answered, and their next calls reach the loop when the last of them has run. If that thread gets no
// processor, the loop finds the calls at its next tick.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>

#include "flotilla/error.hpp"
#include "flotilla/types.hpp"

namespace flotilla::member {

/// Thread: any.
class BlockedCalls {
 public:
  /// One call, on the stack of its thread.
  class Caller {
   public:
    explicit Caller(std::shared_ptr<BlockedCalls> all) noexcept;
    /// To be called once the call was queued or refused.
    [[nodiscard]] Result<Bytes> wait();
    /// The Caller may end before this returns, but its BlockedCalls must not. Unless `wakes`, wake() must follow.
    void answer(Result<Bytes> result, bool wakes);

   private:
    const std::shared_ptr<BlockedCalls> all_;
    const std::uint32_t group_;  ///< a bit that it shares with the calls that are sent together with it
    std::optional<Result<Bytes>> result_;
    std::atomic<bool> is_answered_ = false;
  };

  /// `send` makes the loop take the queued calls. When this returns, the previous function no longer runs.
  void send_with(std::function<void()> send);
  /// Wakes the callers that have got their answers.
  void wake() noexcept;

 private:
  void send_unless_resuming();

  std::mutex mutex_;
  std::function<void()> send_;  // guarded by mutex_
  std::atomic<bool> has_queued_ = false;
  std::atomic<unsigned> resuming_ = 0;  ///< callers that have an answer, but have not run since
  std::atomic<unsigned> groups_sent_ = 0;
  std::atomic<std::uint32_t> answered_groups_ = 0;
  std::atomic<std::uint32_t> wakes_ = 0;  ///< the futex on which all callers sleep
};

}  // namespace flotilla::member
