// The commands behind `flotilla put` and `flotilla del` for a declared table (FORMAT.md#corrections).
#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "flotilla/detail/row_writer.hpp"
#include "flotilla/model/corrections.hpp"
#include "flotilla/model/errors.hpp"
#include "schema/declared/declared.hpp"
#include "schema/declared/schema_access.hpp"
#include "schema/tables/references.hpp"
#include "state/txn/table_access.hpp"

namespace flotilla::detail {
namespace {

/// Returns the size of each recorded table, except for the partial copies that a move makes.
RemovedRows sizes_of_recorded_tables(WriteTxn& txn) {
  RemovedRows sizes;
  if (state::running_schema() == nullptr) return sizes;
  const state::StoredSchema::Tables& tables = state::running_schema()->tables();
  for (const auto& [name, known] : tables) {
    if (known->stored.phase == state::StoredTable::Phase::recorded) sizes.tables[name] = txn.table(name).size();
  }
  for (const auto& [name, known] : tables) {
    if (known->stored.is_moving() && known->stored.step) sizes.tables.erase(known->stored.step->name);
  }
  return sizes;
}

/// A correction converts its row to the newest layout and back. So a lossy layout whose step has not begun would make it store
/// another row than the given one. Requires: the row can be converted.
Result<Bytes> check_row_is_kept(std::string_view table, std::string_view row) {
  const TableDeclaration* const declared = state::find_table(state::running_program(), table);
  if (declared == nullptr || !rules_in_force().refuses_all_lost_values) return Bytes();
  const auto& formats = declared->formats;
  const std::uint32_t tag = take_tag(row);
  auto format = std::ranges::find(formats, tag, [](const auto& one) { return tag_of_layout(one.layout); });
  if (format == formats.end()) return Bytes();
  const state::StoredTable stored = state::stored_table(table);
  for (Bytes value(row); ++format != formats.end(); value = format->convert(value)) {
    if (!format->is_lossy || stored.offers(format->layout) || !format->loses(value)) continue;
    return fail(Errc::invalid_argument,
                fmt::format("the waiting layout {} of {} would discard a part of this row, so nothing was changed. Run "
                            "`flotilla migrate` first. Or give the row as that layout leaves it, with 0 or an empty "
                            "value in a removed field",
                            format->layout, table));
  }
  return Bytes();
}

}  // namespace

Result<Bytes> run_removal(WriteTxn& txn, const Args& args, const std::function<bool()>& remove) {
  const bool counts = rules_in_force().counts_removed_rows;
  const bool is_dry_run = counts && args.size() == 2 && args[1] == dry_run_argument;
  if (args.size() != 1 && !is_dry_run) return fail(Errc::invalid_argument, "use `flotilla del`");
  RemovedRows removed = counts ? sizes_of_recorded_tables(txn) : RemovedRows();
  if (!remove()) return Bytes(1, '\0');
  if (!counts) return Bytes(1, '\1');
  for (auto& [name, rows] : removed.tables) rows -= txn.table(name).size();
  std::erase_if(removed.tables, [](const auto& table) { return table.second == 0; });
  if (!is_dry_run) return '\1' + encode_value(removed);
  state::DeferredReferences::of_command().check(txn);
  return model::reject(removed);
}

std::optional<Result<Bytes>> run_removal_by_stored_key(WriteTxn& txn, const Args& args, std::string_view table) {
  if (args.empty() || !args[0].starts_with(stored_key_mark)) return std::nullopt;
  const std::string_view key = args[0].substr(1);
  return run_removal(txn, args, [&] { return RowWriter(txn, table).store(key, std::nullopt); });
}

void RowCommands::add_to(Commands& commands, std::string_view name, Closure table) const {
  auto replace = [*this, table, own = std::string(name)](WriteTxn& txn, const Args& args) -> Result<Bytes> {
    if (args.size() != 2 || !is_key(args[0])) return fail(Errc::invalid_argument, "use `flotilla put`");
    // This comes first, because it finds out whether the row can be converted, and whether the voters agree on the table.
    put(table.get(), txn, args[0], args[1]);
    return check_row_is_kept(own, args[1]);
  };
  commands.add(put_row_command(name), 1, std::move(replace));
  auto run = [*this, table = std::move(table), own = std::string(name)](WriteTxn& txn,
                                                                        const Args& args) -> Result<Bytes> {
    if (auto removed = run_removal_by_stored_key(txn, args, own)) return *removed;
    if (args.empty() || !is_key(args[0])) return fail(Errc::invalid_argument, "use `flotilla del`");
    return run_removal(txn, args, [&] { return remove(table.get(), txn, args[0]); });
  };
  commands.add_removing(remove_row_command(name), 1, std::move(run));
}

}  // namespace flotilla::detail
