// Encodes the cells of a CSV, and the values of a JSON file, as values of known types.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>

#include "encoding/typed_value.hpp"
#include "rows/doubts.hpp"

namespace flotilla::detail::rows {

using encoding::JsonView;
using encoding::Scalar;
using encoding::TypePlace;

struct Cell {
  /// `null` is a marker that the options name, and `json` is valid JSON.
  enum class Form : std::uint8_t { bare, quoted, null, json };
  std::string_view text;
  Form form = Form::bare;
};

/// "First Name", "firstName" and "first_name" are the same. A leading underscore counts, because it marks a column of the key.
std::string simple_name(std::string_view name);
/// Whether a spreadsheet might run this text, or might after it has lost its leading apostrophes.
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
    bool has_amounts = false;  ///< an option or a decimal point has shown that its numbers count no cents
    bool has_integers = false;
    bool has_bare_blank = false;
    bool has_quoted_blank = false;
  };

  /// With `expects_point`, 1.234 is a fraction unless its column has shown otherwise.
  CellReader(const Reading& how, Doubts& doubts, bool expects_point);

  /// Valid for as long as this reader is.
  Field& field_of(const TypeTree& type, std::string_view column);
  /// Whether the cell stands for an empty optional.
  bool is_nothing(Field& field, const Cell& cell);
  /// Requires: it does not.
  void read(const TypePlace& place, Field& field, const Cell& cell, ValueWriter& out);
  /// Returns the bytes of a text, which are valid until the next call.
  std::string_view text_of(const Field& field, const Cell& cell);
  /// Reads the whole key or row of a line such as an export has.
  Bytes read_whole(const TypeTree& type, std::string_view name, JsonView value);

  /// Warns of what only the whole file can show.
  void finish() const;

  // About a CSV:
  bool has_bare_cells = false;  ///< in the present record
  bool has_export_header = false;
  bool may_be_postgres = false;

 private:
  void read_json(const TypePlace& place, std::string_view subject, JsonView value, ValueWriter& out);
  bool read_spelling(const TypePlace& place, JsonView value, ValueWriter& out);
  void read_named(const TypePlace& place, Field& field, const Cell& cell, ValueWriter& out);
  void read_word(const TypePlace& place, Field& field, std::string_view text, ValueWriter& out);
  void read_nested(const TypePlace& place, const Field& field, std::string_view text, ValueWriter& out);
  void read_json_number(Field& field, std::string_view digits, ValueWriter& out);
  void read_number(Field& field, std::string_view digits, ValueWriter& out);
  void check_amount(Field& field, std::string_view digits) const;
  void check_time_number(const Field& field, std::string_view digits);
  std::string_view whole_part(const Field& field, std::string_view digits);
  char decimal_mark(Field& field, std::string_view digits);
  static bool is_null_word(const Field& field, std::string_view word);

  const Reading& how_;
  Doubts& doubts_;
  const bool expects_point_;
  std::unordered_map<const TypeTree*, Field> fields_;
  char first_mark_ = '\0';  ///< of any column
  Bytes decoded_;
  // About the value that is being read:
  std::string_view column_;
  unsigned texts_around_ = 0;
  bool is_whole_ = false;
};

}  // namespace flotilla::detail::rows
