// Writes stored key-value pairs in the formats that read() can import.
#include <algorithm>

#include "encoding/text.hpp"
#include "encoding/typed_json.hpp"
#include "flotilla/detail/value_text.hpp"
#include "rows/columns.hpp"

namespace flotilla::detail::rows {
namespace {

tl::unexpected<Error> schema_mismatch(const model::RecordedTable& table, std::string_view key) {
  return fail(
      Errc::invalid_argument,
      fmt::format("the row {} of {} does not have the type in the stored schema. Let `flotilla migrate` finish first",
                  table.json(key, std::nullopt).key, table.name()));
}

Result<model::JsonRow> json_of_pair(const Writing& how, std::string_view key, std::string_view value) {
  if (!how.recorded) return model::JsonRow{encoding::json(key), encoding::json(value)};
  model::JsonRow row = how.recorded->json(key, value);
  if (row.has_previous_layout || !row.error.empty()) return schema_mismatch(*how.recorded, key);
  return row;
}

void append_quoted(std::string_view cell, std::string& text, bool has_apostrophe = false) {
  text += '"';
  if (has_apostrophe) text += '\'';
  for (std::size_t quote = 0; (quote = cell.find('"')) != cell.npos; cell.remove_prefix(quote + 1))
    text.append(cell, 0, quote + 1) += '"';
  text.append(cell) += '"';
}

void append_cell(std::string_view cell, std::string& text) {
  cell.find_first_of("\",\r\n") == cell.npos ? void(text += cell) : append_quoted(cell, text);
}

void append_base64(std::string_view bytes, std::string& text) {
  append_quoted(fmt::format(R"({{"base64":"{}"}})", encoding::base64(bytes)), text);
}

/// A copy of a writer stays valid although columns_ points into the table's types, because copies of a table share
/// those.
class CsvWriter {
 public:
  CsvWriter(const Writing& how, std::vector<Column> columns)
      : how_(how),
        is_plain_(how.format == Format::plain_csv),
        columns_(std::move(columns)),
        key_columns_(std::ranges::count(columns_, true, &Column::is_of_key)),
        tag_(how.recorded ? how.recorded->tagged({}) : "") {
    for (const Column& column : columns_) scalars_.emplace_back(*column.type);
  }

  /// In plain-csv, only the first name is quoted. That is how a reader recognizes the format.
  void write_header(std::string& text) const {
    if (how_.format == Format::csv) text += byte_order_mark;
    for (const Column& column : columns_) {
      is_plain_&&& column == columns_.data() ? append_quoted(column.name, text) : append_cell(column.name, text);
      text += ',';
    }
    end_line(text);
  }

  Result<void> operator()(std::string_view key, std::string_view value, std::string& text) {
    const std::size_t begin = text.size();
    is_blank_ = !is_plain_;
    if (!how_.recorded) {
      add_text(key, false, text);
      add_text(value, false, text += ',');
      text += ',';
    } else if (!add_row(*how_.recorded, key, value, text)) {
      return schema_mismatch(*how_.recorded, key);
    }
    if (is_blank_) mark_blank_row(begin, text);
    return end_line(text), Result<void>();
  }

  void operator()(std::span<const ResultCell> cells, std::string& text) {
    for (const ResultCell& cell : cells) {
      if (cell.kind == ResultCell::Kind::null) {
        text += cells.size() == 1 && !is_plain_ ? R"("")" : how_.null;  // readers skip an empty line
      } else if (cell.kind == ResultCell::Kind::text) {
        cell.text.empty() ? append_quoted({}, text) : add_text(cell.text, false, text);
      } else {
        cell.text == how_.null ? append_quoted(cell.text, text) : append_cell(cell.text, text);
      }
      text += ',';
    }
    end_line(text);
  }

 private:
  using Kind = Scalar::Kind;

  /// Replaces the comma after the last cell with the line ending.
  void end_line(std::string& text) const {
    text.back() = is_plain_ ? '\n' : '\r';
    if (!is_plain_) text += '\n';
  }

  /// A reader skips a row that looks blank, so this rewrites the row's first cell in a visible form.
  void mark_blank_row(std::size_t begin, std::string& text) const {
    const std::size_t size = text.find(',', begin) - begin;
    std::string first = text.substr(begin, size), marked;
    std::erase_if(first, [](char letter) { return letter == '"' || letter == '\''; });
    scalars_[0].kind() == Kind::text ? append_base64(first, marked) : void(marked = "null");
    text.replace(begin, size, marked);
  }

  bool add_row(const model::RecordedTable& table, std::string_view key, std::string_view value, std::string& text) {
    const auto key_value = table.key_type().value_of_key(key);
    if (!key_value || !add_whole(table.key_type(), 0, *key_value, text)) return false;
    if (key_columns_ == columns_.size()) return encoding::take_prefix(value, tag_);
    if (table.has_text_rows()) return add_text(value, false, text), text += ',', true;
    return encoding::take_prefix(value, tag_) && add_whole(table.row_type(), key_columns_, value, text);
  }

