// Internal: the files of `flotilla import` and `flotilla export`, which docs/import.md describes. Applications must not use this header.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "flotilla/model/recorded.hpp"

namespace flotilla::detail::rows {

inline constexpr std::size_t record_bytes_max = std::size_t{64} << 20;

/// The format `postgres` can be imported, but not exported.
enum class Format : std::uint8_t { json_lines, csv, exact_csv, plain_csv, postgres };
/// Gets a sentence about each decision that the user should see.
using Remark = std::function<void(const std::string&)>;

/// The field of a JSON line with which `flotilla log --old-rows` says what the row has become.
inline constexpr std::string_view condition_field = "flotilla:expect";

struct Row {
  std::uint64_t line = 0;
  std::string table;
  bool has_duplicates = false;
  Bytes key;    ///< for a recorded table, it is encoded as a value and not as a key
  Bytes value;  ///< as it would be stored
  /// If the line has a condition_field: the stored value that the row may replace, or nullopt if its key must be absent.
  std::optional<std::optional<Bytes>> expected = {};
};

/// The options of `flotilla import`. An empty option is detected from the file. If that is impossible, an error asks for it.
struct Reading {
  std::string table;
  std::optional<Format> format;
  std::string encoding;
  std::string delimiter;
  std::vector<std::string> decimals;    ///< each is a decimal separator, or COLUMN=SEPARATOR
  std::vector<std::string> time_units;  ///< each is a unit, or COLUMN=UNIT
  std::vector<std::string> nulls;
  std::vector<std::string> hex_columns;
  std::vector<std::string> minor_unit_columns;
  std::vector<std::string> literal_columns;
  bool has_stored_numbers = false;  ///< for enumerators, dates, times and durations
  std::optional<bool> has_escapes;
  std::string dates;
  std::optional<bool> has_quotes;
  std::string comment;
  bool has_short_rows = false;
  bool is_pipe = false;
  std::uint64_t skipped_lines = 0;
  std::vector<std::string> columns;
  std::vector<std::string> key_columns;
  std::string key_separator = "/";
  std::optional<std::uint64_t> first_number;  ///< the keys count from here
  std::string value_column;
  bool has_whole_rows = false;
  std::vector<std::string> ignored_columns;
  std::vector<std::string> skipped_tables;
  std::vector<model::RecordedTable> recorded;
  Remark remark = [](const std::string&) {};
};

/// Reads the next bytes of the file into the buffer. Returns their number, which is 0 at the end.
using Source = std::function<Result<std::size_t>(std::span<char>)>;
using Take = std::function<Result<void>(Row&&)>;
/// Passes each row to `take`. Returns the first error of `source` or `take`, or invalid_argument for malformed input, such as "line 7: ...".
[[nodiscard]] Result<void> read(const Source& source, const Reading& how, const Take& take);

/// One table of an export.
struct Writing {
  Format format = Format::json_lines;
  std::optional<model::RecordedTable> recorded;
  std::string table;  ///< set only if each line must name its table
  bool has_duplicates = false;
  std::string null = {};  ///< what a cell holds for an empty optional
  Remark remark = [](const std::string&) {};
};
/// Appends a stored pair. Error: invalid_argument, if it is not of the recorded type.
using Writer = std::function<Result<void>(std::string_view key, std::string_view value, std::string& text)>;
/// Appends the header to `text`, if the format has one, and returns the function that appends the rows.
Writer begin_writing(const Writing& how, std::string& text);

/// A value of a row that belongs to no table, such as one of a SQL result.
struct ResultCell {
  enum class Kind : std::uint8_t {
    null,
    number,  ///< as JSON spells it
    bare,    ///< a string that needs no quotes in CSV, such as a date or the digits of a decimal
    text,
    json
  };
  Kind kind = Kind::null;
  std::string text = {};
};
using ResultWriter = std::function<void(std::span<const ResultCell> cells, std::string& text)>;
/// Like begin_writing(), for rows with one cell for each of the columns. A JSON line is an object with their names.
ResultWriter begin_writing_results(const Writing& how, const std::vector<std::string>& columns, std::string& text);

}  // namespace flotilla::detail::rows
