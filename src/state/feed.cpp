#include "state/feed.hpp"

#include <algorithm>
#include <utility>

#include "base/assert.hpp"

namespace flotilla::state {

void Feed::begin(Index applied) {
  if (recording_.exchange(true)) return;
  const std::lock_guard lock(mutex_);
  begin_ = end_ = applied;
}

void Feed::committed(EventList& events, Index last) {
  if (!recording_) return;
  // A copy has no reserve for further changes, which would take the place of older ones. The next batch uses the original.
  constexpr std::size_t reused_bytes_max = 1u << 20;
  std::shared_ptr<Block> block;
  if (events.memory() > reused_bytes_max) {
    events.shrink();
    if (!events.empty()) block = std::make_shared<Block>(Block{last, std::exchange(events, {})});
  } else if (!events.empty()) {
    block = std::make_shared<Block>(Block{last, events});
    events.cut(0);
  }
  {
    const std::lock_guard lock(mutex_);
    FLOTILLA_ASSERT(last > end_);
    end_ = last;
    if (block) {
      bytes_ += block->events.memory();
      blocks_.push_back(std::move(block));
    }
    while (bytes_ > bytes_max_) {
      begin_ = blocks_.front()->last;
      bytes_ -= blocks_.front()->events.memory();
      blocks_.pop_front();
    }
  }
  news_ = true;
}

void Feed::replaced(Index applied) {
  if (!recording_) return;
  {
    const std::lock_guard lock(mutex_);
    blocks_.clear();
    bytes_ = 0;
    begin_ = end_ = replaced_at_ = applied;
    ++databases_;
  }
  news_ = true;
  announce();
}

void Feed::announce() {
  if (std::exchange(news_, false) && listener_) listener_();
}

Feed::Slice Feed::after(Index position) const {
  const std::lock_guard lock(mutex_);
  const auto first = std::partition_point(blocks_.begin(), blocks_.end(),
                                          [position](const auto& block) { return block->last <= position; });
  return {position >= begin_, {first, blocks_.end()}, end_, databases_, replaced_at_};
}

}  // namespace flotilla::state
