// The module through which SQLite plans and scans a relation.
#include <algorithm>
#include <array>
#include <functional>

#include <fmt/format.h>
#include <sqlite3.h>

#include "flotilla/detail/value_text.hpp"
#include "flotilla/model/decimal.hpp"
#include "sql/sqlite/session.hpp"
#include "sql/typing/typing.hpp"
#include "sql/values/notation.hpp"

namespace flotilla::sql {
namespace {

struct Source {
  Session& session;
  CatalogueEntry entry;
};

struct VirtualCursor : sqlite3_vtab_cursor {
  Session& session;
  const Relation& relation;
  Scan scan;
  std::string storage = {};
};

struct VirtualTable : sqlite3_vtab {
  Session& session;
  const Relation relation;
  Statistics statistics{relation};
  std::unique_ptr<VirtualCursor> spare = {};
};

struct Collation {
  Session& session;
  std::shared_ptr<const Notation> notation;
  int (Notation::*compare)(std::string_view, std::string_view) const;
};

VirtualTable& table_of(sqlite3_vtab* table) {
  return *static_cast<VirtualTable*>(table);
}

VirtualCursor& cursor_of(sqlite3_vtab_cursor* cursor) {
  return *static_cast<VirtualCursor*>(cursor);
}

int guarded(Session& session, const auto& work) {
  return session.run->budget.guard(work) ? SQLITE_OK : SQLITE_ERROR;
}

/// SQLite lets no collation report an error. So a failure is recorded in the budget, and ends the statement at its next
/// check or row.
int collate(void* given, int left_size, const void* left, int right_size, const void* right) {
  const Collation& collation = *static_cast<Collation*>(given);
  Budget& budget = collation.session.run->budget;
  int order = 0;
  if (budget.has_failed()) return order;
  budget.guard([&] {
    order =
        std::invoke(collation.compare, *collation.notation, std::string_view(static_cast<const char*>(left), left_size),
                    std::string_view(static_cast<const char*>(right), right_size));
  });
  return order;
}

void declare(sqlite3* connection, Session& session, const Relation& relation) {
  std::string text = "CREATE TABLE x(";
  for (const Column& column : relation.columns) {
    text += '"';
    for (const char byte : column.name) text.append(byte == '"' ? 2 : 1, byte);
    text += fmt::format("\" {}{}{} COLLATE {}, ", column.affinity(), column.is_hidden ? " HIDDEN" : "",
                        column.may_be_null() ? "" : " NOT NULL", column.notation ? column.notation->name() : "BINARY");
    if (column.notation) add_collation(connection, session, column.notation);
  }
  for (const std::size_t cell : relation.null_markers) text += null_marker(cell) + " INTEGER HIDDEN, ";
  // SQLite must tell rows apart for OR and RIGHT JOIN. There are no rowids, so a hidden column identifies each row.
  text += "__row BLOB HIDDEN PRIMARY KEY) WITHOUT ROWID";
  session.is_declaring = true;
  const int code = sqlite3_declare_vtab(connection, text.c_str());
  session.is_declaring = false;
  if (code != SQLITE_OK)
    refuse(fmt::format("SQLite cannot describe {}: {}", relation.pairs, sqlite3_errmsg(connection)));
}

int connect_table(sqlite3* connection, void* given, int, const char* const*, sqlite3_vtab** made, char**) {
  const Source& source = *static_cast<Source*>(given);
  return guarded(source.session, [&] {
    std::unique_ptr<VirtualTable> table(
        new VirtualTable{{}, source.session, source.entry.make(source.session.run->txn)});
    declare(connection, source.session, table->relation);
    source.session.relations[detail::in_lowercase(source.entry.name)] = &table->relation;
    *made = table.release();
  });
}

int plan_scan(sqlite3_vtab* given, sqlite3_index_info* info) {
  VirtualTable& table = table_of(given);
  return guarded(table.session, [&] {
    Run& run = *table.session.run;
    Prepared& prepared = *table.session.prepared;
    run.budget.check();
    prepared.sizes[&table.relation] = table.statistics.refresh(run.txn);
    const Plan& plan = prepared.plans.emplace_back(choose_plan(
        run.txn, table.relation, table.statistics, table.session.collations, prepared.allows_in_lists, *info));
    run.budget.charge(2 * (sizeof plan + plan.sources.size() + plan.conditions.size() * sizeof(Condition)));
    info->idxNum = static_cast<int>(prepared.plans.size() - 1);
    info->idxStr = sqlite3_mprintf("%s", plan.text().c_str());
    info->needToFreeIdxStr = 1;
  });
}

int open_cursor(sqlite3_vtab* given, sqlite3_vtab_cursor** made) {
  VirtualTable& table = table_of(given);
  return guarded(table.session, [&] {
    *made = table.spare ? table.spare.release()
                        : new VirtualCursor{{}, table.session, table.relation, Scan(table.relation)};
  });
}

int close_cursor(sqlite3_vtab_cursor* cursor) {
  cursor_of(cursor).scan.close();
  table_of(cursor->pVtab).spare.reset(&cursor_of(cursor));
  return SQLITE_OK;
}

int begin_scan(sqlite3_vtab_cursor* cursor, int plan, const char*, int count, sqlite3_value** values) {
  Session& session = cursor_of(cursor).session;
  return guarded(session, [&] {
    cursor_of(cursor).scan.begin(*session.run, session.prepared->plans[plan], std::span(values, count));
  });
}

constexpr int terminated_bytes_max = 1023;

/// Returns a short text to SQLite with a terminating zero byte. Otherwise, each SQL function that takes the text would
/// allocate memory to append one.
void give_terminated(std::string_view text, sqlite3_context* to) {
  std::array<char, terminated_bytes_max + 1> copy;
  copy[text.copy(copy.data(), text.size())] = 0;
  sqlite3_result_text(to, copy.data(), -1, SQLITE_TRANSIENT);
}

/// See TypedStatement::doubles.
Datum shown_or_packed(VirtualCursor& cursor, const Column& column) {
  Cell& cell = cursor.scan.cell(column.cell);
  if (column.kind != Column::Kind::decimal || cell.is_null) return column.show(cell, cursor.storage);
  const std::int64_t units = column.integer_of(cell.rank);
  if (const auto real = real_of_units(units, column.scale)) return Datum::of_real(*real);
  if (cursor.session.prepared->doubles.contains({&cursor.relation, column.cell})) refuse_long_value(column.name);
  const Number number{units, detail::power_of_ten(column.scale), 0, Number::Form::fraction};
  return {.type = Datum::Type::blob, .bytes = cursor.storage = packed(number)};
}

[[gnu::noinline]] void give_other(VirtualCursor& cursor, std::size_t at, sqlite3_context* to) {
  const std::vector<Column>& columns = cursor.relation.columns;
  if (const auto& markers = cursor.relation.null_markers; at - columns.size() < markers.size())
    return sqlite3_result_int(to, cursor.scan.cell(markers[at - columns.size()]).is_null ? 1 : 0);
  const Datum value = at < columns.size()
                          ? shown_or_packed(cursor, columns[at])
                          : Datum{.type = Datum::Type::blob, .bytes = cursor.storage = cursor.scan.identity()};
  const char* const bytes = value.bytes.empty() ? "" : value.bytes.data();
  const auto size = static_cast<int>(std::min<std::size_t>(value.bytes.size(), value_bytes_limit + 1));
  switch (value.type) {
    case Datum::Type::null: return sqlite3_result_null(to);
    case Datum::Type::integer: return sqlite3_result_int64(to, value.integer);
    case Datum::Type::real: return sqlite3_result_double(to, value.real);
    case Datum::Type::text:
      if (size > terminated_bytes_max || value.bytes.find('\0') != std::string_view::npos)
        return sqlite3_result_text(to, bytes, size, SQLITE_TRANSIENT);
      return give_terminated(value.bytes, to);
    case Datum::Type::blob: return sqlite3_result_blob(to, bytes, size, SQLITE_TRANSIENT);
  }
}

int give_column(sqlite3_vtab_cursor* given, sqlite3_context* to, int position) {
  VirtualCursor& cursor = cursor_of(given);
  return guarded(cursor.session, [&] {
    const auto at = static_cast<std::size_t>(position);
    if (at >= cursor.relation.cells || cursor.relation.columns[at].kind != Column::Kind::integer)
      return give_other(cursor, at, to);
    const Cell& cell = cursor.scan.cell(at);
    cell.is_null ? sqlite3_result_null(to)
                 : sqlite3_result_int64(to, cursor.relation.columns[at].integer_of(cell.rank));
  });
}

constexpr sqlite3_module relation_module{
    .xConnect = connect_table,
    .xBestIndex = plan_scan,
    .xDisconnect = [](sqlite3_vtab* table) { return delete &table_of(table), SQLITE_OK; },
    .xOpen = open_cursor,
    .xClose = close_cursor,
    .xFilter = begin_scan,
    .xNext =
        [](sqlite3_vtab_cursor* at) { return guarded(cursor_of(at).session, [at] { cursor_of(at).scan.next(); }); },
    .xEof = [](sqlite3_vtab_cursor* at) { return cursor_of(at).scan.at_end() ? 1 : 0; },
    .xColumn = give_column};

}  // namespace

void add_collation(sqlite3* connection, Session& session, const std::shared_ptr<const Notation>& notation) {
  if (session.collations.contains(notation->name())) return;
  for (const auto& [name, compare] : {std::pair(notation->name(), &Notation::compare),
                                      std::pair(notation->lenient_name(), &Notation::compare_leniently)}) {
    std::unique_ptr<Collation> collation(new Collation{session, notation, compare});
    require_ok(sqlite3_create_collation_v2(connection, name.c_str(), SQLITE_UTF8, collation.get(), collate,
                                           [](void* own) { delete static_cast<Collation*>(own); }));
    session.collations.emplace(name, collation.release()->notation);
  }
}

void add_virtual_table(sqlite3* connection, Session& session, CatalogueEntry entry) {
  auto* const source = new Source{session, std::move(entry)};  // SQLite also destroys it if the call fails
  require_ok(sqlite3_create_module_v2(connection, source->entry.name.c_str(), &relation_module, source,
                                      [](void* own) { delete static_cast<Source*>(own); }));
}

}  // namespace flotilla::sql
