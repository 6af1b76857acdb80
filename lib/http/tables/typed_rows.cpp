#include "http/tables/typed_rows.hpp"

#include <algorithm>
#include <optional>
#include <utility>

#include <fmt/format.h>

#include "encoding/page_cursors.hpp"
#include "flotilla/detail/hex.hpp"

namespace flotilla::http {
namespace {

encoding::PageCursors cursors_of(const Target& target) {
  return {target.second, target.value("index").value_or(""), target.flag("reverse")};
}

void narrow(model::StoredRange& range, const Bytes& low, const std::optional<Bytes>& high) {
  range.low = std::max(range.low, low);
  if (high && (!range.high || *high < *range.high)) range.high = high;
}

Result<void> narrow_listing(TypedRows& rows, const Target& target, std::string_view index) {
  const model::StoredRange selected = rows.range;
  for (const std::string_view name : {"from", "to"}) {
    const auto word = target.value(name);
    if (!word) continue;
    const auto bound = rows.table.select(*word, index);
    if (!bound) return fail(bound.error());
    name == "from" ? narrow(rows.range, bound->low, std::nullopt) : narrow(rows.range, {}, bound->low);
  }
  const auto token = target.value("next");
  if (!token) return {};
  const auto cursor = detail::bytes_of_hex(*token);
  if (!cursor || cursor->empty())
    return fail(Errc::invalid_argument, "`next` takes the value that the page before it has returned");
  const auto key = cursors_of(target).key_of(*cursor);
  if (!key) return fail(Errc::invalid_argument, cursors_of(target).refusal());
  const bool is_past_end = target.flag("reverse") ? *key < rows.range.low : rows.range.high && *key >= *rows.range.high;
  if (!selected.contains(*key) || is_past_end)
    return fail(Errc::invalid_argument, cursors_of(target).refusal_of_selection());
  target.flag("reverse") ? narrow(rows.range, {}, *key + '\0') : narrow(rows.range, *key, std::nullopt);
  return {};
}

}  // namespace

std::string RowObjects::object(const model::RecordedTable& table, const model::JsonRow& row) {
  std::string text = row.object();
  if (!wants_type_) return text;
  std::string type = table.type_of(row);
  if (type == last_type_) return text;
  last_type_ = std::move(type);
  return text.insert(text.size() - 1, R"(,"type":)" + json(last_type_));
}

std::string TypedRows::object(const ReadTxn& txn, std::string_view key, std::string_view value) const {
  const std::string_view row_key = range.row_key(key, value);
  const auto row = range.is_index ? txn.table(table.name()).get(row_key) : value;
  model::JsonRow shown = table.json(row_key, row);
  if (!row) shown.error = json("the index has this row, but the table does not");
  return objects.object(table, shown);
}

Result<model::RecordedTable> typed_table(const ReadTxn& txn, std::string_view name) {
  const auto tables = model::recorded_tables(txn, name);
  if (!tables) return fail(tables.error());
  if (!tables->empty()) return tables->front();
  return fail(Errc::invalid_argument,
              "the stored schema has no such table, so leave out `typed`. GET /schema lists its tables");
}

Result<TypedRows> select_typed(const ReadTxn& txn, const Target& target, bool is_listing) {
  const auto table = typed_table(txn, target.second);
  if (!table) return fail(table.error());
  const std::string index = target.value("index").value_or("");
  if (target.has("index") && index.empty()) return fail(Errc::invalid_argument, "the name of the index is empty");
  const auto key = target.rest.empty() ? target.value("key") : target.rest;
  if (!target.rest.empty() && target.has("key"))
    return fail(Errc::invalid_argument, "the path and the query both have a key. Use only one");
  const auto range = table->select(key, index);
  if (!range) return fail(range.error());
  TypedRows rows{*table, *range, RowObjects(target.flag("with_type"))};
  if (const auto prefix = target.value("prefix")) {
    if (!table->has_text_keys() || range->is_index)
      return fail(Errc::invalid_argument, "with `typed`, `prefix` is only for a table whose keys are texts. Use `key`");
    narrow(rows.range, *prefix, encoding::end_of_prefix(*prefix));
  }
  if (auto narrowed = is_listing ? narrow_listing(rows, target, index) : Result<void>(); !narrowed)
    return fail(narrowed.error());
  return rows;
}

std::string next_token(const Target& target, std::string_view key) {
  return detail::hex_of(cursors_of(target).cursor_of(key));
}

Reply typed_row_of(const Exchange& exchange, const ReadTxn& txn) {
  if (exchange.has_condition())
    return make_reply(Error(Errc::invalid_argument, "with `typed`, a request takes no If-Match or If-None-Match"));
  const auto rows = select_typed(txn, exchange.target, false);
  if (!rows) return make_reply(rows.error());
  if (!rows->range.is_one_row)
    return make_reply(
        Error(Errc::invalid_argument, "the key lacks parts. To list the rows that begin with these, use `key`"));
  const auto row = txn.table(rows->range.table).get(rows->range.low);
  if (txn.error()) return make_reply(*txn.error());
  if (!row) return make_reply(Error(Errc::not_found, "there is no such key"));
  Reply reply = make_reply(beast::status::ok, "application/json", rows->object(txn, rows->range.low, *row) + "\n");
  reply.set("Flotilla-Index", std::to_string(txn.index().value));
  return reply;
}

}  // namespace flotilla::http
