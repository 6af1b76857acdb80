// Converts between the text of a cell and a value of a known type, as JSON has it.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "flotilla/row_files.hpp"
#include "rows/misfit.hpp"

namespace flotilla::detail::rows {

inline const TypeTree& without_optional(const TypeTree& type) {
  return type.kind == "optional" ? without_optional(type.parts[0]) : type;
}
inline bool is_textual(const TypeTree& type) {
  return without_optional(type).kind == "text" || type.kind == "bytes";
}

/// Whether a spreadsheet might run this text, or might after it has lost its leading apostrophes.
bool needs_apostrophe(std::string_view text);
/// Decodes a cell such as {"base64":"/w=="}.
std::optional<Bytes> bytes_in_cell(std::string_view cell);
/// `is_marked`: an empty text must differ from an empty cell.
std::string cell_of_bytes(std::string_view bytes, bool is_marked);
std::string cell_of(const TypeTree& type, const Json& value);

/// Whether this is the number of a date that does not exist, or of a time beyond the year 9999, as a wrong unit gives it.
bool is_odd_moment(const TypeTree& type, const Json& value);

/// Remembers the decimal mark of a file.
class CellReader {
 public:
  /// With `expects_point`, 1.234 is a fraction unless the file has shown otherwise.
  CellReader(const Reading& how, bool expects_point)
      : decimal_(how.decimal[0]), dates_(how.dates), expects_point_(expects_point) {}

  /// Requires: the type is not textual. The text of a Misfit continues a sentence about the cell.
  Json read(const TypeTree& type, std::string_view cell);

 private:
  char decimal_mark(std::string_view digits, bool is_whole);
  Json read_number(std::string_view text, bool is_whole);
  Json read_moment(const TypeTree& type, std::string_view text) const;
  std::string in_iso_order(std::string_view text) const;

  char decimal_;
  const std::string dates_;
  const bool expects_point_;
};

}  // namespace flotilla::detail::rows
