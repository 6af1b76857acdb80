// Reads JSON objects, one after the other or in an array. An object may have any number of lines.
#include <algorithm>

#include "encoding/typed_value.hpp"
#include "flotilla/value_text.hpp"
#include "rows/columns.hpp"
#include "rows/text_input.hpp"

namespace flotilla::detail::rows {
namespace {

/// The texts of one field. A plain table stores them as they are, because a parser would round long numbers.
struct RawField {
  std::string_view name;
  std::string_view value;
};

/// Returns the position of the closing quote, or of the end of the line if there is none.
std::size_t end_of_string(std::string_view text, std::size_t at) {
  for (++at; at < text.size() && text[at] != '"' && text[at] != '\n'; ++at) at += text[at] == '\\' ? 1 : 0;
  return std::min(at, text.size());
}

/// Returns the size of the object with which the text begins, or of a part that the parser will refuse; npos if more must follow.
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
      if (fields.size() == fields_max) throw Misfit("this row has more than {} fields, which is the limit", fields_max);
      fields.push_back({trimmed(text.substr(begin, colon - begin)), trimmed(text.substr(colon + 1, at - colon - 1))});
      begin = at + 1;
    }
    if (letter == '{' || letter == '[') ++depth;
    if ((letter == '}' || letter == ']') && --depth == 0) return at + 1;
    if (letter > ' ') before = letter;
  }
  return std::string_view::npos;
}

/// Whether this is a string whose bytes stand for themselves.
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
    return encoding::decode_bytes(value) ? value.get<Bytes>() : throw Misfit("{} is no valid base64", shown(raw));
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
      : in_(in), how_(how), cells_(how, true), table_(find_recorded(how, how.table)) {}

  void read(const Take& take) {
    for (std::size_t size = 0; find_object(); in_.consume(size)) {
      size = object_size();
      in_.check_text(size);
      or_stop(take(row_of(in_.rest().substr(0, size))));
    }
    if (is_in_array_) throw Misfit("the file ends within its array, so it may be cut off");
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
        throw Misfit("a row must be a JSON object, not {}",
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
    return !how_.key_columns.empty() || !how_.value_column.empty() || !how_.ignored_columns.empty();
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
    encoding::Document document =
        or_stop(encoding::Document::from_json(text, encoding::arguments_depth_max, in_.line()));
    if (document.repeats_field()) throw Misfit("an object has the same field twice");
    Json& object = document.root();
    const bool is_pair =
        !chooses_columns() && object.contains("key") && object.contains("value") &&
        object.size() == 2 + object.count("table") + object.count("duplicates") + object.count("typed");
    if (row.table.empty() && !(is_pair && object.contains("table")))
      throw Misfit("this row does not name its table. Write: import TABLE FILE");
    is_pair ? read_pair(object, row) : read_record(object, row);
    return row;
  }

  std::string_view raw_field(std::string_view name) const {
    return std::ranges::find(fields_, name, [](const RawField& field) { return bytes_of(field.name); })->value;
  }

  static void fill_plain(std::string_view key, std::string_view value, Row& row) {
    if (key == "null") throw Misfit("the key is null");
    row.key = bytes_of(key);
    row.value = bytes_of(value);
  }

  void read_pair(Json& object, Row& row) {
    if (object.contains("table")) row.table = bytes_of(raw_field("table"));
    if (!how_.table.empty() && row.table != how_.table)
      throw Misfit("this row belongs to the table {}. To import all tables, write: import FILE", shown(row.table));
    row.has_duplicates = object.contains("duplicates") && object["duplicates"] == true;
    const model::RecordedTable* const table = find_recorded(how_, row.table);
    if (table != nullptr) return encode_pair(*table, object["key"], object["value"], cells_, row);
    if (object.contains("typed"))
      throw Misfit(
          "this row comes from a declared table, but {} has no stored schema here. Run `flotilla migrate` first",
          shown(row.table));
    fill_plain(raw_field("key"), raw_field("value"), row);
  }

  void read_record(Json& object, Row& row) {
    std::vector<std::string> names;
    for (const RawField& field : fields_) names.push_back(bytes_of(field.name));
    if (!binding_ || binding_->names() != names) {
      binding_ = std::make_unique<Binding>(how_, table_, names);
      binding_->check(false);
    }
    if (table_ != nullptr) {
      std::vector<Json> values;
      for (const std::string& name : names) values.push_back(std::move(object[name]));
      return binding_->encode(values, false, cells_, row);
    }
    const auto position = binding_->value_position();
    std::string record;
    for (std::size_t at = 0; !position && at < fields_.size(); ++at) {
      if (!binding_->is_ignored(at))
        record.append(record.empty() ? "{" : ",").append(fields_[at].name).append(":").append(fields_[at].value);
    }
    fill_plain(fields_[binding_->key_position()].value, position ? fields_[*position].value : record += '}', row);
  }

  TextInput& in_;
  const Reading& how_;
  CellReader cells_;
  const model::RecordedTable* const table_;
  bool is_in_array_ = false;
  std::vector<RawField> fields_;
  std::unique_ptr<Binding> binding_;  ///< of the last record
};

}  // namespace

void read_json_lines(TextInput& in, const Reading& how, const Take& take) {
  JsonReader(in, how).read(take);
}

}  // namespace flotilla::detail::rows
