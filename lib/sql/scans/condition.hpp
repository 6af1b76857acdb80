// Turns comparisons with SQL values into ranges of stored values.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "sql/values/column.hpp"

struct sqlite3_value;

namespace flotilla::sql {

Datum datum_of(sqlite3_value* value);
/// Also converts a text as SQLite does when it compares that with the column.
Datum datum_for(const Column& column, sqlite3_value* value);

/// The values of one cell that the conditions of a scan still allow.
struct ValueFilter {
  struct Bound {
    bool is_set = false;
    bool is_strict = false;
    std::string bytes;
  };

  void reset(const Column& column) {
    least = 0;
    most = column.rank_max;
    equal.is_set = low.is_set = high.is_set = false;
    number.reset();
    read_as = nullptr;
    admits_null = admits_values = true;
  }
  bool admits(const Column& column, Cell& cell) const {
    if (cell.is_null || !admits_values) return cell.is_null && admits_null;
    return column.has_rank() ? cell.rank >= least && cell.rank <= most
                             : !equal.is_set || column.bytes_of(cell) == equal.bytes;
  }

  bool admits_null = true;
  bool admits_values = true;
  // For a column with a rank, the inclusive range of ranks:
  std::uint64_t least = 0;
  std::uint64_t most = 0;
  // For any other column, the bounds on its bytes:
  Bound equal, low, high;
  /// Set if a text column is compared with this integer. SQLite does not say whether it compares the two as texts or as
  /// numbers, so '007' may equal 7.
  std::optional<std::int64_t> number;
  /// Set if a text column is compared with a value of this notation, which `sought` then spells.
  const Notation* read_as = nullptr;
  std::string sought;
};

struct Condition {
  enum Operator : std::uint8_t { equal, greater, greater_equal, less, less_equal, not_null };

  /// Narrows `filter` by this comparison with `value`. Returns false if no value can match. Throws if the comparison
  /// can only be a mistake.
  bool narrow(sqlite3_value* value, ValueFilter& filter) const;
  /// Whether the filter admits only the values that meet this condition, so that SQLite need not check it again.
  bool is_exact() const { return column->has_rank() && has_own_collation; }
  bool operator==(const Condition&) const = default;

  const Column* column = nullptr;
  Operator comparison = equal;
  bool has_own_collation = true;  ///< otherwise, it is an `=` that a text which is no value merely fails
  bool is_literal = false;
  bool matches_null = false;          ///< it is IS rather than =
  const Notation* read_as = nullptr;  ///< the column is a text, and any spelling of the value is equal
};

}  // namespace flotilla::sql