  bool add_whole(const TypeTree& type, std::size_t first, std::string_view value, std::string& text) {
    ValueReader in(value);
    if (!columns_[first].is_field) return add_cell({type}, scalars_[first], in, text) && (text += ',', in.at_end());
    const TypesAround here{type, nullptr};
    std::size_t size = 0;
    if (in.map(size)) {
      const std::optional<Bytes> list = as_list(here, size, in);
      return list && add_whole(type, first, *list, text);
    }
    if (!in.list(size)) return false;
    for (std::size_t at = 0; at < type.parts.size(); ++at, text += ',') {
      ValueReader missing("\xc0");
      if (!add_cell({type.parts[at], &here}, scalars_[first + at], at < size ? in : missing, text)) return false;
    }
    return in.at_end();
  }

  /// Puts the fields of a structure that stores their names into the order of its type.
  std::optional<Bytes> as_list(const TypesAround& here, std::size_t size, ValueReader& in) const {
    const std::vector<TypeTree>& parts = here.type.parts;
    std::vector<std::string_view> values(parts.size(), "\xc0");
    std::string ignored;
    for (std::string_view name; size > 0; --size) {
      const auto part = in.text(name) ? std::ranges::find(parts, name, &TypeTree::field) : parts.end();
      const std::string_view before = in.rest();
      if (part == parts.end() || !encoding::append_json({*part, &here}, in, ignored)) return std::nullopt;
      values[part - parts.begin()] = before.substr(0, before.size() - in.rest().size());
    }
    ValueWriter out;
    out.list(values.size());
    for (const std::string_view value : values) out.encoded(value);
    return out.take();
  }

  bool add_cell(const TypePlace& place, const Scalar& scalar, ValueReader& in, std::string& text) {
    if (scalar.is_optional() && in.nothing()) return text += how_.null, true;
    if (std::string_view bytes; scalar.kind() == Kind::text)
      return in.text(bytes) && (add_text(bytes, scalar.is_optional(), text), true);
    is_blank_ = false;
    if (scalar.kind() != Kind::none) {
      const std::size_t begin = text.size();
      if (!scalar.write(in, text, is_plain_ ? Scalar::Form::clock : Scalar::Form::usual)) return false;
      if (std::string_view(text).substr(begin) == how_.null) text.insert(begin, 1, '"') += '"';
      return true;
    }
    json_.clear();
    return encoding::append_json(place, in, json_) && (append_cell(json_, text), true);
  }

  /// Texts always get quotes, because a spreadsheet may split at semicolons, and a formula may follow one.
  void add_text(std::string_view bytes, bool is_optional, std::string& text) {
    if (!is_plain_text(bytes) || (is_optional && bytes.empty() && !is_plain_)) {
      if (is_plain_ && !std::exchange(has_met_bytes_, true))
        how_.remark(
            R"(Some strings are no plain text, and are written as {"base64":"..."}. Other programs take that literally.)");
      is_blank_ = false;
      return append_base64(bytes, text);
    }
    is_blank_ = is_blank_ && (trimmed(bytes).empty() || bytes == "\x1a");
    if (is_plain_ || !bytes.empty()) append_quoted(bytes, text, how_.format == Format::csv && needs_apostrophe(bytes));
  }

  Writing how_;
  bool is_plain_;
  std::vector<Column> columns_;
  std::vector<Scalar> scalars_;
  std::size_t key_columns_;
  Bytes tag_;
  std::string json_;
  bool is_blank_ = false;
  bool has_met_bytes_ = false;
};

}  // namespace

Writer begin_writing(const Writing& how, std::string& text) {
  if (how.format != Format::json_lines) {
    CsvWriter writer(how, exported_columns(how.recorded ? &*how.recorded : nullptr));
    writer.write_header(text);
    return writer;
  }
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

ResultWriter begin_writing_results(const Writing& how, const std::vector<std::string>& columns, std::string& text) {
  static const TypeTree bytes{.kind = "bytes"};
  std::vector<Column> own;
  for (std::string name : columns) {
    if (how.format == Format::csv && needs_apostrophe(name)) name.insert(0, 1, '\'');
    while (how.format == Format::json_lines && std::ranges::count(own, name, &Column::name) > 0) name += '_';
    own.push_back({std::move(name), &bytes, false, true});
  }
  if (how.format != Format::json_lines) {
    CsvWriter writer(how, std::move(own));
    writer.write_header(text);
    return writer;
  }
  for (Column& column : own) column.name = encoding::json_text(column.name);
  return [own](std::span<const ResultCell> cells, std::string& out) {
    using enum ResultCell::Kind;
    for (std::size_t at = 0; at < cells.size(); ++at) {
      const ResultCell& cell = cells[at];
      out.append(at == 0 ? "{" : ",").append(own[at].name) += ':';
      out += cell.kind == null                          ? "null"
             : cell.kind == number || cell.kind == json ? cell.text
                                                        : encoding::json(cell.text);
    }
    out += "}\n";
  };
}

}  // namespace flotilla::detail::rows
