#include "rows/columns.hpp"

#include <algorithm>
#include <cmath>
#include <set>

#include "encoding/typed_value.hpp"
#include "flotilla/value_text.hpp"

namespace flotilla::detail::rows {
namespace {

bool has_named_fields(const TypeTree& type) {
  return (type.kind == "struct" || type.kind == "named") && !type.parts.empty();
}

/// "First Name", "firstName" and "first_name" are the same. A leading underscore counts, because it marks a column of the key.
std::string simple_name(std::string_view name) {
  std::string simple = in_lowercase(name);
  for (std::size_t at = 0; (at = simple.find("\u00a0", at)) != std::string::npos;) simple.replace(at, 2, "  ");
  std::erase_if(
      simple, [](char letter) { return letter == '_' || letter == '-' || static_cast<unsigned char>(letter) <= ' '; });
  return name.starts_with('_') ? '_' + simple : simple;
}

template <class Items, class Name>
std::string listed(const Items& items, Name name) {
  std::string text;
  for (const auto& item : items) {
    if (text.size() > 500) return text + ", ...";
    text += (text.empty() ? "" : ", ") + shown(std::invoke(name, item));
  }
  return text;
}

void read_text_as(const TypeTree& type, std::string_view name, Json& value, CellReader& cells) {
  // Programs write 5.0 into a column that also has gaps. Beyond this limit, such a number may have been rounded.
  constexpr double exact_max = 0x1p53;
  if (value.is_number_float() && without_optional(type).is_integer()) {
    if (const auto number = value.get<double>(); std::abs(number) < exact_max && std::trunc(number) == number)
      value = static_cast<std::int64_t>(number);
  }
  if (value.is_number_integer() && without_optional(type).kind == "bool") value = value.dump();
  if (!value.is_string() || is_textual(type)) return;
  try {
    value = cells.read(type, value.get_ref<const std::string&>());
  } catch (const Misfit& misfit) {
    throw Misfit("{} in the column {} {}", shown(value.get_ref<const std::string&>()), name, misfit.what());
  }
}

Bytes encoded(const TypeTree& type, std::string_view name, Json& value, CellReader& cells) {
  read_text_as(type, name, value, cells);
  for (const TypeTree& part : type.parts) {
    if (const auto field = has_named_fields(type) ? value.find(part.field) : value.end(); field != value.end())
      read_text_as(part, part.field, *field, cells);
  }
  auto bytes = encoding::encode_argument(type, value, {.subject = name});
  if (!bytes) throw Misfit("{}", bytes.error().message());
  return std::move(*bytes);
}

}  // namespace

std::vector<Column> columns_of(const model::RecordedTable* table) {
  static const TypeTree bytes{.kind = "bytes"};
  std::vector<Column> columns;
  for (const bool is_key : {true, false}) {
    const TypeTree& type = table == nullptr ? bytes : is_key ? table->key_type() : table->row_type();
    if (!has_named_fields(type)) {
      columns.push_back({is_key ? "key" : "value", &type, is_key, false});
      continue;
    }
    for (const TypeTree& part : type.parts) columns.push_back({part.field, &part, is_key, true});
  }
  for (Column& column : columns) {
    while (std::ranges::count(columns, column.name, &Column::name) > 1) column.name.insert(0, 1, '_');
  }
  return columns;
}

const model::RecordedTable* find_recorded(const Reading& how, std::string_view table) {
  const auto found = std::ranges::find(how.recorded, table, &model::RecordedTable::name);
  return found == how.recorded.end() ? nullptr : &*found;
}

Binding::Binding(const Reading& how, const model::RecordedTable* table, std::vector<std::string> names)
    : how_(how), table_(table), names_(std::move(names)), columns_(columns_of(table)), is_ignored_(names_.size()) {
  for (const std::string& name : names_) simple_names_.push_back(simple_name(name));
  for (const std::string& name : how.ignored_columns) {
    const std::size_t position = find(name) != absent ? find(name) : read_count(name).value_or(0) - 1;
    if (position < names_.size()) is_ignored_[position] = true;
  }
  for (const Column& column : columns_) {
    const bool is_named = !column.is_field && !how.value_column.empty();
    positions_.push_back(column.is_of_key ? find_key(positions_.size())
                                          : find(is_named ? how.value_column : column.name));
  }
  // Beside other columns, one that is called "value" is only a part of the record.
  for (std::size_t at = 0; table == nullptr && how.value_column.empty() && at < names_.size(); ++at) {
    if (!is_ignored(at) && !names_[at].empty() && at != positions_[0] && at != positions_[1]) positions_[1] = absent;
  }
}

std::size_t Binding::find(std::string_view name) const {
  for (const bool is_exact : {true, false}) {
    const std::string wanted = is_exact ? std::string(name) : simple_name(name);
    for (std::size_t at = 0; at < names_.size(); ++at) {
      if (!is_ignored_[at] && (is_exact ? names_ : simple_names_)[at] == wanted) return at;
    }
  }
  return absent;
}

std::size_t Binding::find_key(std::size_t part) const {
  if (part < how_.key_columns.size()) return find(how_.key_columns[part]);
  const Column& column = columns_[part];
  std::size_t position = find(column.name);
  if (position == absent) position = find(column.is_field ? column.type->field : "key");
  return position == absent && !column.is_field ? find("id") : position;
}

std::size_t Binding::matches() const {
  if (table_ == nullptr) return positions_[0] == absent ? 0 : 1;
  return positions_.size() - static_cast<std::size_t>(std::ranges::count(positions_, absent));
}

bool Binding::is_ignored(std::size_t position) const {
  return position < names_.size() && is_ignored_[position];
}

std::optional<std::size_t> Binding::value_position() const {
  return positions_[1] == absent ? std::nullopt : std::optional(positions_[1]);
}

void Binding::check(bool is_header) const {
  const auto key_parts = std::ranges::count(columns_, true, &Column::is_of_key);
  if (!how_.key_columns.empty() && std::ssize(how_.key_columns) != key_parts)
    throw Misfit("--key-column must name {} for this table, not {}", key_parts, how_.key_columns.size());
  if (!how_.value_column.empty() && columns_.back().is_field)
    throw Misfit("each field of this table has a column, so leave out --value-column");
  for (std::size_t at = 0; at < columns_.size(); ++at) {
    const Column& column = columns_[at];
    const bool may_lack =
        table_ == nullptr ? how_.value_column.empty() : column.is_field && column.type->kind == "optional";
    if (positions_[at] != absent || (may_lack && !column.is_of_key)) continue;
    const std::string& name = at < how_.key_columns.size()                    ? how_.key_columns[at]
                              : column.is_of_key || how_.value_column.empty() ? column.name
                                                                              : how_.value_column;
    throw Misfit("the column {} is not among {}.{} --columns names those of a CSV without a header", shown(name),
                 listed(names_, std::identity()),
                 column.is_of_key  ? " --key-column chooses the key."
                 : column.is_field ? ""
                                   : " --value-column chooses the value.");
  }
  std::set<std::string_view> seen;
  for (std::size_t at = 0; at < names_.size(); ++at) {
    if (is_ignored(at) || names_[at].empty()) continue;
    if (!seen.insert(names_[at]).second)
      throw Misfit("two columns are called {}. Add --ignore-column {}, or rename one", shown(names_[at]), at + 1);
    if (table_ == nullptr || !how_.value_column.empty() || std::ranges::count(positions_, at) > 0) continue;
    // While a column is missing, this one may be misspelled.
    if (is_header && matches() == columns_.size()) {
      how_.remark(fmt::format("The column {} is left out, because the table has no such field.", shown(names_[at])));
      continue;
    }
    throw Misfit("the table has no column {0}, only {1}. To leave it out, add --ignore-column {0}", shown(names_[at]),
                 listed(columns_, &Column::name));
  }
}

void Binding::encode(const std::vector<Json>& values, bool are_cells, CellReader& cells, Row& row) const {
  Json key;
  Json value;
  for (std::size_t at = 0; at < columns_.size(); ++at) {
    const Column& column = columns_[at];
    Json& whole = column.is_of_key ? key : value;
    Json& part = column.is_field ? whole[column.type->field] : whole;
    if (positions_[at] == absent) continue;
    part = values[positions_[at]];
    if (is_odd_moment(*column.type, part))
      throw Misfit("{} in the column {} is no date or time in the unit of its type. Write a text of ISO 8601",
                   part.dump(), column.name);
    if (!are_cells || !is_textual(*column.type)) {
      read_text_as(*column.type, names_[positions_[at]], part, cells);
    } else if (auto bytes = bytes_in_cell(part.get_ref<const std::string&>())) {
      part = std::move(*bytes);
    } else if (column.type->kind == "optional" && part.get_ref<const std::string&>().empty()) {
      part = nullptr;
    }
  }
  encode_pair(*table_, key, value, cells, row);
}

void encode_pair(const model::RecordedTable& table, Json& key, Json& value, CellReader& cells, Row& row) {
  row.key = encoded(table.key_type(), "key", key, cells);
  row.value = table.tagged(encoded(table.row_type(), "value", value, cells));
  if (Bytes text; table.has_text_rows() && decode_value(row.value, text)) row.value = std::move(text);
}

}  // namespace flotilla::detail::rows
