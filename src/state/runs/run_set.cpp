#include "state/runs/run_set.hpp"

#include <algorithm>
#include <iterator>
#include <map>

#include "flotilla/encoding.hpp"
#include "state/runs/merged_runs.hpp"

namespace flotilla::state::runs {
namespace {

/// With its key. Four of them fit on a page of 4 KiB.
constexpr std::size_t chunk_bytes_max = 990;
/// A merge rewrites a chunk of each run whenever it pauses, so it moves at least so many entries for each.
constexpr std::uint64_t merged_entries_min = 128;

/// Returns what is left of a chunk without the entries from `first` to before `last`.
std::optional<Bytes> chunk_without(const Chunk& chunk, std::size_t first, std::size_t last) {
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

Run& RunSet::run_of(std::uint64_t id) {
  return *std::ranges::find(manifest_.runs, id, &Run::id);
}

std::vector<Run> RunSet::inputs_of(std::uint64_t id) const {
  std::vector<Run> inputs;
  std::ranges::copy_if(manifest_.runs, std::back_inserter(inputs),
                       [id](const Run& run) { return run.merges_into == id && run.entries > 0; });
  return inputs;
}

bool RunSet::empty() const {
  return std::ranges::all_of(manifest_.runs, [](const Run& run) { return run.entries == 0; });
}

bool RunSet::repeats(const Entry& earlier, const Entry& entry) {
  if (!entry.has_key_of(earlier)) return false;
  if (!conflict_ && earlier.value() != entry.value()) conflict_.emplace(earlier.value(), entry.value());
  return true;
}

void RunSet::append(std::uint64_t id, std::span<const Entry> sorted) {
  std::vector<Entry> chunk;
  std::size_t bytes = 0;
  const auto store = [&] {
    Bytes key = chunk_bound(id, chunk.back().key());
    if (chunk.back().key().size() > bound_bytes_max) key += ordered_number(++manifest_.last_number);
    write(key, Chunk::encode(chunk));
    run_of(id).entries += chunk.size();
    chunk.clear();
    bytes = 0;
  };
  for (const Entry& entry : sorted) {
    if (!chunk.empty() && repeats(chunk.back(), entry)) continue;
    const std::size_t more = 4 + entry.bytes().size();
    if (!chunk.empty() && bytes + more + entry.key().size() > chunk_bytes_max) store();
    chunk.push_back(entry);
    bytes += more;
  }
  if (!chunk.empty()) store();
}

void RunSet::take(std::span<const Run> runs, std::uint64_t count, Entries& taken) {
  std::map<Bytes, std::optional<Bytes>> changes;
  {
    MergedRuns merged(pairs_, dbi_, code_);
    Entry last;
    for (merged.start_at(runs, {}); merged.present() != nullptr; merged.step()) {
      const MergedRuns::Place& place = *merged.present();
      if (!repeats(last, place.entry)) {
        if (count-- == 0) break;
        taken.add(place.entry.key(), place.entry.value());
        last = place.entry;
      }
      if (place.at + 1 < place.chunk.size()) continue;
      changes.emplace(place.chunk_key, std::nullopt);
      run_of(place.run).entries -= place.chunk.size();
    }
    if (code_ != 0) return;
    for (const MergedRuns::Place& place : merged.rest()) {
      if (place.at > 0) changes.emplace(place.chunk_key, chunk_without(place.chunk, 0, place.at));
      run_of(place.run).entries -= place.at;
    }
  }
  for (const auto& [key, chunk] : changes) write(key, chunk);
}

void RunSet::begin_merges(std::size_t fan_in) {
  std::map<unsigned, std::vector<std::uint64_t>> idle;  // by the order of magnitude
  for (const Run& run : manifest_.runs) {
    if (run.merges_into != 0 || !inputs_of(run.id).empty()) continue;
    unsigned level = 0;
    for (std::uint64_t entries = run.entries; entries >= fan_in; entries /= fan_in) ++level;
    idle[level].push_back(run.id);
  }
  for (const auto& [level, ids] : idle) {
    if (ids.size() < fan_in) continue;
    const Run merged{.id = ++manifest_.last_number, .credit = merged_entries_min * fan_in};
    for (const std::uint64_t id : ids) run_of(id).merges_into = merged.id;
    manifest_.runs.push_back(merged);
  }
}

void RunSet::add(std::span<const Entry> sorted, std::size_t fan_in) {
  if (sorted.empty()) return;
  manifest_.runs.push_back({++manifest_.last_number});
  append(manifest_.runs.back().id, sorted);
  begin_merges(fan_in);
  for (Run& run : manifest_.runs) {
    const std::vector<Run> inputs = inputs_of(run.id);
    if (inputs.empty()) continue;
    run.credit += 2 * sorted.size();
    if (run.credit < merged_entries_min * fan_in) continue;
    Entries moved;
    take(inputs, std::exchange(run.credit, 0), moved);
    append(run.id, moved.all());
  }
}

bool RunSet::remove(std::string_view key, std::optional<std::string_view> value) {
  Bytes chunk_key;
  std::optional<Bytes> chunk;
  {
    MergedRuns merged(pairs_, dbi_, code_);
    const auto run = std::ranges::find_if(manifest_.runs, [&](const Run& one) {
      merged.start_at({&one, 1}, key);
      const MergedRuns::Place* const place = merged.present();
      return place != nullptr && place->entry.key() == key && (!value || place->entry.value() == *value);
    });
    if (run == manifest_.runs.end()) return false;
    const MergedRuns::Place& place = *merged.present();
    chunk_key = place.chunk_key;
    chunk = chunk_without(place.chunk, place.at, place.at + 1);
    --run->entries;
  }
  write(chunk_key, chunk);
  return true;
}

void RunSet::forget_empty_runs() {
  std::vector<Run> kept;
  std::ranges::copy_if(manifest_.runs, std::back_inserter(kept),
                       [this](const Run& run) { return run.entries > 0 || !inputs_of(run.id).empty(); });
  manifest_.runs = std::move(kept);
}

int RunSet::finish() {
  if (!has_written_) return code_;
  forget_empty_runs();
  // A search for one key then tries the likeliest runs first.
  std::ranges::sort(manifest_.runs, std::greater(), [](const Run& run) { return std::pair(run.entries, run.id); });
  manifest_.runs.empty() ? write(manifest_key, std::nullopt) : write(manifest_key, encode_value(manifest_));
  return code_;
}

}  // namespace flotilla::state::runs
