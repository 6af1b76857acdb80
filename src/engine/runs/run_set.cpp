#include "engine/runs/run_set.hpp"

#include <algorithm>
#include <iterator>
#include <map>

#include "base/assert.hpp"
#include "engine/runs/merged_runs.hpp"
#include "flotilla/encoding.hpp"

namespace flotilla::state::runs {
namespace {

/// The size of a chunk together with its key, chosen so that four chunks fit on a page of 4 KiB. A single entry may
/// exceed it.
constexpr std::size_t chunk_bytes_max = 990;
/// Each step of a merge rewrites the partly consumed chunk of every input. To make that worthwhile, a merge waits until
/// it has credit for this many entries times the fan-in.
constexpr std::uint64_t merged_entries_min = 128;

/// Encodes the chunk without the entries in [first, last). Returns nullopt if none is left.
std::optional<Bytes> chunk_without(const Chunk& chunk, std::size_t first, std::size_t last) {
  FLOTILLA_ASSERT(first < last && last <= chunk.size());
  std::vector<Entry> left;
  left.reserve(chunk.size());
  for (std::size_t at = 0; at < chunk.size(); ++at) {
    if (at < first || at >= last) left.push_back(chunk[at]);
  }
  return left.empty() ? std::nullopt : std::optional(Chunk::encode(left));
}

}  // namespace

RunSet::RunSet(Pairs& pairs, MDB_dbi dbi, Write write)
    : pairs_(pairs), dbi_(dbi), write_(std::move(write)), code_(read_manifest(pairs, dbi, manifest_)) {}

void RunSet::write(std::string_view key, std::optional<std::string_view> value) {
  has_written_ = true;
  if (code_ == 0) code_ = write_(key, value);
}

void RunSet::write(const Changes& changes) {
  for (const auto& [key, chunk] : changes) write(key, chunk);
}

Run& RunSet::run_of(std::uint64_t id) {
  const auto run = std::ranges::find(manifest_.runs, id, &Run::id);
  FLOTILLA_ASSERT(run != manifest_.runs.end());
  return *run;
}

/// Returns the runs that still have entries to merge into this one.
std::vector<Run> RunSet::inputs_of(std::uint64_t id) const {
  std::vector<Run> inputs;
  std::ranges::copy_if(manifest_.runs, std::back_inserter(inputs),
                       [id](const Run& run) { return run.merges_into == id && run.entries > 0; });
  return inputs;
}

bool RunSet::empty() const {
  return std::ranges::all_of(manifest_.runs, [](const Run& run) { return run.entries == 0; });
}

/// Returns whether both have the same key. If their values differ, it also records the conflict.
inline bool RunSet::check_duplicate(const Entry& earlier, const Entry& entry) {
  if (!entry.has_key_of(earlier)) return false;
  if (!conflict_ && earlier.value() != entry.value()) conflict_.emplace(earlier.value(), entry.value());
  return true;
}

/// Returns the writes that store the entries as new chunks at the end of a run.
RunSet::Changes RunSet::append(std::uint64_t id, std::span<const Entry> sorted) {
  Changes changes;
  std::vector<Entry> chunk;
  std::size_t bytes = 0;
  const auto store = [&] {
    Bytes key = chunk_bound(id, chunk.back().key());
    // Long keys are truncated, so several chunks could get the same key. A rising number keeps them apart and in order.
    if (chunk.back().key().size() > bound_bytes_max) key += ordered_number(++manifest_.last_number);
    changes.emplace_back(std::move(key), Chunk::encode(chunk));
    run_of(id).entries += chunk.size();
    chunk.clear();
    bytes = 0;
  };
  for (const Entry& entry : sorted) {
    if (!chunk.empty() && check_duplicate(chunk.back(), entry)) continue;
    const std::size_t more = 4 + entry.bytes().size();  // with its two offsets
    if (!chunk.empty() && bytes + more + entry.key().size() > chunk_bytes_max) store();
    chunk.push_back(entry);
    bytes += more;
  }
  if (!chunk.empty()) store();
  return changes;
}

/// Returns the writes that remove the lowest entries, in key order. `taken` gets views of the stored entries.
RunSet::Changes RunSet::take(std::span<const Run> runs, std::uint64_t count, std::vector<Entry>& taken) {
  Changes changes;
  MergedRuns merged(pairs_, dbi_, code_);
  Entry last;
  for (merged.start_at(runs, {}); merged.current() != nullptr; merged.step()) {
    const MergedRuns::Position& position = *merged.current();
    // Duplicates are consumed even after the last entry, so that a later step cannot take the same key again.
    if (!check_duplicate(last, position.entry)) {
      if (count-- == 0) break;
      taken.push_back(position.entry);
      last = position.entry;
    }
    if (position.at + 1 < position.chunk.size()) continue;
    // This was the last entry of its chunk.
    changes.emplace_back(position.chunk_key, std::nullopt);
    run_of(position.run).entries -= position.chunk.size();
  }
  if (code_ != 0) return {};
  // Each run that has entries left may have a partly consumed chunk.
  for (const MergedRuns::Position& position : merged.remaining()) {
    if (position.at > 0) changes.emplace_back(position.chunk_key, chunk_without(position.chunk, 0, position.at));
    run_of(position.run).entries -= position.at;
  }
  std::ranges::sort(changes, {}, &Changes::value_type::first);
  return changes;
}

void RunSet::take(std::uint64_t count, Entries& taken) {
  std::vector<Entry> stored;
  const Changes removals = take(std::vector(manifest_.runs), count, stored);
  for (const Entry& entry : stored) taken.add(entry.key(), entry.value());
  write(removals);
}

void RunSet::begin_merges(std::size_t fan_in) {
  // The runs that take part in no merge, by level. The level is the logarithm of a run's size to the base `fan_in`.
  std::map<unsigned, std::vector<std::uint64_t>> idle;
  for (const Run& run : manifest_.runs) {
    if (run.merges_into != 0 || !inputs_of(run.id).empty()) continue;
    unsigned level = 0;
    for (std::uint64_t entries = run.entries; entries >= fan_in; entries /= fan_in) ++level;
    idle[level].push_back(run.id);
  }
  for (const auto& [level, ids] : idle) {
    if (ids.size() < fan_in) continue;
    // The initial credit lets the merge take its first step at once.
    const Run merged{.id = ++manifest_.last_number, .credit = merged_entries_min * fan_in};
    for (const std::uint64_t id : ids) run_of(id).merges_into = merged.id;
    manifest_.runs.push_back(merged);
  }
}

void RunSet::add(std::span<const Entry> sorted, std::size_t fan_in) {
  FLOTILLA_ASSERT(fan_in >= 2);
  if (sorted.empty()) return;
  FLOTILLA_ASSERT(!(sorted.back() < sorted.front()));
  manifest_.runs.push_back({++manifest_.last_number});
  write(append(manifest_.runs.back().id, sorted));
  begin_merges(fan_in);
  for (Run& run : manifest_.runs) {
    const std::vector<Run> inputs = inputs_of(run.id);
    if (inputs.empty()) continue;
    run.credit += 2 * sorted.size();
    if (run.credit < merged_entries_min * fan_in) continue;
    std::vector<Entry> moved;
    moved.reserve(2 * sorted.size() + merged_entries_min * fan_in);
    const std::uint64_t credit = std::exchange(run.credit, 0);
    const Changes removals = take(inputs, credit, moved);
    FLOTILLA_ASSERT(moved.size() <= credit);
    const Changes additions = append(run.id, moved);
    write(removals);
    write(additions);
  }
}

bool RunSet::remove(std::string_view key, std::optional<std::string_view> value) {
  Bytes chunk_key;
  std::optional<Bytes> chunk;
  {
    MergedRuns merged(pairs_, dbi_, code_);
    const auto run = std::ranges::find_if(manifest_.runs, [&](const Run& one) {
      merged.start_at({&one, 1}, key);
      const MergedRuns::Position* const position = merged.current();
      return position != nullptr && position->entry.key() == key && (!value || position->entry.value() == *value);
    });
    if (run == manifest_.runs.end()) return false;
    FLOTILLA_ASSERT(merged.current() != nullptr && merged.current()->run == run->id);
    const MergedRuns::Position& position = *merged.current();
    chunk_key = position.chunk_key;
    chunk = chunk_without(position.chunk, position.at, position.at + 1);
    --run->entries;
  }
  write(chunk_key, chunk);
  return true;
}

/// An empty run stays only if it is the output of a merge that still has entries to move.
void RunSet::drop_empty_runs() {
  std::vector<Run> kept;
  std::ranges::copy_if(manifest_.runs, std::back_inserter(kept),
                       [this](const Run& run) { return run.entries > 0 || !inputs_of(run.id).empty(); });
  manifest_.runs = std::move(kept);
}

int RunSet::finish() {
  if (!has_written_) return code_;
  drop_empty_runs();
  // The largest runs come first, because a lookup tries the runs in this order, and is most likely to succeed there.
  std::ranges::sort(manifest_.runs, std::greater(), [](const Run& run) { return std::pair(run.entries, run.id); });
  manifest_.runs.empty() ? write(manifest_key, std::nullopt) : write(manifest_key, encode_value(manifest_));
  return code_;
}

}  // namespace flotilla::state::runs
