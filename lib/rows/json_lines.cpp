// Reads JSON objects, one after the other or in an array. An object may have any number of lines.
#include <algorithm>

#include "encoding/typed_value.hpp"
#include "flotilla/detail/value_text.hpp"
#include "rows/columns.hpp"
#include "rows/text_input.hpp"

namespace flotilla::detail::rows {
namespace {

/// The unparsed name and value of one field. A plain table stores that text, because a parser would round long numbers.
struct RawField {
  std::string_view name;
  std::string_view value;
};

/// Returns the position of the closing quote, or of the end of the line if there is none.
std::size_t end_of_string(std::string_view text, std::size_t at) {
  for (++at; at < text.size() && text[at] != '"' && text[at] != '\n'; ++at) at += text[at] == '\\' ? 1 : 0;
  return std::min(at, text.size());
}

/// Splits the object with which the text begins into its fields, and returns its size. For a malformed object, it
/// returns the size of a prefix that the parser will refuse. It returns npos if more input is needed.
std::size_t split_object(std::string_view text, std::vector<RawField>& fields) {
  constexpr std::size_t fields_max = 16'384;
  fields.clear();
  std::size_t depth = 0;
  char before = '[';
  for (std::size_t at = 0, begin = 1, colon = 0; at < text.size(); ++at) {
    const char letter = text[at];
    if (letter == '"' && (at = end_of_string(text, at)) < text.size() && text[at] == '\n') return at + 1;
    if (letter == '{' && before != ':' && before != '[' && (before != ',' || depth == 1)) return at + 1;
    if (depth == 1 && letter == ':') colon = at;
    if (depth == 1 && (letter == ',' || letter == '}') && colon > begin) {
      if (fields.size() == fields_max)
        throw InputError("this row has more than {} fields, which is the limit", fields_max);
      fields.push_back({trimmed(text.substr(begin, colon - begin)), trimmed(text.substr(colon + 1, at - colon - 1))});
      begin = at + 1;
    }
    if (letter == '{' || letter == '[') ++depth;
    if ((letter == '}' || letter == ']') && --depth == 0) return at + 1;
    if (letter > ' ') before = letter;
  }
  return std::string_view::npos;
}

/// Whether this is a JSON string without escapes, whose bytes can be copied as they are.
bool is_literal(std::string_view raw) {
  const auto is_special = [](unsigned char byte) { return byte < ' ' || byte == '"' || byte == '\\'; };
  return raw.size() >= 2 && raw.front() == '"' && raw.back() == '"' &&
         std::ranges::none_of(raw.substr(1, raw.size() - 2), is_special);
}

/// Requires: the text is valid JSON.
Bytes bytes_of(std::string_view raw) {
  if (is_literal(raw)) return Bytes(raw.substr(1, raw.size() - 2));
  if (raw.starts_with('"')) return Json::parse(raw).get<Bytes>();
  const bool may_be_bytes = raw.starts_with('{') && trimmed(raw.substr(1)).starts_with(R"("base64")");
  if (Json value = may_be_bytes ? Json::parse(raw) : Json(); value.size() == 1 && value.front().is_string())
    return encoding::decode_bytes(value) ? value.get<Bytes>() : throw InputError("{} is no valid base64", shown(raw));
  Bytes compact;
  for (std::size_t at = 0; at < raw.size(); ++at) {
    const std::size_t begin = std::exchange(at, raw[at] == '"' ? end_of_string(raw, at) : at);
    if (raw[begin] > ' ') compact += raw.substr(begin, at + 1 - begin);
  }
  return compact;
}

class JsonReader {
 public:
  JsonReader(TextInput& in, const Reading& how)
      : in_(in), how_(how), cells_(how, true), table_(find_recorded(how, how.table)), unseen_(how.ignored_columns) {}

  void read(const Take& take) {
    for (std::size_t size = 0; find_object(); in_.consume(size), ++count_) {
      size = object_size();
      in_.check_text(size);
      Row row = row_of(in_.rest().substr(0, size));
      if (std::ranges::count(how_.skipped_tables, row.table) == 0) value_or_throw(take(std::move(row)));
    }
    if (is_in_array_) throw InputError("the file ends within its array, so it may be cut off");
    for (const std::string& name : unseen_)
      how_.remark(fmt::format(
          "Warning: --ignore-column names {}, but no row has it. If it is misspelled, that column was not left out.",
          shown(name)));
  }

