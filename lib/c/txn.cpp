// The transactions, tables and cursors of flotilla.h.
#include <algorithm>
#include <cstdint>
#include <string>
#include <vector>

#include "c/boundary.hpp"
#include "c/handles.hpp"
#include "flotilla/model/feature.hpp"

using namespace flotilla;
using namespace flotilla::c;

namespace {

WriteTxn& of_command(flotilla_txn* txn) {
  require(txn);
  if (txn->write == nullptr) throw std::invalid_argument("only a command can do this, and this is a read transaction");
  return *txn->write;
}

WriteTable& of_command(flotilla_table* table) {
  require(table);
  of_command(table->txn);
  return *table->writable;
}

int not_found(const char* message) {
  return flotilla_fail(FLOTILLA_NOT_FOUND, message);
}

flotilla_table open_table(flotilla_txn* txn, const char* name, int kind) {
  if (kind != FLOTILLA_PLAIN && kind != FLOTILLA_SORTED_DUPLICATES)
    throw std::invalid_argument("no table has this kind");
  if (txn->read != nullptr) return {txn, txn->read->table(name), std::nullopt};
  const WriteTable table = kind == FLOTILLA_PLAIN ? txn->write->table(name) : txn->write->duplicates_table(name);
  return {txn, table, table};
}

bool move_cursor(Cursor& cursor, int move, const flotilla_bytes& key) {
  switch (move) {
    case FLOTILLA_FIRST: return cursor.first();
    case FLOTILLA_LAST: return cursor.last();
    case FLOTILLA_NEXT: return cursor.next();
    case FLOTILLA_PREVIOUS: return cursor.previous();
    case FLOTILLA_SEEK: return cursor.seek(view_of(key));
    default: throw std::invalid_argument("a cursor does not have this move");
  }
}

}  // namespace

int flotilla_txn_table(flotilla_txn* txn, const char* name, int kind, flotilla_table** table) {
  return guarded([&] {
    require(txn, name, table);
    *table = &txn->tables.try_emplace({name, kind}, open_table(txn, name, kind)).first->second;
  });
}

int flotilla_txn_index(flotilla_txn* txn, uint64_t* index) {
  return guarded([&] {
    require(txn, index);
    *index = (txn->read != nullptr ? txn->read->index() : txn->write->index()).value;
  });
}

int flotilla_txn_caller(flotilla_txn* txn, flotilla_bytes* name) {
  return guarded([&] {
    require(txn, name);
    *name = bytes_of(txn->read != nullptr ? txn->read->caller() : txn->write->caller());
  });
}

void flotilla_txn_free(flotilla_txn* txn) {
  if (txn != nullptr && txn->owned) delete txn;
}

int flotilla_table_get(flotilla_table* table, flotilla_bytes key, flotilla_bytes* value) {
  return guarded([&]() -> int {
    require(table, value);
    const auto found = table->readable.get(view_of(key));
    if (!found) return not_found("the key does not exist");
    *value = bytes_of(*found);
    return FLOTILLA_OK;
  });
}

int flotilla_table_size(flotilla_table* table, uint64_t* pairs) {
  return guarded([&] {
    require(table, pairs);
    *pairs = table->readable.size();
  });
}

int flotilla_table_cursor(flotilla_table* table, flotilla_cursor** cursor) {
  return guarded([&] {
    require(table, cursor);
    *cursor = &table->txn->cursors.emplace_front(flotilla_cursor{table->txn, table->readable.cursor()});
  });
}

int flotilla_cursor_move(flotilla_cursor* cursor, int move, flotilla_bytes* key, flotilla_bytes* value) {
  return guarded([&]() -> int {
    require(cursor, key, value);
    if (!move_cursor(cursor->cursor, move, *key)) return not_found("the table has no such pair");
    const KeyValue pair{cursor->cursor.key(), cursor->cursor.value()};
    *key = bytes_of(pair.first);
    *value = bytes_of(pair.second);
    return FLOTILLA_OK;
  });
}

