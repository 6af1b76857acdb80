// Which entries are in memory. The window has those that are applied next, and the tail has the newest ones. If the applier falls far
// behind, the entries between the two are only on the disk.
//
// Invariant: an entry that window_end() has reached stays in memory until it is applied or truncated.
#include <algorithm>
#include <utility>

#include "raft/state.hpp"

namespace flotilla::raft {

/// Requires: the tail has the entries after `after` up to `through`.
std::uint64_t Core::State::memory_of(Index after, Index through) const {
  return tail.bytes(after, through) + (through - after) * options.entry_overhead_bytes;
}

std::uint64_t Core::State::backlog_memory() const {
  return backlog.loaded_bytes() + backlog.loaded().size() * options.entry_overhead_bytes;
}

void Core::State::evict() {
  backlog.applied(applied_index);
  const Index through = std::min(delivered_index, log_writes.stable_index());
  for (Index first = tail.memory_first_index(); first <= through; ++first) {
    const bool is_applied = first <= applied_index;
    const std::uint64_t allowed = std::max(options.tail_bytes_max, is_applied ? 0 : options.window_bytes_max);
    if (backlog_memory() + memory_of(first.previous(), last_index()) <= allowed) return;
    if (is_applied) {
      tail.pop();
    } else {
      const bool is_in_window = first <= window_end();
      backlog.push(tail.pop(), is_in_window);
    }
  }
}

Index Core::State::window_end() const {
  const Index loaded = backlog.loaded_through();
  if (backlog.has_gap()) return loaded;
  const auto fits = [&](Index last) {
    return last == applied_index.next() || backlog_memory() + memory_of(loaded, last) <= options.window_bytes_max;
  };
  if (fits(last_index())) return last_index();
  Index end = loaded;
  for (Index beyond = last_index(); end.next() < beyond;) {
    const Index middle = end + (beyond - end) / 2;
    (fits(middle) ? end : beyond) = middle;
  }
  return end;
}

std::optional<BacklogRead> Core::backlog_wanted() const {
  const std::size_t window = state_->options.window_bytes_max;
  if (!state_->backlog.has_gap() || state_->backlog_memory() > window / 2) return std::nullopt;
  // Small entries need a few times as much memory as they have bytes.
  return BacklogRead{state_->backlog.loaded_through().next(), window / 8};
}

void Core::backlog_loaded(std::vector<Entry> entries) {
  Backlog& backlog = state_->backlog;
  for (Entry& entry : entries) {
    if (backlog.has_gap() && entry.index == backlog.loaded_through().next()) backlog.load(std::move(entry));
  }
}

Index Core::window_end() const {
  return state_->window_end();
}

const Entry* Core::find_unapplied(Index index) const {
  if (index <= state_->applied_index) return nullptr;
  return state_->tail.in_memory(index) ? &state_->tail.at(index) : state_->backlog.find(index);
}

const Entry& Core::unapplied_at(Index index) const {
  const Entry* const loaded = state_->backlog.find(index);
  return loaded != nullptr ? *loaded : state_->tail.at(index);
}

std::vector<Entry> Core::unapplied(EntryType type) const {
  std::vector<Entry> found;
  const auto add = [&](const Entry& entry) {
    if (entry.type == type) found.push_back(entry);
  };
  for (const auto& [index, landmark] : state_->backlog.landmarks()) add(landmark);
  if (type == EntryType::command) std::ranges::for_each(state_->backlog.loaded(), add);
  const Tail& tail = state_->tail;
  for (Index at = std::max(state_->applied_index.next(), tail.memory_first_index()); tail.in_memory(at); ++at)
    add(tail.at(at));
  return found;
}

/// Record bytes of the entries after `after` up to `through`. Those that have left the tail count unless they are applied.
std::uint64_t Core::State::bytes_between(Index after, Index through) const {
  const Index evicted = tail.memory_first_index().previous();
  return (after < evicted ? backlog.bytes() : 0) + tail.bytes(std::clamp(after, evicted, through), through);
}

std::uint64_t Core::bytes_after(Index index) const {
  return state_->bytes_between(index, last_index());
}

}  // namespace flotilla::raft
