#include "engine/runs/merged_runs.hpp"

#include <algorithm>
#include <utility>

#include "base/assert.hpp"
#include "engine/lmdb/mapped_pages.hpp"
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

/// Moves the position to the first entry of the chunk in `pair`. Returns false if the pair belongs to another run, or
/// is damaged.
bool MergedRuns::load_chunk(Position& position, const KeyValue& pair) {
  if (!pair.first.starts_with(ordered_number(position.run))) return false;
  position.chunk_key = pair.first;
  position.chunk = Chunk(pair.second);
  position.at = 0;
  if (position.chunk.size() == 0) code_ = MDB_CORRUPTED;
  return code_ == 0;
}

bool MergedRuns::seek(Position& position, std::string_view key) {
  const Bytes bound = chunk_bound(position.run, key);
  KeyValue pair{bound, {}};
  // The first chunk may hold only lower keys, because its key is truncated or its last entries were removed.
  for (MDB_cursor_op op = MDB_SET_RANGE; move(op, pair) && load_chunk(position, pair); op = MDB_NEXT) {
    position.at = position.chunk.count_below(key);
    if (position.at < position.chunk.size()) return true;
  }
  return false;
}

/// Moves the position to the last entry of the chunk before `chunk_key`. Returns false if the run has no such chunk.
[[gnu::noinline]] bool MergedRuns::load_previous_chunk(Position& position, std::string_view chunk_key) {
  KeyValue pair{chunk_key, {}};
  const bool has_later = move(MDB_SET_RANGE, pair);
  if (!move(has_later ? MDB_PREV : MDB_LAST, pair) || !load_chunk(position, pair)) return false;
  position.at = position.chunk.size() - 1;
  return true;
}

bool MergedRuns::advance(Position& position) {
  if (is_backward_) return position.at-- > 0 || load_previous_chunk(position, position.chunk_key);
  return ++position.at < position.chunk.size() || load_next_chunk(position);
}

[[gnu::noinline]] bool MergedRuns::load_next_chunk(Position& position) {
  // The cursor may be in another run by now, so it seeks the smallest key after that of this chunk.
  const Bytes above = Bytes(position.chunk_key) + '\0';
  KeyValue pair{above, {}};
  if (!move(MDB_SET_RANGE, pair)) return false;
  prefetch(pair.second.data(), pair.second.size());  // the scan would otherwise wait for each cache line in turn
  return load_chunk(position, pair);
}

void MergedRuns::start_at(std::span<const Run> runs, std::string_view key) {
  is_backward_ = false;
  positions_.clear();
  for (const Run& run : runs) {
    if (Position position{run.id}; seek(position, key)) positions_.push_back(position);
  }
  make_heap();
}

void MergedRuns::start_below(std::span<const Run> runs, std::optional<std::string_view> key) {
  is_backward_ = true;
  positions_.clear();
  for (const Run& run : runs) {
    Position position{run.id};
    if (key && seek(position, *key) ? advance(position) : load_previous_chunk(position, ordered_number(run.id + 1)))
      positions_.push_back(position);
  }
  make_heap();
}

void MergedRuns::make_heap() {
  heap_.clear();
  for (Position& position : positions_) {
    FLOTILLA_ASSERT(position.at < position.chunk.size());
    position.entry = position.chunk[position.at];
    heap_.push_back(&position);
  }
  for (std::size_t at = heap_.size() / 2; at-- > 0;) sift_down(at);
}

void MergedRuns::sift_down(std::size_t at) {
  const auto precedes = [this](std::size_t one, std::size_t other) {
    return is_backward_ ? heap_[other]->entry < heap_[one]->entry : heap_[one]->entry < heap_[other]->entry;
  };
  for (std::size_t child = 2 * at + 1; child < heap_.size(); at = std::exchange(child, 2 * child + 1)) {
    if (child + 1 < heap_.size() && precedes(child + 1, child)) ++child;
    if (!precedes(child, at)) return;
    std::swap(heap_[at], heap_[child]);
  }
}

// A merge calls this for each entry.
[[gnu::flatten]] void MergedRuns::step() {
  FLOTILLA_ASSERT(!heap_.empty());
  Position& position = *heap_.front();
  if (advance(position)) {
    FLOTILLA_ASSERT(position.at < position.chunk.size());
    position.entry = position.chunk[position.at];
  } else {
    heap_.front() = heap_.back();
    heap_.pop_back();
  }
  sift_down(0);
}

std::vector<MergedRuns::Position> MergedRuns::remaining() const {
  std::vector<Position> positions;
  for (const Position& position : positions_) {
    if (std::ranges::count(heap_, &position) > 0) positions.push_back(position);
  }
  return positions;
}

}  // namespace flotilla::state::runs
