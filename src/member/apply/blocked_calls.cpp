#include "member/apply/blocked_calls.hpp"

#include <linux/futex.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <climits>
#include <utility>

namespace flotilla::member {

BlockedCalls::Caller::Caller(std::shared_ptr<BlockedCalls> all) noexcept
    : all_(std::move(all)), group_(1U << all_->groups_sent_ % 32) {}

Result<Bytes> BlockedCalls::Caller::wait() {
  all_->has_queued_ = true;
  all_->send_unless_resuming();
  for (std::uint32_t wakes = all_->wakes_; !is_answered_; wakes = all_->wakes_) {
    ::syscall(SYS_futex, &all_->wakes_, FUTEX_WAIT_BITSET_PRIVATE, wakes, nullptr, nullptr, group_);
  }
  --all_->resuming_;
  all_->send_unless_resuming();
  return std::move(*result_);
}

void BlockedCalls::Caller::answer(Result<Bytes> result, bool wakes) {
  BlockedCalls& all = *all_;
  const std::uint32_t group = group_;
  result_.emplace(std::move(result));
  ++all.resuming_;
  is_answered_ = true;
  all.answered_groups_ |= group;
  if (wakes) all.wake();
}

void BlockedCalls::wake() noexcept {
  const std::uint32_t groups = answered_groups_ == 0 ? 0 : answered_groups_.exchange(0);
  if (groups == 0) return;
  ++wakes_;
  ::syscall(SYS_futex, &wakes_, FUTEX_WAKE_BITSET_PRIVATE, INT_MAX, nullptr, nullptr, groups);
}

void BlockedCalls::send_with(std::function<void()> send) {
  const std::lock_guard lock(mutex_);
  send_ = std::move(send);
}

void BlockedCalls::send_unless_resuming() {
  if (resuming_ > 0 || !has_queued_.exchange(false)) return;
  ++groups_sent_;
  const std::lock_guard lock(mutex_);
  try {
    if (send_) send_();
  } catch (const std::bad_alloc&) {
    has_queued_ = true;  // the caller must go on waiting, because its call is queued
  }
}

}  // namespace flotilla::member
