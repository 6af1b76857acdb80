// Chooses an access path for the conditions and the order that SQLite offers.
//
// A scan evaluates the exact conditions (see Condition::is_exact()) by itself. SQLite checks all other conditions
// again, so for those a plan may yield too many rows, but never too few.
#pragma once

#include <string>
#include <vector>

#include "sql/scans/condition.hpp"
#include "sql/scans/statistics.hpp"
#include "sql/values/notation.hpp"

struct sqlite3_index_info;

namespace flotilla::sql {

struct Plan {
  /// The part of a pair from which a cell is decoded. Each is one bit.
  enum Source : std::uint8_t { from_key = 1, from_row = 2, from_entry = 4 };

  /// For EXPLAIN QUERY PLAN.
  std::string text() const;
  bool operator==(const Plan&) const = default;

  const Relation* relation = nullptr;
  const AccessPath* path = nullptr;
  std::vector<Condition> conditions = {};  ///< one for each argument
  // These are lists of cells.
  std::vector<std::size_t> tested = {};    ///< all that have a condition
  std::vector<std::size_t> equal = {};     ///< all that have an `=`
  std::vector<std::size_t> present = {};   ///< those of `tested` that cannot be NULL
  std::vector<std::size_t> filtered = {};  ///< those of `tested` that the path does not serve

  std::size_t fixed = 0;         ///< how many leading key parts of the path have an `=`
  bool is_bounded = false;       ///< the next part has a condition
  bool seeks_spellings = false;  ///< the next part is a text that must spell a value; see Condition::read_as
  bool is_ordered = false;
  bool is_backward = false;
  /// The rows are ordered by the next part, whose NULLs belong at the other end than in the keys. Keys have an empty
  /// optional first, and NaN last.
  bool moves_nulls = false;

  std::vector<Source> sources = {};          ///< for each cell
  std::size_t key_parts = 0;                 ///< how many leading parts of the row's key must be decoded
  std::vector<std::uint8_t> row_cells = {};  ///< see Record::read()
};

/// Returns the cheapest plan, and fills in the outputs of `info` for SQLite.
Plan choose_plan(const ReadTxn& txn, const Relation& relation, Statistics& statistics, const Notations& collations,
                 bool allows_in_lists, sqlite3_index_info& info);

}  // namespace flotilla::sql
