// The cursors of Selection::page() on a declared table (FORMAT.md#page-cursors).
#include "encoding/page_cursors.hpp"
#include "encoding/type_tree.hpp"
#include "encoding/web_text.hpp"
#include "flotilla/detail/open_table.hpp"
#include "flotilla/selection.hpp"
#include "state/txn/running_command.hpp"
#include "state/txn/table_access.hpp"

namespace flotilla::detail {
namespace {

bool is_key_of(const state::StoredTable& table, std::string_view index, std::string_view key) {
  const state::StoredIndex* const stored = table.index(index);
  if (stored == nullptr && !index.empty()) return true;  // the groups of a total
  const auto type = TypeTree::parse(stored == nullptr ? table.key_type : "tuple(" + stored->key_type + ",text)");
  return !type || type->value_of_key(key);
}

}  // namespace

Bytes OpenTable::cursor_of(std::string_view key, std::string_view index, const Range& range) const {
  // A command may store its cursor, so it must get the plain key, as in earlier releases. A table with text keys also
  // uses the plain key, because people pass such cursors on as text.
  if (TableAccess::command_of(rows_) != nullptr || !is_recorded()) return Bytes(key);
  if (index.empty() && known().stored.key_type == "text") return Bytes(key);
  return encoding::PageCursors(name_, index, Ranges::is_backward(range)).cursor_of(key);
}

Bytes OpenTable::key_of_cursor(std::string_view cursor, std::string_view index, const Range& range) const {
  if (TableAccess::command_of(rows_) != nullptr) return Bytes(cursor);
  const encoding::PageCursors cursors(name_, index, Ranges::is_backward(range));
  const std::optional<Bytes> key = cursors.key_of(cursor);
  // A cursor that is a plain key comes from a command, an earlier release or a table with text keys. It is accepted if
  // it has the type of the keys.
  const bool is_plain_key = key == cursor && is_recorded();
  const bool is_damaged = is_plain_key && (!index.empty() || known().stored.key_type != "text") &&
                          encoding::PageCursors::was_converted_to_text(cursor);
  if (key && !is_damaged && (!is_plain_key || is_key_of(known().stored, index, cursor))) return *key;
  throw Rejected::without_data(Errc::invalid_argument, cursors.refusal());
}

// The result of a log entry must be the same in all releases, so commands know no text forms.
Bytes cursor_from_caller(std::string_view next) {
  return running_command.state == nullptr ? encoding::bytes_of_cursor_text(next).value_or(Bytes(next)) : Bytes(next);
}

Bytes cursor_for_caller(Bytes next) {
  const bool is_ambiguous = running_command.state == nullptr && encoding::looks_like_cursor_text(next);
  return is_ambiguous ? encoding::opaque_text(next) : std::move(next);
}

}  // namespace flotilla::detail
