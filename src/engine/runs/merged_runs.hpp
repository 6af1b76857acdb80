// Reads the entries of several runs in key order, by a k-way merge with a binary heap.
//
// All runs share one LMDB cursor, which seeks again whenever a run needs its next chunk. This object and the views that
// it returns are valid only until the next write of the transaction.
//
// Invariant: the heap holds one position for each run that has entries left, and each of them is at an entry of its
// chunk. The top of the heap is the next entry in the direction of the scan.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "engine/pairs/pairs.hpp"
#include "engine/runs/chunk.hpp"

namespace flotilla::state::runs {

/// Returns LMDB's code. A table without a manifest has no runs.
int read_manifest(Pairs& pairs, MDB_dbi dbi, Manifest& manifest);

class MergedRuns {
 public:
  /// The current entry of one run.
  struct Position {
    std::uint64_t run = 0;
    std::string_view chunk_key = {};
    Chunk chunk = {};
    std::size_t at = 0;  ///< in `chunk`
    Entry entry = {};
  };

  /// `code` receives LMDB's first error. After an error, current() returns nullptr.
  MergedRuns(Pairs& pairs, MDB_dbi dbi, int& code);

  /// Starts a forward scan at the first entry whose key is not below `key`.
  void start_at(std::span<const Run> runs, std::string_view key);
  /// Starts a backward scan at the last entry whose key is below `key`, or without a key at the very last entry.
  void start_below(std::span<const Run> runs, std::optional<std::string_view> key);
  /// Returns nullptr at the end of the scan.
  const Position* current() const { return heap_.empty() || code_ != 0 ? nullptr : heap_.front(); }
  /// Requires: current() is not nullptr.
  void step();
  /// Returns the position of each run that has entries left, in the order of the runs.
  std::vector<Position> remaining() const;

 private:
  bool move(MDB_cursor_op op, KeyValue& pair);
  bool load_chunk(Position& position, const KeyValue& pair);
  bool seek(Position& position, std::string_view key);
  bool load_previous_chunk(Position& position, std::string_view chunk_key);
  bool load_next_chunk(Position& position);
  bool advance(Position& position);
  void make_heap();
  void sift_down(std::size_t at);

  int& code_;
  std::unique_ptr<PairCursor> cursor_;
  bool is_backward_ = false;
  std::vector<Position> positions_;
  std::vector<Position*> heap_;
};

}  // namespace flotilla::state::runs
