// Enumerations, dates, times and UUIDs are texts in SQL. A Notation converts between such texts and stored values, and
// serves as the collation of their columns: it parses both texts and compares the values. So every comparison accepts
// every spelling of a value, and refuses a text that is not a value.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "encoding/scalar.hpp"
#include "sql/values/column.hpp"

namespace flotilla::sql {

class Notation {
 public:
  /// A stored number, and how many nanoseconds a time is after it.
  struct Position {
    encoding::Int128 number = 0;
    std::int64_t rest = 0;
  };

  /// Stands for any text that is no value. It sorts before all values.
  static constexpr std::string_view other_text = "\1";

  Notation(Column::Kind kind, TypeTree type);
  Notation(const Notation&) = delete;
  Notation& operator=(const Notation&) = delete;

  /// The name of the collation. Columns of the same type share it.
  const std::string& name() const { return name_; }
  /// The name of the collation that also takes texts which are no values. It is for a join with a text column.
  std::string lenient_name() const { return name_ + "_or_text"; }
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
  /// Sorts the texts that are not of form() first, by their bytes.
  int compare_leniently(std::string_view left, std::string_view right) const;
  /// Whether beginnings_of() can narrow a search.
  bool has_few_spellings() const { return kind_ != Column::Kind::folded; }
  /// Returns texts that are longer than `known`. Each spelling of the value that begins with `known` begins with one of
  /// them. The result is empty if no more is known.
  std::vector<std::string> beginnings_of(std::string_view value, std::string_view known = {}) const;

 private:
  /// Whether the text is valid and in our own spelling, in which texts sort as their values do. It may return false for
  /// some such texts, which only costs time.
  bool is_canonical(std::string_view text) const;

  const Column::Kind kind_;
  const TypeTree type_;
  const encoding::Scalar scalar_;
  std::string name_;
  std::string shape_;  ///< our own spelling with 0 for each digit; empty if it has no fixed shape
};

/// By their names.
using Notations = std::map<std::string, std::shared_ptr<const Notation>, std::less<>>;

}  // namespace flotilla::sql
