#include "schema/tables/correction_types.hpp"

#include <optional>

#include <fmt/format.h>

#include "schema/declared/declared.hpp"
#include "state/txn/txn_state.hpp"
#include "state/values/shown_types.hpp"

namespace flotilla::state {
namespace {

/// Returns the key type and the format that all voters are known to have declared for the table.
std::optional<StoredTable> agreed_types(const StoredSchema* schema, const detail::TableDeclaration* table) {
  const KnownTable* const known = schema == nullptr || table == nullptr ? nullptr : schema->find(table->name);
  if (known == nullptr || table->formats.empty()) return std::nullopt;
  const StoredTable& stored = known->stored;
  if (stored.is_guarded()) return StoredTable{.key_type = stored.key_type, .format = stored.format};
  if (!stored.failure) return std::nullopt;
  // A row has failed the step that records these types. That step began only because all voters declared them.
  const detail::FormatDeclaration& first = table->formats.front();
  return StoredTable{.key_type = table->key_type, .format = {first.layout, first.row_type}};
}

}  // namespace

Result<Bytes> correction_types(const ReadTxn& txn, const detail::Declarations& program, std::string_view table) {
  const StoredSchema* const schema = detail::ReadTxnState::of(txn).catalog().schema.get();
  const detail::TableDeclaration* const declared = find_table(program, table);
  if (declared == nullptr)
    return fail(Errc::invalid_argument,
                fmt::format("the table {} is not registered: pass it to Commands::add()", table));
  if (declared->was) {
    if (auto types = agreed_types(schema, find_table(program, declared->was->name))) {
      types->key_type = declared->key_type;
      return encode(with_meanings(*types, declared->was->name, schema->notes(), declared));
    }
  }
  if (const auto types = agreed_types(schema, declared))
    return encode(with_meanings(*types, table, schema->notes(), declared));
  if (agreed_types(schema, find_table(program, declared->moves_to)))
    return fail(Errc::invalid_argument, fmt::format("the table {} is now named {}", table, declared->moves_to));
  return fail(
      Errc::invalid_argument,
      fmt::format("the types of {} are not recorded, so nothing was changed. Run `flotilla migrate` first", table));
}

}  // namespace flotilla::state