 private:
  bool find_object() {
    while (in_.rest().size() >= byte_order_mark.size() || in_.more() || !in_.rest().empty()) {
      const char letter = in_.rest()[0];
      if (letter == '{') return true;
      if (letter == (is_in_array_ ? ']' : '[')) {
        is_in_array_ = !is_in_array_;
      } else if (std::string_view(" \t\r\n,\x1a\x1e").find(letter) == std::string_view::npos &&
                 !in_.rest().starts_with(byte_order_mark)) {
        throw InputError("a row must be a JSON object, not {}",
                         shown(in_.rest().substr(0, in_.rest().find_first_of("\r\n"))));
      }
      in_.consume(character_bytes(in_.rest()));
    }
    return false;
  }

  std::size_t object_size() {
    for (bool may_go_on = true;; may_go_on = in_.more()) {
      const std::size_t size = split_object(in_.rest(), fields_);
      if (size != std::string_view::npos || !may_go_on) return std::min(size, in_.rest().size());
    }
  }

  bool chooses_columns() const {
    return !how_.key_columns.empty() || !how_.value_column.empty() || !how_.ignored_columns.empty() ||
           how_.first_number || how_.has_whole_rows || has_whole_rows_ == true;
  }

  /// Most lines of a plain table's export need no parser.
  bool is_literal_pair(std::string_view text) const {
    return table_ == nullptr && !how_.table.empty() && !chooses_columns() && fields_.size() == 2 &&
           fields_[0].name == R"("key")" && fields_[1].name == R"("value")" && is_literal(fields_[0].value) &&
           is_literal(fields_[1].value) && text.ends_with('}') && fields_[1].value.end() + 1 == text.end();
  }

  Row row_of(std::string_view text) {
    Row row{.line = in_.line(), .table = how_.table};
    if (is_literal_pair(text)) return fill_plain(fields_[0].value, fields_[1].value, row), row;
    value_or_throw(JsonView::parse(text, in_.line()));
    names_.clear();
    for (const RawField& field : fields_) names_.push_back(bytes_of(field.name));
    if (count_ == 0) check_first();
    const auto has = [this](std::string_view name) { return raw_field(name).empty() ? 0U : 1U; };
    const bool is_pair = !chooses_columns() && has("key") + has("value") == 2 &&
                         names_.size() == 2 + has("table") + has("duplicates") + has("typed") + has(condition_field);
    if (row.table.empty() && !(is_pair && has("table") == 1))
      throw InputError("this row does not name its table. Write: import TABLE FILE");
    if (is_pair && has("table") == 1) row.table = bytes_of(raw_field("table"));
    const model::RecordedTable* const table = find_recorded(how_, row.table);
    if (table == nullptr &&
        value_or_throw(encoding::Document::from_json(text, encoding::arguments_depth_max, in_.line())).repeats_field())
      throw InputError("an object has the same field twice");
    is_pair ? read_pair(table, row) : read_record(row);
    return row;
  }

  void check_first() const {
    std::vector<std::string> columns = names_;
    for (const model::RecordedTable& table : how_.recorded) {
      if (!how_.table.empty() && &table != table_) continue;
      for (const Column& column : columns_of(&table)) columns.push_back(column.name);
    }
    check_column_options(how_, columns);
    // By default, pandas writes an object for each column, whose names are the labels of the rows.
    const auto label_of = [](const RawField& field) {
      return field.value.starts_with('{') ? JsonView(field.value)[0].raw() : "null";
    };
    const std::string_view label = fields_.size() < 2 ? "null" : label_of(fields_[0]);
    const bool is_label = label.find_first_of("-0123456789") == 1 ||
                          (table_ == nullptr && raw_field("key").empty() && label != "null" && label != R"("base64")");
    if (is_label && !is_in_array_ && std::ranges::count(fields_, label, label_of) == std::ssize(fields_))
      throw InputError(
          R"(this object holds columns, not a row. In pandas, use to_json(orient="records"). If it is a row, put it into an array)");
  }

