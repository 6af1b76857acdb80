#include "member/apply/apply_queue.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

namespace flotilla::member {
namespace {

/// A follower whose data was not used for this long applies `batches_if_unused` batches as one.
constexpr Duration unused_after = std::chrono::seconds(1);
constexpr unsigned batches_if_unused = 20;

}  // namespace

void ApplyQueue::tick(std::uint64_t reads, bool is_watched) {
  FLOTILLA_ASSERT_ON(loop_);
  if (std::exchange(reads_, reads) != reads || is_watched) used_at_ = loop_.now();
}

unsigned ApplyQueue::batches_to_gather(std::uint64_t count, Duration now) const {
  const bool saves_work = count * batches_if_unused >= options_.batch_entries_max &&
                          core_.bytes_after(passed_on_) < options_.batch_bytes_max;
  return saves_work && now - used_at_ >= unused_after ? batches_if_unused : 1;
}

void ApplyQueue::pass_on(Index last, bool is_waiting) {
  FLOTILLA_ASSERT_ON(loop_);
  if (last <= passed_on_) return;
  const std::uint64_t count = last - passed_on_;
  const Duration now = loop_.now();
  if (is_waiting) used_at_ = now;
  const unsigned batches = batches_to_gather(count, now);
  const Duration due = passed_on_at_ + batches * options_.apply_interval;
  if (now < due && count / batches < options_.batch_entries_max && !is_waiting) {
    if (timer_ != 0) return;
    timer_ = loop_.after(std::min<Duration>(due - now, options_.apply_interval), [this] {
      timer_ = 0;
      due_();
    });
    return;
  }
  passed_on_at_ = now;
  while (passed_on_ < last) entries_.push_back(core_.unapplied_at(++passed_on_));
  applier_.submit(entries_, batches);
}

void ApplyQueue::stop() {
  FLOTILLA_ASSERT_ON(loop_);
  if (timer_ != 0) loop_.cancel(timer_);
  timer_ = 0;
}

}  // namespace flotilla::member
