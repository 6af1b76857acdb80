// Changes a table that consists of sorted runs, like a size-tiered LSM tree inside one LMDB table.
//
// Inserting scattered keys into a large B-tree changes one page for each key. Here, the new entries of one call become
// a new *run*, so they fill new pages instead. A run is stored as a series of *chunks*, each of which is one LMDB pair
// with neighbouring entries. The *manifest* is one more pair, which lists the runs (chunk.hpp). A reader merges all
// runs (merged_runs.hpp), so their number must stay small: once `fan_in` runs have a similar size, they become the
// inputs of a *merge* into a new output run. A merge proceeds in bounded steps. Each later add() gives it credit, for
// which it moves the lowest entries of its inputs to the end of its output. A removal rewrites the one chunk that holds
// the entry, so there are no tombstones for readers to skip.
//
// For example, with a fan-in of 2, run 1 = {b, e} and run 2 = {a, d, f} start a merge into run 3. After a step of three
// entries, run 3 = {a, b, d}, run 1 = {e} and run 2 = {f}. Readers see a, b, d, e, f before and after each step. The
// next step empties runs 1 and 2, and finish() drops them from the manifest.
//
// Invariants:
// - Each entry is in exactly one run. A merge moves entries, and does not copy them.
// - Keys ascend within a run. No chunk is empty, and the manifest has the number of entries of each run.
// - The keys in the output of a merge are below all keys left in its inputs, so appending keeps the output sorted.
// - A run takes part in at most one merge at a time, as an input or as the output.
// - A step moves at most as many entries as the merge has credit.
// A damaged file can break those that describe stored pairs, so the code asserts only what holds for any stored bytes.
//
// What this class writes depends only on the stored pairs and on its calls. It is part of the format, because every
// member, and every restore, must derive the same chunks.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/pairs/pairs.hpp"
#include "engine/runs/chunk.hpp"

namespace flotilla::state::runs {

/// Serves one series of changes, which finish() must end. After an error of LMDB, it writes nothing more.
class RunSet {
 public:
  /// Stores or removes a pair of the table, and returns LMDB's code.
  using Write = std::function<int(std::string_view key, std::optional<std::string_view> value)>;

  RunSet(Pairs& pairs, MDB_dbi dbi, Write write);

  /// Adds the entries as a new run. Starts a merge wherever `fan_in` runs have a similar size, and gives each merge
  /// credit for twice the number of new entries.
  void add(std::span<const Entry> sorted, std::size_t fan_in);
  /// Removes the entry with this key, but if `value` is given, only if it has that value. Returns whether it did.
  bool remove(std::string_view key, std::optional<std::string_view> value);
  /// Moves up to `count` of the lowest entries to `taken`, in order.
  void take(std::uint64_t count, Entries& taken);
  bool empty() const;
  /// When entries with the same key meet, only the first is kept. This returns the values of the first two such entries
  /// that differed, which means that a unique index has a duplicate.
  const std::optional<std::pair<Bytes, Bytes>>& conflict() const { return conflict_; }
  /// Stores the manifest, and returns the first error of LMDB.
  [[nodiscard]] int finish();

 private:
  /// Writes that are made later, because the first one invalidates all views of stored chunks. nullopt removes a chunk.
  using Changes = std::vector<std::pair<Bytes, std::optional<Bytes>>>;

  void write(std::string_view key, std::optional<std::string_view> value);
  void write(const Changes& changes);
  Run& run_of(std::uint64_t id);
  std::vector<Run> inputs_of(std::uint64_t id) const;
  bool check_duplicate(const Entry& earlier, const Entry& entry);
  Changes append(std::uint64_t id, std::span<const Entry> sorted);
  Changes take(std::span<const Run> runs, std::uint64_t count, std::vector<Entry>& taken);
  void begin_merges(std::size_t fan_in);
  void drop_empty_runs();

  Pairs& pairs_;
  const MDB_dbi dbi_;
  const Write write_;
  Manifest manifest_;
  int code_;  ///< LMDB's first error
  bool has_written_ = false;
  std::optional<std::pair<Bytes, Bytes>> conflict_;
};

}  // namespace flotilla::state::runs
