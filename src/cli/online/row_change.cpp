#include "cli/online/row_change.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "encoding/typed_value.hpp"
#include "flotilla/detail/hex.hpp"
#include "flotilla/model/corrections.hpp"
#include "flotilla/model/functions.hpp"
#include "flotilla/model/recorded.hpp"
#include "schema/tables/correction_types.hpp"

namespace flotilla::cli {
namespace {

Result<model::RecordedTable> types_for_correction(Client& client, const std::string& table) {
  const auto types = client.query(state::correction_types_query, {table}, {.consistency = Consistency::linearizable});
  return types ? model::RecordedTable::make(table, types->value) : fail(types.error());
}

Result<Bytes> key_for_correction(const model::RecordedTable& table, const std::string& text, bool is_stored) {
  // A failed adoption lists in this form the keys that are not of the declared type. Any bytes are a text.
  constexpr std::string_view raw = "bytes:";
  if (!is_stored && text.starts_with(raw) && !table.has_text_keys()) {
    if (const auto bytes = detail::bytes_of_hex(text.substr(raw.size()))) return detail::stored_key_mark + *bytes;
  }
  const auto range = table.select(text);
  if (!range) return fail(range.error());
  auto key = range->is_one_row ? table.key_type().value_of_key(range->low) : std::nullopt;
  // A key that is to be stored is checked against its type, unless it has a raw "stored:" number. A key that is to be
  // removed is not checked, so that a row with an invalid key can be removed.
  const auto checked =
      key && is_stored && text.find(encoding::stored_prefix) == std::string::npos
          ? encoding::encode_word(table.key_type(), table.json(range->low, std::nullopt).key, {.subject = "the key"})
          : Bytes();
  if (!checked) return fail(checked.error());
  if (key) return std::move(*key);
  return fail(Errc::invalid_argument, "the key lacks parts. `flotilla ls` lists the rows that begin with these");
}

Result<Bytes> row_for_correction(const model::RecordedTable& table, const std::string& text) {
  if (table.has_text_rows()) return text;
  return encoding::encode_word(table.row_type(), text, {.subject = "the row", .sender = encoding::Sender::correction})
      .map([&](const Bytes& row) { return table.tagged(row); });
}

}  // namespace

Result<RowChange> RowChange::of(Client& client, const std::string& table, const std::string& key,
                                const std::optional<std::string>& row) {
  const auto functions = model::functions_of(client);
  if (!functions) return fail(functions.error());
  const std::string command = row ? detail::put_row_command(table) : detail::remove_row_command(table);
  if (std::ranges::count(functions->commands, command, &model::Function::name) == 0)
    return row ? RowChange{"put", {table, key, *row}} : RowChange{"remove", {table, key}};
  const auto types = types_for_correction(client, table);
  if (!types) return fail(types.error());
  const auto encoded_key = key_for_correction(*types, key, row.has_value());
  if (!encoded_key) return fail(encoded_key.error());
  if (!row) return RowChange{command, {*encoded_key}, true};
  return row_for_correction(*types, *row).map([&](const Bytes& encoded_row) {
    return RowChange{command, {*encoded_key, encoded_row}, true};
  });
}

Error RowChange::explained(Client& client, const Error& error) const {
  if (is_correction || (error != Errc::invalid_argument && error != Errc::unknown_command)) return error;
  const std::string& table = arguments.front();
  // Both ways of finding out whether the table is declared are tried, because a token may have the permission for only
  // one.
  const auto recorded = model::recorded_tables(client, table);
  const bool is_declared = !table.empty() && ((recorded && !recorded->empty()) || types_for_correction(client, table));
  if (!is_declared) return error;
  return {error.code(),
          fmt::format("{}\nTo correct a row of this declared table, the members' program needs the line "
                      "`commands.add(model::correctable({}))`, and a token needs the permission `administer`.",
                      error.message(), table)};
}

}  // namespace flotilla::cli
