// Changes a table that consists of sorted runs. New entries become a new run, so they fill new pages instead of changing many old
// ones. A removal rewrites one chunk, so no reader has to pass over removed entries.
//
// What it writes depends only on the stored pairs and on its calls, and is part of the format.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include "state/pairs/pairs.hpp"
#include "state/runs/chunk.hpp"

namespace flotilla::state::runs {

class RunSet {
 public:
  /// Stores or removes a pair of the table, and returns LMDB's code.
  using Write = std::function<int(std::string_view key, std::optional<std::string_view> value)>;

  RunSet(Pairs& pairs, MDB_dbi dbi, Write write);

  /// Adds a run. So many runs of similar size are merged, and each merge advances by about twice the new entries.
  void add(std::span<const Entry> sorted, std::size_t fan_in);
  /// With a value, it removes only that pair. Returns whether there was one.
  bool remove(std::string_view key, std::optional<std::string_view> value);
  /// Moves about so many of the lowest entries to `taken`, in order.
  void take(std::uint64_t count, Entries& taken) { take(std::vector(manifest_.runs), count, taken); }
  bool empty() const;
  /// Only the first of several entries with one key is kept. These are the first two different values that have met so.
  const std::optional<std::pair<Bytes, Bytes>>& conflict() const { return conflict_; }
  /// Stores the manifest, and returns the first error of LMDB.
  [[nodiscard]] int finish();

 private:
  void write(std::string_view key, std::optional<std::string_view> value);
  Run& run_of(std::uint64_t id);
  std::vector<Run> inputs_of(std::uint64_t id) const;
  bool repeats(const Entry& earlier, const Entry& entry);
  void append(std::uint64_t id, std::span<const Entry> sorted);
  void take(std::span<const Run> runs, std::uint64_t count, Entries& taken);
  void begin_merges(std::size_t fan_in);
  void forget_empty_runs();

  Pairs& pairs_;
  const MDB_dbi dbi_;
  const Write write_;
  Manifest manifest_;
  int code_;
  bool has_written_ = false;
  std::optional<std::pair<Bytes, Bytes>> conflict_;
};

}  // namespace flotilla::state::runs