  /// Returns the unparsed value of a field, or an empty text if the row has no such field.
  std::string_view raw_field(std::string_view name) const {
    const auto found = std::ranges::find(names_, name);
    return found == names_.end() ? std::string_view() : fields_[found - names_.begin()].value;
  }

  Bytes plain_key(std::string_view raw) {
    if (raw == "null") throw InputError("the key is null");
    if (raw.starts_with('{') && !JsonView(raw).bytes() && how_.key_columns.empty())
      throw InputError(
          "the key {} is an object. Name its column with --key-column to store it as this text, or choose another",
          shown(raw));
    return bytes_of(raw);
  }

  void fill_plain(std::string_view key, std::string_view value, Row& row) {
    has_whole_rows_ = false;
    row.key = plain_key(key);
    row.value = bytes_of(value);
  }

  void read_pair(const model::RecordedTable* table, Row& row) {
    if (!how_.table.empty() && row.table != how_.table)
      throw InputError("this row belongs to the table {}. To import all tables, write: import FILE", shown(row.table));
    row.has_duplicates = raw_field("duplicates") == "true";
    if (const std::string_view raw = raw_field(condition_field); !raw.empty())
      row.expected.emplace(raw == "null" ? std::nullopt : std::optional(bytes_of(raw)));
    if (std::ranges::count(how_.skipped_tables, row.table) > 0) return;
    if (table != nullptr) {
      row.key = cells_.read_whole(table->key_type(), "key", JsonView(raw_field("key")));
      row.value = stored_row(*table, cells_.read_whole(table->row_type(), "value", JsonView(raw_field("value"))));
      return;
    }
    if (!raw_field("typed").empty())
      throw InputError(
          "this row comes from a declared table, but {} has no stored schema here. Run `flotilla migrate` first, or "
          "leave it out with --skip-table",
          shown(row.table));
    fill_plain(raw_field("key"), raw_field("value"), row);
  }

  void read_record(Row& row) {
    if (!mapping_ || mapping_->names() != names_) {
      mapping_ = std::make_unique<ColumnMapping>(how_, table_, names_);
      mapping_->check(false);
      std::erase_if(unseen_, [this](const std::string& name) { return mapping_->has_column(name); });
    }
    if (table_ != nullptr) {
      std::vector<Cell> cells;
      for (const RawField& field : fields_) cells.push_back({field.value, Cell::Form::json});
      return mapping_->encode(count_, cells, cells_, row);
    }
    const auto position = has_whole_rows_ == true ? std::nullopt : mapping_->value_position();
    if (!position && has_whole_rows_ == false) {
      throw InputError(
          "this row has more fields than those before, which were stored as their field `value`. For one "
          "shape, add --whole-rows or --value-column value");
    }
    has_whole_rows_ = !position;
    std::string record = "{";
    for (std::size_t at = 0; !position && at < fields_.size(); ++at) {
      if (!mapping_->is_ignored(at))
        record.append(record.size() == 1 ? "" : ",").append(fields_[at].name).append(":").append(fields_[at].value);
    }
    row.key = mapping_->plain_key(count_, [this](std::size_t at) { return plain_key(fields_[at].value); });
    row.value = bytes_of(position ? fields_[*position].value : record += '}');
  }

  TextInput& in_;
  const Reading& how_;
  CellReader cells_;
  const model::RecordedTable* const table_;
  std::vector<std::string> unseen_;  ///< the ignored columns that no row has had
  /// Whether a plain table's values are whole records. Once true, it stays true.
  std::optional<bool> has_whole_rows_;
  std::uint64_t count_ = 0;
  bool is_in_array_ = false;
  std::vector<std::string> names_;
  std::vector<RawField> fields_;
  std::unique_ptr<ColumnMapping> mapping_;  ///< for the field names of the last record
};

}  // namespace

void read_json_lines(TextInput& in, const Reading& how, const Take& take) {
  JsonReader(in, how).read(take);
}

}  // namespace flotilla::detail::rows
