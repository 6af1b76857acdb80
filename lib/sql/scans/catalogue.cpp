#include "sql/scans/catalogue.hpp"

#include <algorithm>
#include <array>
#include <map>
#include <tuple>

#include "flotilla/detail/catalog_view.hpp"
#include "flotilla/detail/running_query.hpp"
#include "flotilla/detail/value_text.hpp"
#include "flotilla/selection.hpp"

namespace flotilla::sql {
namespace {

void add_declared(const detail::TableDeclaration& table, std::vector<CatalogueEntry>& all) {
  all.push_back(
      {table.name, Relation::Kind::table, [&table](const ReadTxn& txn) { return Relation::of_table(txn, table); }});
  for (const detail::IndexDeclaration& index : table.indexes) {
    if (!index.add_keys) continue;
    all.push_back({table.name + "." + index.name, Relation::Kind::index,
                   [&table, &index](const ReadTxn& txn) { return Relation::of_index(txn, table, index); }});
  }
  for (const detail::RuleDeclaration& rule : table.rules) {
    if (rule.kind != detail::RuleKind::total || !rule.add_rule_keys) continue;
    all.push_back({table.name + "." + rule.name, Relation::Kind::total,
                   [&table, &rule](const ReadTxn& txn) { return Relation::of_total(txn, table, rule); }});
  }
}

/// Appends #1, #2 and so on to names that SQLite would confuse, because it ignores case or has such a table itself. If
/// a plain table collides with a declared one, only the plain one is renamed.
void disambiguate_names(std::vector<CatalogueEntry>& all) {
  struct Uses {
    int declared = 0;
    int plain = 0;
    int numbered = 0;
  };
  std::map<std::string, Uses> uses;
  for (const char* own : {"flotilla_tables", "flotilla_columns", "json_each", "json_tree", "jsonb_each", "jsonb_tree",
                          "sqlite_master", "sqlite_schema", "sqlite_temp_master", "sqlite_temp_schema"})
    uses[own].declared = 1;
  for (const CatalogueEntry& entry : all) {
    Uses& same = uses[detail::in_lowercase(entry.name)];
    ++(entry.kind == Relation::Kind::plain ? same.plain : same.declared);
  }
  for (CatalogueEntry& entry : all) {
    const std::string name = entry.name;
    Uses& same = uses[detail::in_lowercase(name)];
    if (same.declared + (entry.kind == Relation::Kind::plain ? same.plain : 0) == 1) continue;
    while (uses.contains(detail::in_lowercase(entry.name))) entry.name = name + "#" + std::to_string(++same.numbered);
  }
}

std::vector<CatalogueEntry> stored_entries(const ReadTxn& txn, bool checks_permissions) {
  const auto is_shown = [&](const std::string& table) {
    return !checks_permissions || detail::RunningQuery(txn).may_read(table);
  };
  const auto& declared = detail::CatalogView(txn).declared();
  std::vector<CatalogueEntry> all;
  for (const auto& [name, table] : declared) {
    if (table->formats.empty() || !is_shown(name)) continue;
    const auto renamed = [&old = *table](const ReadTxn&) -> Relation {
      refuse("the program of this member has renamed " + old.name + " to " + old.moves_to);
    };
    table->moves_to.empty() ? add_declared(*table, all) : all.push_back({name, Relation::Kind::table, renamed});
  }
  for (const std::string& name : detail::CatalogView(txn).plain_tables()) {
    if (declared.contains(name) || std::ranges::count(all, name, &CatalogueEntry::name) > 0 || !is_shown(name))
      continue;
    all.push_back({name, Relation::Kind::plain, [name](const ReadTxn& now) { return Relation::of_plain(now, name); }});
  }
  std::ranges::sort(all, {}, &CatalogueEntry::name);
  disambiguate_names(all);
  return all;
}

using Describe = void(const ReadTxn& txn, const std::string& name, const Relation& relation, std::vector<Bytes>& rows);

void describe_table(const ReadTxn& txn, const std::string& name, const Relation& relation, std::vector<Bytes>& rows) {
  constexpr std::array<std::string_view, 4> kinds{"table", "index", "total", "plain"};
  rows.push_back(encode_value(
      std::tuple(name, kinds.at(static_cast<std::size_t>(relation.kind)), txn.table(relation.pairs).size())));
}

void describe_columns(const ReadTxn&, const std::string& name, const Relation& relation, std::vector<Bytes>& rows) {
  for (const Column& column : relation.columns) {
    rows.push_back(encode_value(std::tuple(name, column.name, column.type_name(), column.cell < relation.key.size(),
                                           column.is_optional, column.is_hidden)));
  }
}

CatalogueEntry listing(const char* name, const char* row_type, Describe* describe, bool checks_permissions) {
  const auto list = [describe, checks_permissions](const ReadTxn& txn) {
    txn.tables();  // makes a live query notice new ones
    std::vector<Bytes> rows;
    for (const CatalogueEntry& entry : stored_entries(txn, checks_permissions)) {
      try {
        const Relation relation = entry.make(txn);
        if (!relation.may_be_dropped || !txn.table(relation.table).empty()) describe(txn, entry.name, relation, rows);
      } catch (const model::Rejected&) {
        continue;  // it is not ready
      }
    }
    return rows;
  };
  return {name, Relation::Kind::listing,
          [row_type, list](const ReadTxn&) { return Relation::of_listing(row_type, list); }};
}

}  // namespace

std::vector<CatalogueEntry> catalogue_of(const ReadTxn& txn, bool checks_permissions) {
  std::vector<CatalogueEntry> all = stored_entries(txn, checks_permissions);
  all.push_back(listing("flotilla_tables", "struct(name:text,kind:text,rows:i64)", describe_table, checks_permissions));
  all.push_back(listing("flotilla_columns",
                        "struct(table_name:text,name:text,type:text,in_key:bool,optional:bool,hidden:bool)",
                        describe_columns, checks_permissions));
  return all;
}

}  // namespace flotilla::sql
