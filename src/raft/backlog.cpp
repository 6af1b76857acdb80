#include "raft/backlog.hpp"

#include <algorithm>
#include <string>
#include <utility>

#include "base/assert.hpp"

namespace flotilla::raft {

Entry detached(Entry entry) {
  entry.payload = SharedBytes(std::string(entry.payload.view()));
  return entry;
}

Backlog::Backlog(Index applied, Index last, std::uint64_t bytes, std::vector<Entry> landmarks)
    : applied_(applied), last_(std::max(applied, last)), unloaded_bytes_(bytes) {
  for (Entry& entry : landmarks) {
    const Index index = entry.index;
    landmarks_.emplace(index, std::move(entry));
  }
}

const Entry* Backlog::find(Index index) const {
  return index > applied_ && index <= loaded_through() ? &loaded_[index - applied_.next()] : nullptr;
}

void Backlog::push(Entry entry, bool stays_loaded) {
  FLOTILLA_ASSERT(entry.index == last_.next());
  last_ = entry.index;
  unloaded_bytes_ += record_bytes(entry);
  if (is_landmark(entry)) landmarks_.emplace(last_, detached(entry));
  if (stays_loaded) load(std::move(entry));
}

void Backlog::load(Entry entry) {
  FLOTILLA_ASSERT(has_gap() && entry.index == loaded_through().next());
  const std::uint64_t bytes = record_bytes(entry);
  loaded_.push_back(std::move(entry));
  loaded_bytes_ += bytes;
  unloaded_bytes_ = has_gap() ? unloaded_bytes_ - std::min(unloaded_bytes_, bytes) : 0;
}

void Backlog::applied(Index index) {
  if (index <= applied_) return;
  if (has_gap() && index > loaded_through())
    unloaded_bytes_ = unloaded_bytes_ / (last_ - loaded_through()) * (last_ - std::min(last_, index));
  for (; !loaded_.empty() && loaded_.front().index <= index; loaded_.pop_front())
    loaded_bytes_ -= record_bytes(loaded_.front());
  if (!landmarks_.empty()) landmarks_.erase(landmarks_.begin(), landmarks_.upper_bound(index));
  applied_ = index;
  last_ = std::max(last_, index);
}

}  // namespace flotilla::raft
