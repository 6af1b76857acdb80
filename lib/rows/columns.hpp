// The columns of a table, and how the columns of a file are mapped to its keys and rows.
#pragma once

#include <cstddef>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "rows/cells.hpp"

namespace flotilla::detail::rows {

/// A field of a structure, or else a whole key or row.
struct Column {
  std::string name;
  const TypeTree* type;
  bool is_of_key;
  bool is_field;

  /// Whether it is a whole row without fields. A file needs no such column.
  bool is_empty() const { return !is_of_key && !is_field && type->has_fields() && type->parts.empty(); }
};
/// `table` is nullptr for a table without a schema, and must otherwise outlive the result. If there are several
/// `key_names`, a key without named fields is split into several columns.
std::vector<Column> columns_of(const model::RecordedTable* table, const std::vector<std::string>& key_names = {});
/// The columns that an export writes.
std::vector<Column> exported_columns(const model::RecordedTable* table);
const model::RecordedTable* find_recorded(const Reading& how, std::string_view table);

/// Maps the columns of a table to the column names that a file has.
class ColumnMapping {
 public:
  ColumnMapping(const Reading& how, const model::RecordedTable* table, std::vector<std::string> names);

  const std::vector<std::string>& names() const { return names_; }
  /// Returns how many of the table's columns were found. The CSV reader uses that to tell the header from a title above
  /// it.
  std::size_t matches() const;
  /// Throws if a required column is missing, or if one of the file's names is not used. A header that has all columns
  /// may have further names, which are skipped with a remark.
  void check(bool is_header) const;
  bool is_ignored(std::size_t position) const;

  /// Whether an item of --ignore-column stands for one of the names.
  bool has_column(std::string_view name_or_number) const;

  // For a plain table:
  /// Builds the key. `part_at` returns the bytes of the cell at a position, and `count` is the number of earlier rows.
  Bytes plain_key(std::uint64_t count, const std::function<Bytes(std::size_t)>& part_at) const;
  /// Returns the position of the value's cell, or nullopt if the value is the whole record as JSON.
  std::optional<std::size_t> value_position() const;

  /// Encodes a row of a table that has a stored schema. `cells` has one cell for each name. Every call must pass the
  /// same `reader`.
  void encode(std::uint64_t count, std::span<const Cell> cells, CellReader& reader, Row& row);

 private:
  static constexpr std::size_t absent = SIZE_MAX;
  std::size_t find(std::string_view name) const;
  std::size_t find_key(std::size_t part) const;
  void check_options() const;
  Bytes encode_whole(const TypeTree& type, std::size_t first, std::span<const Cell> cells, CellReader& reader) const;

  const Reading& how_;
  const model::RecordedTable* table_;
  std::vector<std::string> names_;
  std::vector<std::string> normalized_names_;
  std::vector<Column> columns_;
  std::vector<std::size_t> positions_;  ///< for each column, its position in names_, or `absent`
  std::vector<bool> is_ignored_;
  std::size_t key_parts_;
  std::vector<CellReader::Field*> fields_;  ///< for each column, once a row was encoded
};

/// Returns an encoded row as the table stores it.
Bytes stored_row(const model::RecordedTable& table, Bytes value);
/// Throws if an option for single columns names one that is not among these.
void check_column_options(const Reading& how, const std::vector<std::string>& names);

}  // namespace flotilla::detail::rows
