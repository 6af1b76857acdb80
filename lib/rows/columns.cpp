#include "rows/columns.hpp"

#include <algorithm>
#include <set>

#include "flotilla/detail/value_text.hpp"

namespace flotilla::detail::rows {
namespace {

bool has_named_fields(const TypeTree& type) {
  return (type.kind == "struct" || type.kind == "named") && !type.parts.empty();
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

}  // namespace

std::vector<Column> columns_of(const model::RecordedTable* table, const std::vector<std::string>& key_names) {
  static const TypeTree bytes{.kind = "bytes"};
  std::vector<Column> columns;
  for (const bool is_key : {true, false}) {
    const TypeTree& type = table == nullptr ? bytes : is_key ? table->key_type() : table->row_type();
    if (is_key && key_names.size() > 1 && (table == nullptr || (type.kind == "tuple" && !type.parts.empty()))) {
      for (std::size_t at = 0; at < (table == nullptr ? key_names.size() : type.parts.size()); ++at)
        columns.push_back({fmt::format("key {}", at + 1), table == nullptr ? &bytes : &type.parts[at], true, true});
      continue;
    }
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

std::vector<Column> exported_columns(const model::RecordedTable* table) {
  std::vector<Column> columns = columns_of(table);
  std::erase_if(columns, std::mem_fn(&Column::is_empty));
  return columns;
}

const model::RecordedTable* find_recorded(const Reading& how, std::string_view table) {
  const auto found = std::ranges::find(how.recorded, table, &model::RecordedTable::name);
  return found == how.recorded.end() ? nullptr : &*found;
}

ColumnMapping::ColumnMapping(const Reading& how, const model::RecordedTable* table, std::vector<std::string> names)
    : how_(how),
      table_(table),
      names_(std::move(names)),
      columns_(columns_of(table, how.key_columns)),
      is_ignored_(names_.size()),
      key_parts_(std::ranges::count(columns_, true, &Column::is_of_key)) {
  for (const std::string& name : names_) normalized_names_.push_back(normalized_name(name));
  for (const std::string& name : how.ignored_columns) {
    const std::size_t position = find(name) != absent ? find(name) : read_count(name).value_or(0) - 1;
    if (position < names_.size()) is_ignored_[position] = true;
  }
  for (const Column& column : columns_) {
    const bool is_named = !column.is_field && !how.value_column.empty();
    positions_.push_back(column.is_of_key ? find_key(positions_.size())
                                          : find(is_named ? how.value_column : column.name));
  }
  // If the file has further columns, one that is called "value" is only a part of the record, and the whole record
  // becomes the value.
  for (std::size_t at = 0; table == nullptr && how.value_column.empty() && at < names_.size(); ++at) {
    if (!is_ignored(at) && !names_[at].empty() && std::ranges::count(positions_, at) == 0) positions_.back() = absent;
  }
  if (table == nullptr && how.has_whole_rows) positions_.back() = absent;
}

std::size_t ColumnMapping::find(std::string_view name) const {
  for (const bool is_exact : {true, false}) {
    const std::string wanted = is_exact ? std::string(name) : normalized_name(name);
    for (std::size_t at = 0; at < names_.size(); ++at) {
      if (!is_ignored_[at] && (is_exact ? names_ : normalized_names_)[at] == wanted) return at;
    }
  }
  return absent;
}

std::size_t ColumnMapping::find_key(std::size_t part) const {
  if (how_.first_number) return absent;
  if (part < how_.key_columns.size()) return find(how_.key_columns[part]);
  const Column& column = columns_[part];
  std::size_t position = find(column.name);
  if (position == absent) position = find(column.is_field ? column.type->field : "key");
  return position == absent && !column.is_field ? find("id") : position;
}

std::size_t ColumnMapping::matches() const {
  if (table_ == nullptr) return positions_[0] == absent ? 0 : 1;
  return positions_.size() - static_cast<std::size_t>(std::ranges::count(positions_, absent));
}

bool ColumnMapping::is_ignored(std::size_t position) const {
  return position < names_.size() && is_ignored_[position];
}

std::optional<std::size_t> ColumnMapping::value_position() const {
  return positions_.back() == absent ? std::nullopt : std::optional(positions_.back());
}

bool ColumnMapping::has_column(std::string_view name_or_number) const {
  return std::ranges::count(normalized_names_, normalized_name(name_or_number)) > 0 ||
         read_count(name_or_number).value_or(0) - 1 < names_.size();
}

void ColumnMapping::check_options() const {
  const Scalar::Kind key = Scalar(*columns_[0].type).kind();
  if (how_.first_number && (columns_[0].is_field || (key != Scalar::Kind::integer && key != Scalar::Kind::text)))
    throw InputError("--number-from needs a table whose keys are integers or texts");
  if (how_.has_whole_rows && table_ != nullptr) throw InputError("--whole-rows is only for a table without a schema");
  if (!how_.key_columns.empty() && how_.key_columns.size() != key_parts_)
    throw InputError("--key-column must name {} for this table, not {}", key_parts_, how_.key_columns.size());
  if (!how_.value_column.empty() && columns_.back().is_field)
    throw InputError("each field of this table has a column, so leave out --value-column");
}

void ColumnMapping::check(bool is_header) const {
  check_options();
  const std::size_t numbered = how_.first_number ? 1 : 0;
  for (std::size_t at = numbered; at < columns_.size(); ++at) {
    const Column& column = columns_[at];
    const bool may_lack = table_ == nullptr ? how_.value_column.empty()
                                            : column.is_empty() || (column.is_field && column.type->kind == "optional");
    if (positions_[at] != absent || (may_lack && !column.is_of_key)) continue;
    const std::string& name = at < how_.key_columns.size()                    ? how_.key_columns[at]
                              : column.is_of_key || how_.value_column.empty() ? column.name
                                                                              : how_.value_column;
    throw InputError("the column {} is not among {}{}{}", shown(name), listed(names_, std::identity()),
                     column.is_of_key  ? ". --key-column chooses the key, and --number-from 1 numbers the rows"
                     : column.is_field ? ""
                                       : ". --value-column chooses the value",
                     is_header ? ". --columns names those of a CSV without a header"
                               : ". If the rows lie within a field, select it first, as with `jq .FIELD`");
  }
  std::set<std::string_view> seen;
  for (std::size_t at = 0; at < names_.size(); ++at) {
    if (is_ignored(at) || names_[at].empty()) continue;
    if (!seen.insert(names_[at]).second)
      throw InputError("two columns are called {}. Add --ignore-column {}, or rename one", shown(names_[at]), at + 1);
    if (table_ == nullptr || !how_.value_column.empty() || std::ranges::count(positions_, at) > 0) continue;
    // An extra column is skipped only if no column is missing. Otherwise it may be the missing one, misspelled.
    if (is_header &&
        matches() + numbered + (columns_.back().is_empty() && positions_.back() == absent ? 1 : 0) == columns_.size()) {
      how_.remark(fmt::format("The column {} is left out, because the table has no such field.", shown(names_[at])));
      continue;
    }
    throw InputError("the table has no column {0}, only {1}. To leave it out, add --ignore-column {0}",
                     shown(names_[at]), listed(columns_, &Column::name));
  }
}

Bytes ColumnMapping::plain_key(std::uint64_t count, const std::function<Bytes(std::size_t)>& part_at) const {
  if (how_.first_number) return std::to_string(*how_.first_number + count);
  if (key_parts_ == 1) return part_at(positions_[0]);
  Bytes key;
  for (std::size_t at = 0; at + 1 < key_parts_; ++at) {
    const Bytes part = part_at(positions_[at]);
    if ((part + how_.key_separator).find(how_.key_separator) < part.size())
      throw InputError("{} is a part of the key, and contains its separator. Choose another with --key-separator",
                       shown(part));
    key.append(part).append(how_.key_separator);
  }
  return key + part_at(positions_[key_parts_ - 1]);
}

void ColumnMapping::encode(std::uint64_t count, std::span<const Cell> cells, CellReader& reader, Row& row) {
  for (std::size_t at = fields_.size(); at < columns_.size(); ++at)
    fields_.push_back(
        &reader.field_of(*columns_[at].type, positions_[at] == absent ? columns_[at].name : names_[positions_[at]]));
  if (how_.first_number) {
    ValueWriter out;
    reader.read({table_->key_type()}, *fields_[0], {std::to_string(*how_.first_number + count)}, out);
    row.key = out.take();
  } else {
    row.key = encode_whole(table_->key_type(), 0, cells, reader);
  }
  row.value = stored_row(*table_, encode_whole(table_->row_type(), key_parts_, cells, reader));
}

Bytes ColumnMapping::encode_whole(const TypeTree& type, std::size_t first, std::span<const Cell> cells,
                                  CellReader& reader) const {
  const auto is_nothing = [&](std::size_t at) {
    return positions_[at] == absent || reader.is_nothing(*fields_[at], cells[positions_[at]]);
  };
  ValueWriter out;
  const auto add = [&](const TypePlace& place, std::size_t at) {
    is_nothing(at) ? out.nothing() : reader.read(place, *fields_[at], cells[positions_[at]], out);
  };
  if (columns_[first].is_empty() && positions_[first] == absent)
    return type.kind == "named" ? out.map(0) : out.list(0), out.take();
  if (!columns_[first].is_field) return add({type}, first), out.take();
  const std::string_view kind = type.kind;
  const bool is_named = kind == "named";
  std::size_t size = type.parts.size();
  while (kind == "struct" && size > 0 && is_nothing(first + size - 1)) --size;
  is_named ? out.map(size) : out.list(size);
  const TypesAround here{type, nullptr};
  for (std::size_t at = 0; at < size; ++at) {
    if (is_named) out.text(type.parts[at].field);
    add({type.parts[at], &here, 1}, first + at);
  }
  return out.take();
}

Bytes stored_row(const model::RecordedTable& table, Bytes value) {
  if (Bytes text; table.has_text_rows() && decode_value(value, text)) return text;
  return table.tagged(std::move(value));
}

void check_column_options(const Reading& how, const std::vector<std::string>& names) {
  const auto check = [&](std::string_view option, const std::vector<std::string>& items, bool have_values) {
    for (const std::string& item : items) {
      const std::string name = have_values ? item.substr(0, item.rfind('=')) : item;
      if ((!have_values || name != item) && std::ranges::count(names, normalized_name(name), normalized_name) == 0)
        throw InputError("{} names {}, but there is no such column", option, shown(name));
    }
  };
  check("--decimal", how.decimals, true);
  check("--time-unit", how.time_units, true);
  check("--hex", how.hex_columns, false);
  check("--literal", how.literal_columns, false);
  check("--minor-units", how.minor_unit_columns, false);
}

}  // namespace flotilla::detail::rows
