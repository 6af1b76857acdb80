#include "state/feed.hpp"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/assert.hpp"

namespace flotilla::state {

void Feed::begin(Index applied) {
  if (recording_.exchange(true)) return;
  const std::lock_guard lock(mutex_);
  begin_ = end_ = applied;
}

/// Takes the changes out of `events`.
Feed::Block Feed::keep(EventList& events, Index last) {
  const std::size_t chunk_bytes = std::min<std::size_t>(1u << 20, bytes_max_ / 16);
  const std::size_t needed = events.span().copy_bytes();
  if (needed > chunk_bytes / 8) {
    events.shrink();  // its reserve would take the place of older changes
    const auto own = std::make_shared<const EventList>(std::exchange(events, {}));
    return {last, own->span(), own, sizeof(Block) + own->memory()};
  }
  std::size_t wasted = 0;
  if (needed > room_.size()) {
    chunk_ = std::shared_ptr<char[]>(new char[chunk_bytes]);
    wasted = std::exchange(room_, {chunk_.get(), chunk_bytes}).size();
  }
  const EventSpan copy = events.span().copy_to(room_.data());
  room_ = room_.subspan(needed);
  events.cut(0);
  return {last, copy, chunk_, sizeof(Block) + needed + wasted};
}

void Feed::committed(EventList& events, Index last) {
  if (!recording_) return;
  constexpr std::size_t reused_bytes_max = 1u << 20;
  std::optional<Block> block;
  if (!events.empty()) block = keep(events, last);
  if (events.memory() > reused_bytes_max) events.shrink();  // a large command has failed
  {
    const std::lock_guard lock(mutex_);
    FLOTILLA_ASSERT(last > end_);
    end_ = last;
    if (block) {
      bytes_ += block->bytes;
      blocks_.push_back(std::move(*block));
    }
    while (bytes_ > bytes_max_) {
      begin_ = blocks_.front().last;
      bytes_ -= blocks_.front().bytes;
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
                                          [position](const auto& block) { return block.last <= position; });
  return {position >= begin_, {first, blocks_.end()}, end_, databases_, replaced_at_};
}

}  // namespace flotilla::state
