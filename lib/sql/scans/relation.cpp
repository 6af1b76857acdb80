#include "sql/scans/relation.hpp"

#include <algorithm>
#include <set>
#include <stdexcept>

#include "flotilla/detail/catalog_view.hpp"
#include "flotilla/detail/running_query.hpp"
#include "flotilla/detail/value_text.hpp"

namespace flotilla::sql {
namespace {

TypeTree parsed(std::string_view meaning) {
  return TypeTree::parse(meaning).value();
}

/// Returns the columns as the parts of a key, in consecutive cells.
std::vector<KeyPart> parts_from(std::span<const Column> columns, std::size_t cell) {
  std::vector<KeyPart> parts;
  for (const Column& column : columns) parts.emplace_back(KeyPart{column}).column.cell = cell++;
  return parts;
}

std::vector<KeyPart> add_cells(Relation& relation, std::span<const Column> columns) {
  std::vector<KeyPart> parts = parts_from(columns, relation.cells);
  for (const KeyPart& part : parts) relation.columns.push_back(part.column);
  relation.cells = relation.columns.size();
  return parts;
}

void extend(AccessPath& path, const std::vector<KeyPart>& parts) {
  for (const KeyPart& part : parts) {
    path.is_complete = path.is_complete && part.column.kind != Column::Kind::json;
    if (path.is_complete) path.parts.push_back(part);
  }
}

void extend_by_key(AccessPath& path, const Relation& relation) {
  if (path.index != nullptr && path.index->is_unique) return;
  path.is_complete = path.is_complete && !relation.has_old_keys;
  extend(path, relation.key);
  path.is_complete = path.is_complete && !relation.has_duplicates && !path.parts.empty();
}

/// Adds the hidden columns, and makes all names differ.
Relation finished(Relation relation) {
  for (std::size_t at = 0; at < relation.cells; ++at) {
    if (auto number = relation.columns[at].stored_number()) relation.columns.push_back(std::move(*number));
  }
  std::set<std::string> taken;
  for (Column& column : relation.columns) {
    if (column.is_hidden) column.name = relation.columns[column.cell].stored_number()->name;
    while (!taken.insert(detail::in_lowercase(column.name)).second) column.name += '_';
  }
  if (relation.kind != Relation::Kind::index) extend_by_key(*relation.paths.emplace(relation.paths.begin()), relation);
  for (std::size_t cell = 0; cell < relation.cells; ++cell) {
    if (relation.columns[cell].may_be_null() && relation.is_in_path(cell)) relation.null_markers.push_back(cell);
  }
  return relation;
}

void add_key_and_row(Relation& relation, const TypeTree& key, const TypeTree& row, bool is_recorded) {
  relation.key = add_cells(relation, Record(key, "key").columns());
  relation.key.back().is_last = true;
  relation.key.back().maps_empty = is_recorded && key.is_one_text();
  add_cells(relation, relation.row.emplace(row, "value").columns());
}

Relation rows_of(const ReadTxn& txn, const detail::TableDeclaration& table) {
  Relation relation{.kind = Relation::Kind::table, .declared = &table};
  const detail::OpenTable open = relation.open(txn);
  relation.pairs = relation.table = open.name();
  relation.has_old_keys = open.is_origin() && table.was->new_key;
  const TypeTree row = parsed(table.formats.back().row_meaning);
  add_key_and_row(relation, parsed(table.key_meaning), row, open.is_recorded() || relation.has_old_keys);
  for (const detail::FormatDeclaration& format : table.formats) {
    if (row.kind != "bytes") relation.tags.push_back(detail::tag_of_layout(format.layout));
  }
  return relation;
}

/// Returns no columns for a computed part.
std::span<const Column> columns_at(const Relation& rows, const detail::FieldAt& field) {
  if (field.position < 0) return {};
  const Record key(parsed(rows.declared->key_meaning), "key");
  const std::span<const Column> own = (field.is_of_key ? key : *rows.row).columns_of(field.position);
  return std::span(rows.columns).subspan(own.front().cell + (field.is_of_key ? 0 : rows.key.size()), own.size());
}

bool is_json(std::span<const Column> columns) {
  return columns.size() == 1 && columns[0].kind == Column::Kind::json;
}

/// Returns the access path through an index. It returns nullopt if the index cannot be searched by columns, or if
/// conditions on the columns cannot show that the index has each matching row exactly once.
std::optional<AccessPath> path_of(const Relation& rows, const detail::IndexDeclaration& index) {
  AccessPath path{&index};
  const TypeTree type = parsed(index.key_meaning);
  const bool is_single = index.fields.size() == 1;
  for (std::size_t at = 0; at < index.fields.size(); ++at) {
    const TypeTree& part = is_single ? type : type.parts[at];
    const std::span<const Column> columns = columns_at(rows, index.fields[at]);
    const bool is_known = !columns.empty() && !is_json(columns);
    if (!index.has_one_per_row && (is_single || part.kind == "optional")) {
      if (!is_known) return std::nullopt;
      path.required.push_back(columns[0].cell);
    }
    path.is_complete = path.is_complete && is_known;
    if (is_known) extend(path, parts_from(Record(part, {}).columns(), columns[0].cell));
  }
  if (path.parts.empty()) return std::nullopt;
  path.entry = path.parts;
  extend_by_key(path, rows);
  return path;
}

/// Returns the columns that identify a group of a total. They are named after their fields, or else after the total.
std::vector<Column> group_columns(const Relation& rows, const detail::RuleDeclaration& total) {
  std::vector<Column> all;
  const bool is_single = total.fields.size() == 1;
  for (std::size_t at = 0; at < total.fields.size(); ++at) {
    const TypeTree type = parsed(total.key_meaning);
    const Record part(is_single ? type : type.parts[at],
                      is_single ? total.name : total.name + "_" + std::to_string(at + 1));
    const std::span<const Column> field = columns_at(rows, total.fields[at]);
    for (const Column& column : part.columns())
      all.emplace_back(column).name = field.size() == part.columns().size() ? field[column.cell].name : column.name;
  }
  return all;
}

}  // namespace

Relation Relation::of_table(const ReadTxn& txn, const detail::TableDeclaration& table) {
  Relation relation = rows_of(txn, table);
  const detail::OpenTable open = relation.open(txn);
  for (const detail::IndexDeclaration& index : table.indexes) {
    if (index.is_dropped || !open.is_ready(index.name)) continue;
    if (auto path = path_of(relation, index)) relation.paths.push_back(std::move(*path));
  }
  return finished(std::move(relation));
}

Relation Relation::of_index(const ReadTxn& txn, const detail::TableDeclaration& table,
                            const detail::IndexDeclaration& index) {
  Relation relation = rows_of(txn, table);
  relation.open(txn).index(index.name);
  relation.kind = Kind::index;
  relation.pairs += "." + index.name;
  AccessPath& path = relation.paths.emplace_back(AccessPath{&index});
  path.entry = add_cells(relation, Record(parsed(index.key_meaning), index.name).columns());
  extend(path, path.entry);
  extend_by_key(path, relation);
  return finished(std::move(relation));
}

Relation Relation::of_total(const ReadTxn& txn, const detail::TableDeclaration& table,
                            const detail::RuleDeclaration& total) {
  const Relation rows = rows_of(txn, table);
  rows.open(txn).groups(total.name);
  Relation relation{Kind::total, rows.table, rows.table + "." + total.name, &table, total.name};
  relation.key = add_cells(relation, group_columns(rows, total));
  std::vector<Column> numbers{Column("count", parsed("i64"))};
  for (std::size_t at = 0; at < total.sums.size(); ++at) {
    const std::span<const Column> field = columns_at(rows, total.sums[at]);
    const Column amount("sum_" + (field.empty() ? std::to_string(at + 1) : field[0].name),
                        parsed(total.sum_meanings[at]));
    numbers.emplace_back(amount.name, amount.kind == Column::Kind::decimal ? amount.type : parsed("i64"));
  }
  add_cells(relation, numbers);
  return finished(std::move(relation));
}

Relation Relation::of_plain(const ReadTxn& txn, const std::string& table) {
  Relation relation{Kind::plain, table, table};
  relation.has_duplicates = txn.table(table).kind() == TableKind::sorted_duplicates;
  relation.may_be_dropped = detail::CatalogView(txn).may_be_dropped(table);
  add_key_and_row(relation, parsed("text"), parsed("bytes"), false);
  return finished(std::move(relation));
}

Relation Relation::of_types(const TypeTree& key, const TypeTree& row) {
  Relation relation{.kind = Kind::table};
  add_key_and_row(relation, key, row, true);
  return finished(std::move(relation));
}

bool Relation::is_in_path(std::size_t cell) const {
  const auto is_it = [cell](const KeyPart& part) { return part.column.cell == cell; };
  return std::ranges::any_of(paths, [&](const AccessPath& path) { return std::ranges::any_of(path.parts, is_it); });
}

Relation Relation::of_listing(std::string_view row_type, Lister list) {
  Relation relation{.kind = Kind::listing, .list = std::move(list)};
  add_cells(relation, relation.row.emplace(parsed(row_type), "value").columns());
  return finished(std::move(relation));
}

std::uint64_t Relation::size(const ReadTxn& txn) const {
  const detail::UnnoticedReads unnoticed(txn);
  return txn.table(pairs).size();
}

detail::OpenTable Relation::open(const ReadTxn& txn) const {
  const std::string_view was = declared->was ? std::string_view(declared->was->name) : std::string_view();
  return {txn.table(declared->name), {declared->name, 0, nullptr, nullptr, was}};
}

std::string_view Relation::converted(std::uint32_t tag, std::string_view stored, Bytes& storage) const {
  std::size_t format = std::ranges::find(tags, tag) - tags.begin();
  if (format == tags.size()) throw std::runtime_error("it is stored in a layout that this program does not declare");
  while (++format < tags.size()) stored = storage = declared->formats[format].convert(stored);
  return stored;
}

}  // namespace flotilla::sql
