// Builds an index with an external merge sort. Inserting the entries in the order of their rows would change pages all
// over the index in each batch.
//
// The migration step first reads all rows, and stores the entries of each batch as a sorted run in a scratch table. It
// then moves the lowest entries of all runs to the index, batch by batch. For example, two batches store the runs (b,
// f) and (a, d), and the next two append a, b and then d, f.
//
// Commands run between the batches. If one writes a row that the step has read, it adds the new entries to the index
// itself, and removes the old ones from wherever they are. A unique index needs both places checked: a command looks
// for its key in the runs too, and the step looks for each key in the index before it appends it.
//
// Invariants:
// - Each entry of a row before the position of the step is either in the index or in the runs, and never in both.
// - The scratch table serves one index at a time, which SchemaNotes::sorted names. Other builds insert their entries
//   directly.
// - A build that has completed or failed has released the scratch table.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "engine/runs/entries.hpp"
#include "flotilla/txn.hpp"
#include "state/values/stored_schema.hpp"

namespace flotilla::state {

/// Runs in a command. Its functions throw after a local fault.
class SortedBuild {
 public:
  /// The keys of two rows that have the same key in a unique index.
  using Conflict = std::optional<std::pair<Bytes, Bytes>>;

  /// `rows` is any table of the command. The scratch table must be reserved.
  explicit SortedBuild(const Table& rows);

  /// Reserves the scratch table for this index, unless it is in use or cannot be created.
  static void begin(WriteTxn& txn, const std::string& table, const std::string& index);
  /// Discards what is left, and frees the scratch table.
  void end();

  /// Stores the entries of one batch as a run.
  [[nodiscard]] Conflict collect(runs::Entries& entries);
  /// Moves about `count` of the lowest entries to the index, and adds their number to `moved`.
  [[nodiscard]] Conflict append_to(WriteTable index, bool is_unique, std::uint64_t count, std::uint64_t& moved);
  /// Returns the entries that are not in the index yet, as a table to read.
  Table waiting() const;
  /// Removes one of these entries. Returns whether it was there.
  bool remove(std::string_view key, std::string_view value);
  void clear() { scratch_.clear(); }

 private:
  template <class Change>
  Conflict change_runs(const Change& change);

  WriteTable scratch_;
};

}  // namespace flotilla::state
