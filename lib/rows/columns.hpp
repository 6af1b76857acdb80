// Which columns a table has, and how those of a file make its keys and rows.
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
};
/// `table` is nullptr for a plain one. It must outlive the result. Several `key_names` split a key that has no named fields.
std::vector<Column> columns_of(const model::RecordedTable* table, const std::vector<std::string>& key_names = {});
const model::RecordedTable* find_recorded(const Reading& how, std::string_view table);

/// Finds the columns of a table among the names that a file has.
class Binding {
 public:
  Binding(const Reading& how, const model::RecordedTable* table, std::vector<std::string> names);

  const std::vector<std::string>& names() const { return names_; }
  /// Tells a header from a title.
  std::size_t matches() const;
  /// Throws unless each name has a use, and each column that needs a name has one. A complete header may have more names.
  void check(bool is_header) const;
  bool is_ignored(std::size_t position) const;

  /// Whether an item of --ignore-column stands for one of the names.
  bool has_column(std::string_view name_or_number) const;

  // For a plain table:
  /// `part_at` returns the bytes at a position. `count` is that of the rows before.
  Bytes plain_key(std::uint64_t count, const std::function<Bytes(std::size_t)>& part_at) const;
  /// nullopt: the value is the whole record as JSON.
  std::optional<std::size_t> value_position() const;

  /// For a recorded table. `cells` has one for each name, and `reader` is always the same.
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
  std::vector<std::string> simple_names_;
  std::vector<Column> columns_;
  std::vector<std::size_t> positions_;  ///< of the name for each column
  std::vector<bool> is_ignored_;
  std::size_t key_parts_;
  std::vector<CellReader::Field*> fields_;  ///< for each column, once a row was encoded
};

/// Returns an encoded row as the table stores it.
Bytes stored_row(const model::RecordedTable& table, Bytes value);
/// Throws if an option for single columns names one that is not among these.
void check_column_options(const Reading& how, const std::vector<std::string>& names);

}  // namespace flotilla::detail::rows
