// Splits stored rows into cells, from their types alone. Reading throws if the bytes are of another type.
#pragma once

#include <span>
#include <vector>

#include "flotilla/encoding.hpp"
#include "sql/values/column.hpp"

namespace flotilla::sql {

/// The columns of a type. Structures and tuples are flattened.
class Record {
 public:
  /// `whole` is the column's name if the type is not a structure.
  Record(const TypeTree& type, const std::string& whole, bool flattens = true);

  const std::vector<Column>& columns() const { return columns_; }
  std::span<const Column> columns_of(std::size_t field) const;
  bool has_names() const { return !root_.fields.empty() && !root_.fields[0].name.empty(); }

  /// `wanted` has a flag for each column, up to the last one that must be read.
  void read(std::string_view row, std::span<const std::uint8_t> wanted, Cell* cells) const;

 private:
  struct Node {
    std::string name;
    std::size_t first = 0;  ///< its columns are those from `first` to before `end`
    std::size_t end = 0;
    bool is_column = false;
    bool is_map = false;
    std::vector<Node> fields = {};
  };
  class RowReader;

  Node flatten(const TypeTree& type, const detail::TypesAround* around, const std::string& name, bool flattens);

  std::vector<Column> columns_;
  Node root_;
  bool is_raw_;
};

[[noreturn]] void throw_type_mismatch();

template <std::size_t Size>
[[gnu::always_inline]] inline std::uint64_t big_endian(const char* bytes) {
  if constexpr (Size == 1) {
    return static_cast<unsigned char>(*bytes);
  } else {
    return big_endian<Size / 2>(bytes) << (4 * Size) | big_endian<Size / 2>(bytes + Size / 2);
  }
}

}  // namespace flotilla::sql
