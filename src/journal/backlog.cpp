#include "journal/backlog.hpp"

#include <algorithm>
#include <new>
#include <utility>

#include "base/assert.hpp"

namespace flotilla::journal {

void Backlog::committed(const Commit& commit) {
  const std::lock_guard lock(mutex_);
  const std::string_view records = commit.records.value_or("");
  if (records.size() > room_.size()) {
    seal_newest();
    try {
      const std::size_t bytes = std::max(records.size(), std::min(volume_bytes_max, bytes_max_ / 8));
      memory_ = SharedBytes::of(bytes, [&](char* begin) { room_ = {begin, bytes}; });
    } catch (const std::bad_alloc&) {
      room_ = {};
    }
  }
  if (!commit.records || records.size() > room_.size()) {
    // The records are lost. An empty volume tells the archive where the journal resumes.
    push({.volume = {commit.last, commit.last, commit.time}, .gap_reason = "there was no memory for them"});
    return seal_newest();
  }
  FLOTILLA_ASSERT(state_.sealed == state_.newest || waiting_.back().volume.last.index == commit.before.index);
  if (state_.sealed == state_.newest)
    push({{.before = commit.before, .schema = commit.schema, .records = {memory_.owner(), {room_.data(), 0}}}});
  Volume& volume = waiting_.back().volume;
  FLOTILLA_ASSERT(volume.records.data() + volume.records.size() == room_.data());
  room_ = room_.subspan(records.copy(room_.data(), records.size()));
  volume.last = commit.last;
  volume.time = commit.time;
  volume.records = {memory_.owner(), {volume.records.data(), volume.records.size() + records.size()}};
  check_invariants();
}

/// The old database is gone, so comparing digests can no longer confirm its newest records. They are invalidated.
void Backlog::replaced(const DigestAt& last, std::uint64_t time) {
  const std::lock_guard lock(mutex_);
  push({.volume = {last, last, time},
        .gap_reason = "this member has received a copy of the database instead",
        .wrong_after = state_.agreed});
  seal_newest();
}

void Backlog::diverged() {
  const std::lock_guard lock(mutex_);
  push({.wrong_after = state_.agreed, .is_only_invalidation = true});
  seal_newest();
}

void Backlog::push(Waiting waiting) {
  seal_newest();
  waiting.number = state_.newest + 1;
  waiting_.push_back(std::move(waiting));
  ++state_.newest;
  if (bytes_ <= bytes_max_) return;
  while (bytes_ > bytes_max_ / 2) {
    const Waiting lost = pop();
    state_.lost_through = std::max(state_.lost_through, lost.volume.last.index);
    if (lost.wrong_after) waiting_.front().wrong_after = lost.wrong_after;
  }
  waiting_.front().gap_reason = "they had to wait for the disk, and exceeded Options::journal_memory_bytes_max";
}

void Backlog::seal_newest() {
  if (std::exchange(state_.sealed, state_.newest) == state_.newest) return;
  bytes_ += weight_of(waiting_.back());
  check_invariants();
}

/// Returns how much a volume counts towards the limit. That is capped, because a single command may write more than the
/// limit, and must not cause a gap.
std::size_t Backlog::weight_of(const Waiting& waiting) const {
  return std::min(sizeof waiting + waiting.volume.records.size(), bytes_max_ / 4);
}

Backlog::Waiting Backlog::pop() {
  FLOTILLA_ASSERT(state_.gone < state_.sealed);
  bytes_ -= weight_of(waiting_.front());
  Waiting oldest = std::move(waiting_.front());
  waiting_.pop_front();
  state_.gone = oldest.number;
  check_invariants();
  return oldest;
}

void Backlog::check_invariants() const {
  FLOTILLA_ASSERT(state_.gone <= state_.sealed && state_.sealed <= state_.newest);
  FLOTILLA_ASSERT(state_.newest - state_.sealed <= 1);
  FLOTILLA_ASSERT(waiting_.size() == state_.newest - state_.gone);
  FLOTILLA_ASSERT(waiting_.empty() || waiting_.front().number == state_.gone + 1);
  FLOTILLA_ASSERT(state_.gone < state_.sealed || bytes_ == 0);
}

void Backlog::confirm(Index agreed) {
  const std::lock_guard lock(mutex_);
  state_.agreed = std::max(state_.agreed, agreed);
}

Index Backlog::readable() const {
  const std::lock_guard lock(mutex_);
  Index last = state_.agreed;
  for (const Waiting& one : waiting_) last = std::min(last, one.wrong_after.value_or(last));
  return last;
}

std::uint64_t Backlog::seal() {
  const std::lock_guard lock(mutex_);
  seal_newest();
  return state_.newest;
}

Backlog::State Backlog::state() const {
  const std::lock_guard lock(mutex_);
  return state_;
}

std::optional<Backlog::Waiting> Backlog::oldest(std::uint64_t newest) const {
  const Index agreed = readable();
  const std::lock_guard lock(mutex_);
  if (state_.gone >= std::min(newest, state_.sealed)) return std::nullopt;
  Waiting first = waiting_.front();
  first.volume.agreed = agreed;
  return first;
}

void Backlog::written(std::uint64_t number) {
  const std::lock_guard lock(mutex_);
  FLOTILLA_ASSERT(number <= state_.gone + 1);
  if (state_.gone < number) pop();
}

std::optional<Volume> Backlog::find(Index index) const {
  const std::lock_guard lock(mutex_);
  for (const Waiting& one : waiting_) {
    if (one.volume.before.index < index && index <= one.volume.last.index) return one.volume;
  }
  return std::nullopt;
}

}  // namespace flotilla::journal
