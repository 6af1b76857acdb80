#include "table_file/row_commands.hpp"

#include <string>

#include "flotilla/detail/row_writer.hpp"
#include "flotilla/model/corrections.hpp"
#include "flotilla/model/import.hpp"
#include "table_file/values.hpp"

namespace flotilla::table_file {
namespace {

/// The commands get keys as values. A key of the old table is also a value of the new, wider type.
struct WrittenTable {
  std::string name;
  detail::TypeTree key;
  std::shared_ptr<const Formats> formats;

  /// Rows arrive with the tag of their layout, so a newer file still reads those in the log.
  void put(const detail::RowWriter& rows, std::string_view given_key, std::string_view row) const {
    const Format& newest = formats->back();
    rows.put(stored_key_of(key, given_key), detail::with_tag(detail::tag_of_layout(newest.layout),
                                                             recoded(newest.row, in_newest_format(*formats, row))));
  }
};

/// Until a renamed table has moved, tools use its old name.
void add_corrections(Commands& commands, const WrittenTable& table, std::string_view name) {
  constexpr detail::RowCommands corrections{
      .is_key = [](std::string_view /*key*/) { return true; },  // stored_key_of() refuses a wrong one
      .put =
          [](const void* written, WriteTxn& txn, std::string_view key, std::string_view row) {
            const auto& own = *static_cast<const WrittenTable*>(written);
            own.put(detail::RowWriter(txn, own.name), key, row);
          },
      .remove =
          [](const void* written, WriteTxn& txn, std::string_view key) {
            const auto& own = *static_cast<const WrittenTable*>(written);
            const Bytes stored = stored_key_of(own.key, key);
            return detail::RowWriter(txn, own.name).remove(stored);
          }};
  corrections.add_to(commands, name, detail::Closure(new WrittenTable(table)));
}

void add_import(Commands& commands, const WrittenTable& table) {
  const auto run = [table](WriteTxn& txn, const Args& args) -> Result<Bytes> {
    if (auto staged = detail::run_staged_import(txn, args, table.name, 1)) return *staged;
    return detail::run_import(txn, args,
                              [&](std::string_view key, std::string_view row, bool replaces) -> Result<bool> {
                                const detail::RowWriter rows(txn, table.name);
                                if (!replaces && rows.contains(stored_key_of(table.key, key))) return false;
                                table.put(rows, key, row);
                                return true;
                              });
  };
  commands.add(detail::import_sequences()).add(detail::import_command(table.name), 1, run);
}

}  // namespace

void add_row_commands(Commands& commands, const detail::TableDeclaration& declared,
                      const std::shared_ptr<const Formats>& formats) {
  const WrittenTable table{declared.name, detail::TypeTree::parse(declared.key_meaning).value(), formats};
  add_import(commands, table);
  add_corrections(commands, table, table.name);
  detail::add_writable(commands, table.name);
  if (!declared.was) return;
  add_corrections(commands, table, declared.was->name);
  detail::add_writable(commands, declared.was->name);
}

}  // namespace flotilla::table_file
