// Reads the entries of several runs in one order. It and its views must end before the next write of the transaction.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "state/pairs/pairs.hpp"
#include "state/runs/chunk.hpp"

namespace flotilla::state::runs {

/// Returns LMDB's code. A table without a manifest has no runs.
int read_manifest(Pairs& pairs, MDB_dbi dbi, Manifest& manifest);

class MergedRuns {
 public:
  /// One entry of one run.
  struct Place {
    std::uint64_t run = 0;
    std::string_view chunk_key = {};
    Chunk chunk = {};
    std::size_t at = 0;
    Entry entry = {};
  };

  /// `code` gets LMDB's first error, after which nothing is found.
  MergedRuns(Pairs& pairs, MDB_dbi dbi, int& code);

  /// Begins with the first entry that is not below `key`, and goes upwards.
  void start_at(std::span<const Run> runs, std::string_view key);
  /// Begins with the last entry below `key`, or with the very last one, and goes downwards.
  void start_below(std::span<const Run> runs, std::optional<std::string_view> key);
  /// nullptr at the end.
  const Place* present() const { return heap_.empty() || code_ != 0 ? nullptr : heap_.front(); }
  void step();
  /// The next entry of each run that has one, in the order of the runs.
  std::vector<Place> rest() const;

 private:
  bool move(MDB_cursor_op op, KeyValue& pair);
  bool enter(Place& place, const KeyValue& pair);
  bool seek(Place& place, std::string_view key);
  bool enter_below(Place& place, std::string_view chunk_key);
  bool advance(Place& place);
  void make_heap();
  void sink(std::size_t at);

  int& code_;
  std::unique_ptr<PairCursor> cursor_;
  bool is_backward_ = false;
  std::vector<Place> places_;
  std::vector<Place*> heap_;
};

}  // namespace flotilla::state::runs
