#include "member/apply/apply_queue.hpp"

#include <algorithm>
#include <chrono>
#include <iterator>
#include <utility>

namespace flotilla::member {
namespace {

/// A follower whose data was not used for this long applies `batches_if_unused` batches as one.
constexpr Duration unused_after = std::chrono::seconds(1);
constexpr unsigned batches_if_unused = 20;

}  // namespace

void ApplyQueue::add(std::vector<raft::Entry> committed) {
  FLOTILLA_ASSERT_ON(loop_);
  for (const raft::Entry& entry : committed) bytes_ += entry.payload.size();
  std::move(committed.begin(), committed.end(), std::back_inserter(entries_));
}

void ApplyQueue::tick(std::uint64_t reads, bool is_watched) {
  FLOTILLA_ASSERT_ON(loop_);
  if (std::exchange(reads_, reads) != reads || is_watched) used_at_ = loop_.now();
}

unsigned ApplyQueue::batches_to_gather(std::uint64_t count, Duration now) const {
  const bool saves_work = count * batches_if_unused >= options_.batch_entries_max && bytes_ < options_.batch_bytes_max;
  return saves_work && now - used_at_ >= unused_after ? batches_if_unused : 1;
}

void ApplyQueue::pass_on(Index stable_index, bool is_waiting) {
  FLOTILLA_ASSERT_ON(loop_);
  if (entries_.empty()) return;
  const Index first = entries_.front().index;
  const Index last = std::min(entries_.back().index, stable_index);
  if (last < first) return;
  const std::uint64_t count = last - first + 1;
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
  passed_on_ = last;
  const auto end = entries_.begin() + static_cast<std::ptrdiff_t>(count);
  for (auto at = entries_.begin(); at != end; ++at) bytes_ -= at->payload.size();
  applier_.submit({std::make_move_iterator(entries_.begin()), std::make_move_iterator(end)}, batches);
  entries_.erase_front(static_cast<std::size_t>(count));
}

void ApplyQueue::drop_until(Index index) {
  FLOTILLA_ASSERT_ON(loop_);
  for (; !entries_.empty() && entries_.front().index <= index; entries_.pop_front()) {
    bytes_ -= entries_.front().payload.size();
  }
}

void ApplyQueue::finish(Index stable_index) {
  pass_on(stable_index, true);
  applier_.finish();
}

void ApplyQueue::stop() {
  FLOTILLA_ASSERT_ON(loop_);
  if (timer_ != 0) loop_.cancel(timer_);
  timer_ = 0;
}

}  // namespace flotilla::member
