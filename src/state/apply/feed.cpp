#include "state/apply/feed.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/assert.hpp"
#include "state/apply/recorded_changes.hpp"

namespace flotilla::state {

std::span<const std::uint64_t> Feed::Slice::digests_through(Index index) const {
  if (index > end || end - index >= digests.size()) return {};
  return std::span(digests).first(digests.size() - (end - index));
}

bool Feed::Slice::has(const DigestAt& wanted) const {
  const auto known = digests_through(wanted.index);
  return !known.empty() && known.back() == wanted.digest;
}

void Feed::begin(const DigestAt& applied) {
  if (recording_.exchange(true)) return;
  const std::lock_guard lock(mutex_);
  begin_ = end_ = applied.index;
  digests_ = {applied.digest};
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

void Feed::committed(EventList& events, Index last, std::span<const std::uint64_t> digests) {
  if (!recording_) return;
  constexpr std::size_t reused_bytes_max = 1u << 20;
  Block block = events.empty() ? Block{last, {}, nullptr, sizeof(Block)} : keep(events, last);
  block.bytes += digests.size_bytes();
  if (events.memory() > reused_bytes_max) events.shrink();  // a large command has failed
  {
    const std::lock_guard lock(mutex_);
    FLOTILLA_ASSERT(last > end_ && last - end_ == digests.size());
    digests_.insert(digests_.end(), digests.begin(), digests.end());
    end_ = last;
    bytes_ += block.bytes;
    blocks_.push_back(std::move(block));
    while (bytes_ > bytes_max_) {
      begin_ = blocks_.front().last;
      bytes_ -= blocks_.front().bytes;
      blocks_.pop_front();
    }
    while (digests_.size() > end_ - begin_ + 1) digests_.pop_front();
  }
  news_ = true;
}

void Feed::replaced(const DigestAt& applied) {
  if (!recording_) return;
  {
    const std::lock_guard lock(mutex_);
    blocks_.clear();
    bytes_ = 0;
    begin_ = end_ = applied.index;
    digests_ = {applied.digest};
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
  const auto first = std::ranges::partition_point(blocks_, [&](const auto& block) { return block.last <= position; });
  const auto known = static_cast<std::ptrdiff_t>(digests_.empty() ? 0 : std::clamp(position, begin_, end_) - begin_);
  return {position >= begin_, {first, blocks_.end()}, end_, databases_, {digests_.begin() + known, digests_.end()}};
}

void Feed::reach_back(const RedoLog& log, Index position, std::optional<std::uint64_t> digest) {
  std::unique_lock lock(mutex_);
  if (position >= begin_) return;
  const DigestAt first{begin_, digests_.front()};
  const std::uint64_t databases = databases_;
  const std::size_t room = bytes_max_ - bytes_;
  lock.unlock();
  auto changes = read_changes(log, position, digest, first, room);
  if (!changes) return;
  const auto events = std::make_shared<const EventList>(std::move(changes->events));
  Block block{first.index, events->span(), events,
              sizeof(Block) + events->memory() + std::span(changes->digests).size_bytes()};
  lock.lock();
  if (begin_ != first.index || databases_ != databases || bytes_ + block.bytes > bytes_max_) return;
  bytes_ += block.bytes;
  blocks_.push_front(std::move(block));
  digests_.insert(digests_.begin(), changes->digests.begin(), changes->digests.end() - 1);
  begin_ = position;
}

}  // namespace flotilla::state