int flotilla_cursor_copy(flotilla_cursor* cursor, int move, const flotilla_bytes* end, size_t* count, int* is_last,
                         flotilla_buffer* pairs) {
  return guarded([&] {
    require(cursor, count, is_last, pairs);
    if (move != FLOTILLA_NEXT && move != FLOTILLA_PREVIOUS)
      throw std::invalid_argument("a cursor copies with FLOTILLA_NEXT or FLOTILLA_PREVIOUS");
    constexpr std::size_t bytes_wanted = 256U << 10U;
    Cursor& at = cursor->cursor;
    std::string bytes;
    std::vector<std::uint32_t> sizes;
    bool has_ended = false;
    while (sizes.size() / 2 < *count && bytes.size() < bytes_wanted) {
      has_ended =
          !move_cursor(at, move, {}) || (end != nullptr && (at.key() < view_of(*end)) != (move == FLOTILLA_NEXT));
      if (has_ended) break;
      for (const std::string_view part : {at.key(), at.value()}) {
        bytes += part;
        sizes.push_back(static_cast<std::uint32_t>(part.size()));
      }
    }
    give(bytes.append(reinterpret_cast<const char*>(sizes.data()), sizes.size() * sizeof sizes[0]), pairs);
    *count = sizes.size() / 2;
    *is_last = has_ended ? 1 : 0;
  });
}

void flotilla_cursor_free(flotilla_cursor* cursor) {
  if (cursor == nullptr) return;
  auto& all = cursor->txn->cursors;
  all.erase(std::find_if(all.begin(), all.end(), [&](const flotilla_cursor& one) { return &one == cursor; }));
}

int flotilla_table_put(flotilla_table* table, flotilla_bytes key, flotilla_bytes value) {
  return guarded([&] { return report(of_command(table).put(view_of(key), view_of(value))); });
}

int flotilla_table_remove(flotilla_table* table, flotilla_bytes key, const flotilla_bytes* value) {
  return guarded([&] {
    WriteTable& rows = of_command(table);
    const bool existed = value == nullptr ? rows.remove(view_of(key)) : rows.remove(view_of(key), view_of(*value));
    return existed ? FLOTILLA_OK : not_found("the table has no such pair");
  });
}

int flotilla_table_clear(flotilla_table* table) {
  return guarded([&] { return report(of_command(table).clear()); });
}

int flotilla_txn_set_result(flotilla_txn* txn, flotilla_bytes result) {
  return guarded([&] {
    require(txn);
    if (!txn->is_query) of_command(txn);
    txn->result = view_of(result);
    txn->has_result = true;
  });
}

int flotilla_txn_time(flotilla_txn* txn, int64_t* time_us) {
  return guarded([&] {
    require(time_us);
    *time_us = of_command(txn).time().time_since_epoch().count();
  });
}

int flotilla_txn_has(flotilla_txn* txn, const char* feature, int* is_on) {
  return guarded([&] {
    require(feature, is_on);
    *is_on = of_command(txn).has(model::Feature(std::string_view(feature))) ? 1 : 0;
  });
}

int flotilla_txn_random(flotilla_txn* txn, uint64_t* bits) {
  return guarded([&] {
    require(bits);
    *bits = of_command(txn).random();
  });
}

int flotilla_txn_notify(flotilla_txn* txn, const char* topic, flotilla_bytes message) {
  return guarded([&] {
    require(topic);
    of_command(txn).notify(topic, view_of(message));
  });
}

int flotilla_txn_schedule(flotilla_txn* txn, int64_t time_us, const char* command, const flotilla_bytes* args,
                          size_t count, flotilla_buffer* timer) {
  return guarded([&] {
    require(command);
    give(of_command(txn).schedule(LogTime(std::chrono::microseconds(time_us)), command, views_of(args, count)), timer);
  });
}

int flotilla_txn_cancel(flotilla_txn* txn, flotilla_bytes timer) {
  return guarded(
      [&] { return of_command(txn).cancel(view_of(timer)) ? FLOTILLA_OK : not_found("the timer does not exist"); });
}
