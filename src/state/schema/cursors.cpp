// The cursors of Selection::page() on a declared table (FORMAT.md#page-cursors).
#include <algorithm>

#include <fmt/format.h>

#include "base/codec.hpp"
#include "encoding/type_tree.hpp"
#include "flotilla/model/open_table.hpp"
#include "flotilla/selection.hpp"
#include "state/txn/table_access.hpp"

namespace flotilla::detail {
namespace {

constexpr std::string_view cursor_mark = "\xc1pg\xc1";
constexpr std::size_t filler_bytes = 4, order_bytes = 4;

Bytes cursor_end(std::string_view table, std::string_view index, const Range& range) {
  Bytes end(filler_bytes, Ranges::is_backward(range) ? '\0' : '\xff');
  Encoder(end).raw(cursor_mark).u32(static_cast<std::uint32_t>(hash_of_name(index, hash_of_name(table)) >> 32));
  return end;
}

/// Adds 1 or -1 to a key as if it were a number. Returns false if that overflows.
bool shift(Bytes& key, int step) {
  for (auto byte = key.rbegin(); byte != key.rend(); ++byte) {
    *byte = static_cast<char>(*byte + step);
    if (*byte != (step > 0 ? '\0' : '\xff')) return true;
  }
  return false;
}

bool is_key_of(const state::StoredTable& table, std::string_view index, std::string_view key) {
  const state::StoredIndex* const stored = table.index(index);
  const auto type = TypeTree::parse(stored == nullptr ? table.key_type : "tuple(" + stored->key_type + ",text)");
  return !type || type->value_of_key(key);
}

}  // namespace

Bytes OpenTable::cursor_of(std::string_view key, std::string_view index, const Range& range) const {
  // A command may store its cursor, so that keeps its bytes. One that is a text stays one, because people pass it on.
  if (TableAccess::command_of(rows_) != nullptr || !is_recorded()) return Bytes(key);
  Bytes cursor(key);
  if (index.empty() && known().stored.key_type == "text") return cursor;
  if (!Ranges::is_backward(range) && !shift(cursor, -1)) return Bytes(key);
  return cursor + cursor_end(name_, index, range);
}

Bytes OpenTable::key_of_cursor(std::string_view cursor, std::string_view index, const Range& range) const {
  if (TableAccess::command_of(rows_) != nullptr) return Bytes(cursor);
  const Bytes end = cursor_end(name_, index, range);
  if (cursor.ends_with(end)) {
    Bytes key(cursor.substr(0, cursor.size() - end.size()));
    if (!Ranges::is_backward(range)) shift(key, 1);
    return key;
  }
  // A mere key comes from a command, an earlier release or a table of texts. It is accepted if it has the right type.
  const bool is_marked = cursor.substr(0, cursor.size() - std::min(cursor.size(), order_bytes)).ends_with(cursor_mark);
  if (!is_marked && (!is_recorded() || is_key_of(known().stored, index, cursor))) return Bytes(cursor);
  throw Rejected(Errc::invalid_argument,
                 fmt::format("this cursor is not one of {}{}{}, but of another table, index or direction. Begin again "
                             "with the first page",
                             name_, index.empty() ? "" : ".", index));
}

}  // namespace flotilla::detail
