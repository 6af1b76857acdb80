#include "engine/buffer/empty_ranges.hpp"

#include <algorithm>
#include <bit>
#include <new>

namespace flotilla::state::buffer {

RangeBound EmptyRanges::bound_at(const Position& position) {
  const auto& [key, duplicate] = position.second;
  return {position.first, std::string(key), std::string(duplicate)};
}

bool EmptyRanges::contains(const Interval& interval, const Position& position) noexcept {
  return !Before()(position, interval.low) && Before()(position, interval.high);
}

std::optional<RangeBound> EmptyRanges::skip_target(MDB_dbi table, const SortKey& sort_key, Commit commit,
                                                   bool forward) const noexcept {
  const Position position{table, sort_key};
  const std::lock_guard lock(mutex_);
  const auto at = ranges_.upper_bound(position);
  if (at == ranges_.end()) return std::nullopt;
  const Interval* best = nullptr;
  const auto consider = [&](const Interval& interval) {
    const bool is_newer = best == nullptr || best->since < interval.since;
    if (is_newer && interval.since <= commit && contains(interval, position)) best = &interval;
  };
  consider(at->second.whole);
  std::ranges::for_each(at->second.earlier, consider);
  if (best == nullptr) return std::nullopt;
  try {
    return forward ? best->high : best->low;
  } catch (const std::bad_alloc&) {
    return std::nullopt;
  }
}

void EmptyRanges::suggest(MDB_dbi table, const SortKey& sort_key) noexcept {
  const Position position{table, sort_key};
  const auto is_same = [&](const RangeBound& bound) { return Before::of(bound) == position; };
  const std::lock_guard lock(mutex_);
  if (suggestions_.size() == suggestions_max || std::ranges::any_of(suggestions_, is_same)) return;
  try {
    suggestions_.push_back(bound_at(position));
  } catch (const std::bad_alloc&) {
    return;  // the next reader suggests it again
  }
}

std::vector<RangeBound> EmptyRanges::take_suggestions() noexcept {
  const std::lock_guard lock(mutex_);
  return std::exchange(suggestions_, {});
}

void EmptyRanges::record(MDB_dbi table, const SortKey& low, const SortKey& high, Commit commit) noexcept {
  has_ranges_[table] = true;
  const std::lock_guard lock(mutex_);
  try {
    Interval whole{bound_at({table, low}), bound_at({table, high}), commit};
    // The new range absorbs those that it touches, and keeps the history of the one that was extended most often.
    Range range;
    for (auto at = ranges_.lower_bound(whole.low); at != ranges_.end() && !Before()(whole.high, at->second.whole.low);
         at = ranges_.erase(at)) {
      whole.low = std::min(whole.low, at->second.whole.low, Before());
      whole.high = std::max(whole.high, at->second.whole.high, Before());
      if (at->second.extensions >= range.extensions) range = std::move(at->second);
    }
    if (range.whole.since != 0 && range.whole.since < commit) {
      const auto slot = static_cast<std::size_t>(std::countr_zero(++range.extensions));
      range.earlier.resize(std::max(range.earlier.size(), slot + 1));
      range.earlier[slot] = std::move(range.whole);
    }
    range.whole = whole;
    add_part(std::move(range), whole.low, whole.high);
  } catch (const std::bad_alloc&) {
    ranges_.clear();
  }
}

void EmptyRanges::split_at(const Position& position) noexcept {
  const auto at = ranges_.upper_bound(position);
  if (at == ranges_.end() || !contains(at->second.whole, position)) return;
  const std::lock_guard lock(mutex_);
  const Range range = std::move(ranges_.extract(at).mapped());
  try {
    RangeBound bound = bound_at(position);
    add_part(range, range.whole.low, bound);
    // The second part begins at the first sort key after the pair. It is dropped if that is too long for a cursor to
    // seek.
    bound.duplicate.push_back('\0');
    if (bound.duplicate.size() <= duplicate_bytes_max) add_part(range, bound, range.whole.high);
  } catch (const std::bad_alloc&) {
    ranges_.clear();
  }
}

void EmptyRanges::add_part(Range range, const RangeBound& low, const RangeBound& high) {
  if (!Before()(low, high)) return;
  const auto clip = [&](Interval& interval) {
    if (Before()(interval.low, low)) interval.low = low;
    if (Before()(high, interval.high)) interval.high = high;
  };
  clip(range.whole);
  std::ranges::for_each(range.earlier, clip);
  if (ranges_.size() == ranges_max) ranges_.clear();
  ranges_.emplace(high, std::move(range));
}

}  // namespace flotilla::state::buffer
