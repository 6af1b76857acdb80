// Enumerations, dates, times and UUIDs are texts in SQL. Their columns have a collation that reads both texts and compares
// the values. So every comparison accepts each spelling, and none accepts a text that stands for no value.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "encoding/scalar.hpp"
#include "sql/column.hpp"

namespace flotilla::sql {

class Notation {
 public:
  /// A stored number, and how many nanoseconds a time is after it.
  struct Position {
    encoding::Int128 number = 0;
    std::int64_t rest = 0;
  };

  Notation(Column::Kind kind, TypeTree type);
  Notation(const Notation&) = delete;
  Notation& operator=(const Notation&) = delete;

  /// Of the collation. Columns of the same type share it.
  const std::string& name() const { return name_; }
  std::string form() const;

  void write(encoding::Int128 number, std::string& text) const {
    scalar_.write_number(number, text, encoding::Scalar::Form::sortable);
  }
  std::optional<Position> position_of(std::string_view text) const;
  /// For the kinds without a rank.
  bool read_bytes(std::string_view text, std::string& bytes) const;
  /// Returns bytes that are sorted as the values are.
  std::optional<Bytes> sort_key(std::string_view text) const;
  [[noreturn]] void refuse_text(std::string_view text) const;
  /// Throws if a text is not of form().
  int compare(std::string_view left, std::string_view right) const;

 private:
  /// Whether it is valid and in our own spelling, in which texts are sorted as their values are. It may miss some.
  bool is_plain(std::string_view text) const;

  const Column::Kind kind_;
  const TypeTree type_;
  const encoding::Scalar scalar_;
  std::string name_;
  std::string shape_;  ///< such a text with 0 for each digit; empty if there is none
};

}  // namespace flotilla::sql
