// Writes stored pairs in the forms that read() takes back.
#include "encoding/text.hpp"
#include "encoding/typed_value.hpp"
#include "flotilla/value_text.hpp"
#include "rows/columns.hpp"

namespace flotilla::detail::rows {
namespace {

tl::unexpected<Error> unlike_schema(const model::RecordedTable& table, std::string_view key) {
  return fail(
      Errc::invalid_argument,
      fmt::format("the row {} of {} does not have the type in the stored schema. Let `flotilla migrate` finish first",
                  key, table.name()));
}

Result<model::JsonRow> json_of_pair(const Writing& how, std::string_view key, std::string_view value) {
  if (!how.recorded) return model::JsonRow{encoding::json(key), encoding::json(value)};
  model::JsonRow row = how.recorded->json(key, value);
  if (row.has_previous_layout || !row.error.empty()) return unlike_schema(*how.recorded, row.key);
  return row;
}

/// Texts always get quotes, because a spreadsheet may split at semicolons, and a formula may follow one.
void append_cell(std::string_view cell, bool is_text, Format format, std::string& text) {
  if (cell.empty() || (!is_text && cell.find_first_of("\",\r\n") == cell.npos)) return void(text += cell);
  text += is_text && format == Format::csv && needs_apostrophe(cell) ? "\"'" : "\"";
  for (const char letter : cell) text.append(letter == '"' ? 2 : 1, letter);
  text += '"';
}

Result<std::vector<std::string>> cells_of_row(const model::RecordedTable& table, const std::vector<Column>& columns,
                                              const model::JsonRow& row) {
  auto key = encoding::Document::from_json(row.key, encoding::arguments_depth_max);
  auto value = encoding::Document::from_json(row.value, encoding::arguments_depth_max);
  if (!key || !value)
    return fail(Errc::invalid_argument, fmt::format("the row {} is too large for a CSV. Use JSON lines", row.key));
  if (columns.back().is_field && value->root().size() != table.row_type().parts.size())
    return unlike_schema(table, row.key);
  std::vector<std::string> cells;
  for (const Column& column : columns) {
    Json& whole = (column.is_of_key ? key : value)->root();
    cells.push_back(cell_of(*column.type, column.is_field ? whole[column.type->field] : whole));
  }
  return cells;
}

void append_row(std::vector<std::string> cells, const std::vector<Column>& columns, Format format, std::string& text) {
  // A reader leaves out a row that looks empty.
  if (std::ranges::all_of(cells, [](const std::string& cell) { return trimmed(cell).empty() || cell == "\x1a"; }))
    cells[0] = is_textual(*columns[0].type) ? fmt::format(R"({{"base64":"{}"}})", encoding::base64(cells[0])) : "null";
  for (std::size_t at = 0; at < cells.size(); ++at)
    append_cell(cells[at], is_textual(*columns[at].type), format, text += at == 0 ? "" : ",");
  text += "\r\n";
}

}  // namespace

Writer begin_writing(const Writing& how, std::string& text) {
  if (how.format == Format::json_lines) {
    const std::string begin = how.table.empty() ? "{"
                                                : fmt::format(R"({{"table":{},{})", encoding::json(how.table),
                                                              how.recorded ? R"("typed":true,)" : "");
    return [how, begin](std::string_view key, std::string_view value, std::string& out) {
      return json_of_pair(how, key, value).map([&](const model::JsonRow& row) {
        out.append(begin).append(R"("key":)").append(row.key).append(R"(,"value":)").append(row.value);
        out += how.has_duplicates ? ",\"duplicates\":true}\n" : "}\n";
      });
    };
  }
  const std::vector<Column> columns =
      columns_of(how.recorded ? &*how.recorded : nullptr);  // a copy of the table shares its types
  if (how.format == Format::csv) text += byte_order_mark;
  for (const Column& column : columns)
    append_cell(column.name, false, how.format, text += &column == columns.data() ? "" : ",");
  text += "\r\n";
  return [how, columns](std::string_view key, std::string_view value, std::string& out) -> Result<void> {
    const auto append = [&](std::vector<std::string> cells) { append_row(std::move(cells), columns, how.format, out); };
    if (!how.recorded) return append({cell_of_bytes(key, false), cell_of_bytes(value, false)}), Result<void>();
    const model::RecordedTable& table = *how.recorded;
    return json_of_pair(how, key, value)
        .and_then([&](const model::JsonRow& row) { return cells_of_row(table, columns, row); })
        .map(append);
  };
}

}  // namespace flotilla::detail::rows
