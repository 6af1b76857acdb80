// Which columns a table has, and how those of a file make its keys and rows.
#pragma once

#include <cstddef>
#include <optional>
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
/// `table` is nullptr for a plain one. It must outlive the result.
std::vector<Column> columns_of(const model::RecordedTable* table);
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

  // For a plain table:
  std::size_t key_position() const { return positions_[0]; }
  /// nullopt: the value is the whole record as JSON.
  std::optional<std::size_t> value_position() const;

  /// For a recorded table. `values` has one for each name. With `are_cells`, an empty text stands for nothing.
  void encode(const std::vector<Json>& values, bool are_cells, CellReader& cells, Row& row) const;

 private:
  static constexpr std::size_t absent = SIZE_MAX;
  std::size_t find(std::string_view name) const;
  std::size_t find_key(std::size_t part) const;

  const Reading& how_;
  const model::RecordedTable* table_;
  std::vector<std::string> names_;
  std::vector<std::string> simple_names_;
  std::vector<Column> columns_;
  std::vector<std::size_t> positions_;  ///< of the name for each column
  std::vector<bool> is_ignored_;
};

/// Texts may stand for the key, the row or their fields, as in cells.
void encode_pair(const model::RecordedTable& table, Json& key, Json& value, CellReader& cells, Row& row);

}  // namespace flotilla::detail::rows
