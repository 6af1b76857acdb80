// The cursors of Selection::page() on a declared table (FORMAT.md#page-cursors).
#include <fmt/format.h>

#include "encoding/page_cursors.hpp"
#include "encoding/type_tree.hpp"
#include "encoding/web_text.hpp"
#include "flotilla/detail/open_table.hpp"
#include "flotilla/selection.hpp"
#include "state/txn/database.hpp"
#include "state/txn/running_command.hpp"
#include "state/txn/table_access.hpp"
#include "state/values/readers_program.hpp"

namespace flotilla::detail {
namespace {

bool knows_cursor_texts() {
  return rules_in_force().has_opaque_cursors;
}

bool is_key_of(const state::StoredTable& table, std::string_view index, std::string_view key) {
  const state::StoredIndex* const stored = table.index(index);
  if (stored == nullptr && !index.empty()) return true;  // the groups of a total
  const auto type = TypeTree::parse(stored == nullptr ? table.key_type : "tuple(" + stored->key_type + ",text)");
  return !type || type->value_of_key(key);
}

bool takes_plain_keys(const Table& rows) {
  const WriteTxnState* const command = TableAccess::command_of(rows);
  return command != nullptr && !command->rules().has_opaque_cursors;
}

/// The table from which the rows of another one have moved. Its cursors may still be stored.
class FormerTable {
 public:
  explicit FormerTable(const OpenTable& table) : table_(table) {
    const state::StoredSchema& schema = *TableAccess::state_of(table.rows()).catalog().schema;
    name_ = schema.moved_from(table.name());
    if (name_ != nullptr) old_key_type_ = schema.find(*name_)->stored.key_type;
  }

  bool had_other_keys() const { return !old_key_type_.empty(); }
  /// Returns the present key for a cursor of the former table, and nullopt for any other cursor. Throws if no key
  /// stands for the same place.
  std::optional<Bytes> key_of(std::string_view cursor, const state::StoredTable& stored, std::string_view index,
                              bool is_backward) const {
    std::optional<Bytes> key =
        name_ == nullptr ? std::nullopt : encoding::PageCursors(*name_, index, is_backward).key_of(cursor);
    // Only the entries of an index that is not unique include the key of their row.
    const state::StoredIndex* const listed = stored.index(index);
    const bool has_old_key = had_other_keys() && (index.empty() || (listed != nullptr && !listed->is_unique));
    if (!key || !has_old_key) return key == cursor ? std::nullopt : key;
    if (index.empty()) {
      if (!is_key_of({.key_type = std::string(old_key_type_)}, {}, *key)) return std::nullopt;
      if (const OriginDeclaration* const was = origin(); was != nullptr && was->keeps_order) return was->new_key(*key);
    }
    throw model::Rejected(
        Errc::invalid_argument,
        fmt::format("this cursor is one of {}, whose rows have other keys in {}. Begin again with the first page",
                    *name_, table_.name()));
  }

 private:
  /// Returns the model::was() that converts the keys. In a command, it counts only if all voters still declare it.
  const OriginDeclaration* origin() const {
    WriteTxnState* const command = TableAccess::command_of(table_.rows());
    const auto& tables =
        command != nullptr
            ? Declarations::of(*command->program().commands).tables
            : static_cast<ReadTxnState&>(TableAccess::state_of(table_.rows())).database().program()->tables;
    const auto at = tables.find(table_.name());
    const bool has_it =
        at != tables.end() && at->second->was && at->second->was->name == *name_ && at->second->was->new_key;
    if (command != nullptr) {
      if (!command->program().voters->all_have_layout(*name_, '\0' + std::string(table_.name()))) return nullptr;
      if (!has_it) command->refuse_entry(fmt::format("uses a cursor of {}, whose keys this program lacks", *name_));
    }
    return has_it ? &*at->second->was : nullptr;
  }

  const OpenTable& table_;
  const std::string* name_;  ///< nullptr if there is no such table
  std::string_view old_key_type_;
};

}  // namespace

Bytes OpenTable::cursor_of(std::string_view key, const Listing& listing) const {
  if (takes_plain_keys(rows_) || !is_recorded()) return Bytes(key);
  // People pass the cursors of text keys on as text. After a change of the keys, a plain key would be ambiguous.
  if (listing.index.empty() && known().stored.key_type == "text" && !FormerTable(*this).had_other_keys())
    return Bytes(key);
  return encoding::PageCursors(name_, listing.index, Ranges::is_backward(listing.range))
      .cursor_of(key, rules_in_force().checks_selections ? std::optional(listing.prefix) : std::nullopt);
}

Bytes OpenTable::key_of_cursor(std::string_view cursor, const Listing& listing) const {
  if (takes_plain_keys(rows_)) return Bytes(cursor);
  const std::string_view index = listing.index;
  const bool is_backward = Ranges::is_backward(listing.range);
  const encoding::PageCursors cursors(name_, index, is_backward);
  const auto within_selection = [&](const Bytes& key) {
    const bool is_foreign = !key.starts_with(listing.prefix) || cursors.has_other_prefix(cursor, listing.prefix) ||
                            Ranges::ends_before(listing.range, key);
    if (is_foreign && rules_in_force().checks_selections)
      throw model::Rejected::without_data(Errc::invalid_argument, cursors.refusal_of_selection());
    return key;
  };
  const std::optional<Bytes> key = cursors.key_of(cursor);
  if (key && (*key != cursor || !is_recorded())) return within_selection(*key);
  if (is_recorded()) {
    const bool is_damaged =
        (!index.empty() || known().stored.key_type != "text") && encoding::PageCursors::was_converted_to_text(cursor);
    if (auto moved = FormerTable(*this).key_of(cursor, known().stored, index, is_backward))
      return within_selection(*moved);
    // A plain key comes from an earlier release or a table with text keys. It must have the type of the keys.
    if (key && !is_damaged && is_key_of(known().stored, index, cursor)) return within_selection(*key);
  }
  throw model::Rejected::without_data(Errc::invalid_argument, cursors.refusal());
}

void check_bound(std::string_view table, std::string_view prefix, const KeyStart& bound) {
  // An empty text is the usual way to say "from the beginning".
  if (bound.bytes.empty() || bound.bytes.starts_with(prefix) || !rules_in_force().checks_selections) return;
  throw model::Rejected::without_data(
      Errc::invalid_argument,
      fmt::format("a bound on {} lies outside its selection. A bound begins with the first part of the key, also after "
                  "prefix() or by(). Repeat their parts, as in prefix(file).above(file, last)",
                  table));
}

Bytes cursor_from_caller(std::string_view next) {
  return knows_cursor_texts() ? encoding::bytes_of_cursor_text(next).value_or(Bytes(next)) : Bytes(next);
}

Bytes cursor_for_caller(Bytes next) {
  const bool is_ambiguous = knows_cursor_texts() && encoding::looks_like_cursor_text(next);
  return is_ambiguous ? encoding::opaque_text(next) : std::move(next);
}

}  // namespace flotilla::detail
