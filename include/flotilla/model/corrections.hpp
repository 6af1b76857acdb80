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
#include <optional>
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
/// Precedes the stored bytes of a key that is not of the table's type. No encoded value begins with this byte.
inline constexpr char stored_key_mark = '\xc1';
/// Runs the command that removes a row, if `args` name it by such a key.
std::optional<Result<Bytes>> run_removal_by_stored_key(WriteTxn& txn, const Args& args, std::string_view table);
/// Runs the command that removes a row. `args` begin with its key, and `remove` says whether it existed.
Result<Bytes> run_removal(WriteTxn& txn, const Args& args, const std::function<bool()>& remove);

/// The commands that correct one table. Their functions get the object of a Closure, and an encoded key.
struct RowCommands {
  bool (*is_key)(std::string_view key);
  void (*put)(const void* table, WriteTxn& txn, std::string_view key, std::string_view row);
  bool (*remove)(const void* table, WriteTxn& txn, std::string_view key);  ///< says whether there was a row

  void add_to(Commands& commands, std::string_view name, Closure table) const;
};

template <class Key>
bool decodes_as(std::string_view bytes) {
  auto key = Key();
  return decode_value(bytes, key);
}

/// Requires: decodes_as<Key>(bytes).
template <class Key>
Key decoded_as(std::string_view bytes) {
  auto key = Key();
  static_cast<void>(decode_value(bytes, key));
  return key;
}

/// Until its rows have moved, a table with model::was() has its old name and keys in tools, in errors and in the log.
template <class Declared>
struct OriginCorrections {
  using Old = typename Declared::Keys::Old;

  static void put(const void* declared, WriteTxn& txn, std::string_view old, std::string_view row) {
    const Declared& table = *static_cast<const Declared*>(declared);
    table(txn).put(table.keys().read_old(encode_key(decoded_as<Old>(old)), false), table.formats().read(row));
  }
  static bool remove(const void* declared, WriteTxn& txn, std::string_view encoded) {
    const Declared& table = *static_cast<const Declared*>(declared);
    const Bytes old = encode_key(decoded_as<Old>(encoded));
    auto key = typename Declared::Key();
    try {
      key = table.keys().read_old(old, false);
    } catch (...) {         // a key that cannot be converted stops the migration, so its row must be removable
      text_of_exception();  // rethrows what is a problem of this member
      const OpenTable open(txn.table(table.name()), table.opener());
      if (!open.is_origin()) return false;
      const Bytes bytes = stored_key<Old>(old, open.is_recorded());
      return open.write(bytes, std::nullopt, open.has_indexes() ? open.search_keys(bytes) : IndexKeys(), {});
    }
    return table(txn).remove(key);
  }
  static constexpr RowCommands all{&decodes_as<Old>, &put, &remove};
};

template <class Declared>
struct Corrections {
  using Key = typename Declared::Key;

  /// Rows arrive with the tag of their layout, so a newer program still reads those in the log.
  static void put(const void* declared, WriteTxn& txn, std::string_view key, std::string_view row) {
    const Declared& table = *static_cast<const Declared*>(declared);
    table(txn).put(decoded_as<Key>(key), table.formats().read(row));
  }
  static bool remove(const void* declared, WriteTxn& txn, std::string_view key) {
    return (*static_cast<const Declared*>(declared))(txn).remove(decoded_as<Key>(key));
  }
  static constexpr RowCommands all{&decodes_as<Key>, &put, &remove};
};

template <class Declared>
void add_corrections(Commands& commands, const Declared& table) {
  Corrections<Declared>::all.add_to(commands, table.name(), Closure(new Declared(table)));
  if constexpr (Declared::has_origin)
    OriginCorrections<Declared>::all.add_to(commands, table.keys().origin.name, Closure(new Declared(table)));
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
