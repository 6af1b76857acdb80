// Encodes the cells of a CSV, and the values of a JSON file, as values of known types.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>

#include "encoding/typed_value.hpp"
#include "rows/errors.hpp"
#include "rows/text_input.hpp"

namespace flotilla::detail::rows {

using encoding::JsonView;
using encoding::Scalar;
using encoding::TypePlace;

inline constexpr auto tools_with_escapes = " (PostgreSQL's COPY needs --format postgres, and jq's @tsv --escapes yes)";

struct Cell {
  /// `null` is a marker that the options name, and `json` is valid JSON.
  enum class Form : std::uint8_t { bare, quoted, null, json };
  std::string_view text;
  Form form = Form::bare;
};

/// Normalizes a column name, so that "First Name", "firstName" and "first_name" are equal. A leading underscore is
/// kept, because it marks a column of the key.
std::string normalized_name(std::string_view name);
/// Whether a spreadsheet might run this text as a formula, either as it is or without its leading apostrophes.
bool needs_apostrophe(std::string_view text);
/// Whether a cell can hold these bytes as they are.
bool is_plain_text(std::string_view bytes);
/// Decodes a cell such as {"base64":"/w=="}.
std::optional<Bytes> bytes_in_cell(std::string_view cell);

class CellReader {
 public:
  /// What the options, and the file so far, say about the values at one place of a type.
  struct Field {
    Scalar scalar;
    std::string column;
    char decimal_mark = '\0';
    std::optional<unsigned> unit = {};  ///< a number counts 10^unit nanoseconds
    bool has_stored_units = false;
    bool is_hex = false;
    bool has_amounts = false;  ///< an option or a decimal point has shown that the numbers are not cents
    bool is_literal = false;   ///< cells mean what they say, even if another program would write something else so
  };

  /// With `expects_point`, 1.234 is a fraction unless its column has shown otherwise.
  CellReader(const Reading& how, bool expects_point);

  /// Returns the state for this place in a type. The reference is valid for as long as this reader is.
  Field& field_of(const TypeTree& type, std::string_view column);
  /// Whether the cell stands for an empty optional.
  bool is_nothing(const Field& field, const Cell& cell) const;
  /// Encodes the cell. Requires: is_nothing() is false for it.
  void read(const TypePlace& place, Field& field, const Cell& cell, ValueWriter& out);
  /// Returns the bytes of a text, which are valid until the next call.
  std::string_view text_of(const Field& field, const Cell& cell);
  /// Encodes a whole key or row from one JSON value, as a line of an export has it.
  Bytes read_whole(const TypeTree& type, std::string_view name, JsonView value);

  // The CSV reader sets these:
  bool has_bare_cells = false;  ///< in the present record
  bool may_be_postgres = false;

 private:
  void read_json(const TypePlace& place, std::string_view subject, JsonView value, ValueWriter& out);
  bool read_spelling(const TypePlace& place, JsonView value, ValueWriter& out);
  void read_or_name_cell(const TypePlace& place, Field& field, const Cell& cell, ValueWriter& out);
  void read_text_cell(const TypePlace& place, Field& field, std::string_view text, ValueWriter& out);
  void read_nested(const TypePlace& place, const Field& field, std::string_view text, ValueWriter& out);
  void read_json_number(Field& field, std::string_view digits, ValueWriter& out);
  void read_number(Field& field, std::string_view digits, ValueWriter& out);
  static void check_amount(Field& field, std::string_view digits);
  static std::string_view whole_part(const Field& field, std::string_view digits);
  char decimal_mark(Field& field, std::string_view digits);
  static bool is_null_text(const Field& field, std::string_view word);

  const Reading& how_;
  const bool expects_point_;
  std::unordered_map<const TypeTree*, Field> fields_;
  char first_mark_ = '\0';  ///< the first decimal mark that was found in any column
  Bytes decoded_;
  // About the value that is being read:
  std::string_view column_;
  // This counts the enclosing texts that were parsed as JSON, such as a CSV cell that holds a list.
  unsigned nested_text_depth_ = 0;
  bool is_whole_ = false;
};

}  // namespace flotilla::detail::rows
