#include "state/runs/merged_runs.hpp"

#include <algorithm>
#include <utility>

#include "flotilla/encoding.hpp"

namespace flotilla::state::runs {

int read_manifest(Pairs& pairs, MDB_dbi dbi, Manifest& manifest) {
  std::string_view bytes;
  const int code = pairs.get(dbi, manifest_key, bytes);
  if (code != 0) return code == MDB_NOTFOUND ? 0 : code;
  return decode_value(bytes, manifest) ? 0 : MDB_CORRUPTED;
}

MergedRuns::MergedRuns(Pairs& pairs, MDB_dbi dbi, int& code) : code_(code) {
  if (code_ == 0) code_ = pairs.open_cursor(dbi, cursor_);
}

bool MergedRuns::move(MDB_cursor_op op, KeyValue& pair) {
  const int code = code_ != 0 ? code_ : cursor_->move(op, pair);
  if (code != MDB_NOTFOUND) code_ = code;
  return code == 0;
}

/// Returns whether the pair is a chunk of that run.
bool MergedRuns::enter(Place& place, const KeyValue& pair) {
  if (!pair.first.starts_with(ordered_number(place.run))) return false;
  place.chunk_key = pair.first;
  place.chunk = Chunk(pair.second);
  place.at = 0;
  if (place.chunk.size() == 0) code_ = MDB_CORRUPTED;
  return code_ == 0;
}

bool MergedRuns::seek(Place& place, std::string_view key) {
  const Bytes bound = chunk_bound(place.run, key);
  KeyValue pair{bound, {}};
  for (MDB_cursor_op op = MDB_SET_RANGE; move(op, pair) && enter(place, pair); op = MDB_NEXT) {
    place.at = place.chunk.count_below(key);
    if (place.at < place.chunk.size()) return true;
  }
  return false;
}

bool MergedRuns::enter_below(Place& place, std::string_view chunk_key) {
  KeyValue pair{chunk_key, {}};
  const bool has_later = move(MDB_SET_RANGE, pair);
  if (!move(has_later ? MDB_PREV : MDB_LAST, pair) || !enter(place, pair)) return false;
  place.at = place.chunk.size() - 1;
  return true;
}

bool MergedRuns::advance(Place& place) {
  if (is_backward_) return place.at-- > 0 || enter_below(place, place.chunk_key);
  if (++place.at < place.chunk.size()) return true;
  const Bytes above = Bytes(place.chunk_key) + '\0';
  KeyValue pair{above, {}};
  return move(MDB_SET_RANGE, pair) && enter(place, pair);
}

void MergedRuns::start_at(std::span<const Run> runs, std::string_view key) {
  is_backward_ = false;
  places_.clear();
  for (const Run& run : runs) {
    if (Place place{run.id}; seek(place, key)) places_.push_back(place);
  }
  make_heap();
}

void MergedRuns::start_below(std::span<const Run> runs, std::optional<std::string_view> key) {
  is_backward_ = true;
  places_.clear();
  for (const Run& run : runs) {
    Place place{run.id};
    if (key && seek(place, *key) ? advance(place) : enter_below(place, ordered_number(run.id + 1)))
      places_.push_back(place);
  }
  make_heap();
}

void MergedRuns::make_heap() {
  heap_.clear();
  for (Place& place : places_) {
    place.entry = place.chunk[place.at];
    heap_.push_back(&place);
  }
  for (std::size_t at = heap_.size() / 2; at-- > 0;) sink(at);
}

void MergedRuns::sink(std::size_t at) {
  const auto precedes = [this](std::size_t one, std::size_t other) {
    return is_backward_ ? heap_[other]->entry < heap_[one]->entry : heap_[one]->entry < heap_[other]->entry;
  };
  for (std::size_t child = 2 * at + 1; child < heap_.size(); at = std::exchange(child, 2 * child + 1)) {
    if (child + 1 < heap_.size() && precedes(child + 1, child)) ++child;
    if (!precedes(child, at)) return;
    std::swap(heap_[at], heap_[child]);
  }
}

void MergedRuns::step() {
  Place& place = *heap_.front();
  if (advance(place)) {
    place.entry = place.chunk[place.at];
  } else {
    heap_.front() = heap_.back();
    heap_.pop_back();
  }
  sink(0);
}

std::vector<MergedRuns::Place> MergedRuns::rest() const {
  std::vector<Place> places;
  for (const Place& place : places_) {
    if (std::ranges::count(heap_, &place) > 0) places.push_back(place);
  }
  return places;
}

}  // namespace flotilla::state::runs
