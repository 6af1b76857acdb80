// Lets an administrator replace or remove one row with `flotilla put` and `flotilla del`; see docs/operate.md#correct-a-row.
//
//   commands.add(model::correctable(users, orders));
//
// A correction maintains the indexes. A program decides this for each table, because a correction bypasses the checks
// in the program's commands.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>

#include "flotilla/model/table.hpp"

namespace flotilla::detail {

// src/state/FORMAT.md#corrections describes these. A token needs the permission `administer` for names that begin with "__".
inline std::string put_row_command(std::string_view table) {
  return std::string("__put:").append(table);
}
inline std::string remove_row_command(std::string_view table) {
  return std::string("__remove:").append(table);
}

/// How many rows a removal has taken from each table. A dry run fails with this, so that its writes are undone.
struct RemovedRows {
  std::map<std::string, std::uint64_t> tables;
  static constexpr std::string_view error_name = "removed_rows";
};
inline constexpr std::string_view dry_run_argument = "dry run";
/// Runs the command that removes a row. `args` begin with its key, and `remove` says whether it existed.
Result<Bytes> run_removal(WriteTxn& txn, const Args& args, const std::function<bool()>& remove);

/// `put(WriteTxn&, const Key&, std::string_view row)` stores a row. `remove(WriteTxn&, const Key&)` says whether there was one.
template <class Key, class Put, class Remove>
void add_row_commands(Commands& commands, std::string_view table, Put put, Remove remove) {
  commands.add(put_row_command(table), 1, [put](WriteTxn& txn, const Args& args) -> Result<Bytes> {
    auto key = Key();
    if (args.size() != 2 || !decode_value(args[0], key)) return fail(Errc::invalid_argument, "use `flotilla put`");
    put(txn, key, args[1]);
    return Bytes();
  });
  commands.add_removing(remove_row_command(table), 1, [remove](WriteTxn& txn, const Args& args) -> Result<Bytes> {
    auto key = Key();
    if (args.empty() || !decode_value(args[0], key)) return fail(Errc::invalid_argument, "use `flotilla del`");
    return run_removal(txn, args, [&]() -> bool { return remove(txn, key); });
  });
}

/// Until its rows have moved, a table with model::was() has its old name and keys in tools, in errors and in the log.
template <class Declared>
void add_origin_corrections(Commands& commands, const Declared& table) {
  using Old = typename Declared::Keys::Old;
  const auto put = [table](WriteTxn& txn, const Old& old, std::string_view row) {
    table(txn).put(table.keys().read_old(encode_key(old), false), table.formats().read(row));
  };
  const auto remove = [table](WriteTxn& txn, const Old& old) {
    auto key = typename Declared::Key();
    try {
      key = table.keys().read_old(encode_key(old), false);
    } catch (...) {         // a key that cannot be converted stops the migration, so its row must be removable
      text_of_exception();  // rethrows what is a problem of this member
      const OpenTable open(txn.table(table.name()), table.opener());
      if (!open.is_origin()) return false;
      const Bytes bytes = stored_key<Old>(encode_key(old), open.is_recorded());
      return open.write(bytes, std::nullopt, open.has_indexes() ? open.search_keys(bytes) : IndexKeys(), {});
    }
    return table(txn).remove(key);
  };
  add_row_commands<Old>(commands, table.keys().origin.name, put, remove);
}

template <class Declared>
void add_corrections(Commands& commands, const Declared& table) {
  using Key = typename Declared::Key;
  // Rows arrive with the tag of their layout, so a newer program still reads those in the log.
  add_row_commands<Key>(
      commands, table.name(),
      [table](WriteTxn& txn, const Key& key, std::string_view row) { table(txn).put(key, table.formats().read(row)); },
      [table](WriteTxn& txn, const Key& key) { return table(txn).remove(key); });
  if constexpr (Declared::has_origin) add_origin_corrections(commands, table);
}

}  // namespace flotilla::detail

namespace flotilla::model {

/// Returns the commands through which an administrator corrects these tables. Register the tables themselves too.
template <IsDeclaration First, IsDeclaration... More>
Commands correctable(const First& table, const More&... more) {
  Commands commands;
  detail::add_corrections(commands, table);
  (detail::add_corrections(commands, more), ...);
  return commands;
}

}  // namespace flotilla::model
