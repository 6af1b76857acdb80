// The tables of a database, as LMDB knows them.
#pragma once

#include <algorithm>
#include <bitset>
#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "engine/lmdb/lmdb.hpp"
#include "flotilla/txn.hpp"

namespace flotilla::state {

/// Name of the table with the library's own rows. The application's tables cannot have names that begin with "__".
inline constexpr const char* reserved_table = "__flotilla";

/// A table with sorted duplicates has a mirror (pairs/checked_pairs.hpp), whose name is this and that of the table.
inline constexpr std::string_view mirror_prefix = "__mirror:";
inline std::string mirror_name(std::string_view table) {
  return std::string(mirror_prefix).append(table);
}
/// A mirror is opened right after its table, so LMDB gives it the next handle.
constexpr MDB_dbi mirror_of(MDB_dbi table) noexcept {
  return table + 1;
}

/// The application's tables, their mirrors, and the reserved table.
inline constexpr MDB_dbi named_tables_max = 2 * tables_max + 1;
/// One more than the highest handle of a table. LMDB has two tables of its own.
inline constexpr std::size_t handles_max = named_tables_max + 2;

/// Whether a table of the application may have this name (see txn.hpp).
inline bool is_table_name(std::string_view name) {
  return !name.empty() && name.size() <= table_name_bytes_max && !name.starts_with("__") &&
         name.find('\0') == std::string_view::npos;
}

/// Tables are emptied but never deleted, so a handle stays valid until the environment closes.
struct TableEntry {
  MDB_dbi dbi = 0;
  TableKind kind = TableKind::plain;
  /// LMDB transaction that created the table; 0 if the table existed when the database was opened.
  std::size_t created_by = 0;
};

class StoredSchema;  // values/stored_schema.hpp

/// The application's tables as of one transaction.
struct Catalog : std::map<std::string, TableEntry, std::less<>> {
  /// nullptr if there is none. For a read transaction, only the position of a running step may be that of another commit.
  std::shared_ptr<const StoredSchema> schema;

  const value_type& add(std::string name, const TableEntry& table) {
    duplicates_[table.dbi] = table.kind == TableKind::sorted_duplicates;
    return *emplace(std::move(name), table).first;
  }
  bool has_duplicates(MDB_dbi dbi) const noexcept { return duplicates_[dbi]; }
  bool is_mirror(MDB_dbi dbi) const noexcept { return dbi > 0 && duplicates_[dbi - 1]; }
  /// Takes time in proportion to the number of tables. Requires: the handle is that of a table here, or of the reserved one.
  std::string_view name_of(MDB_dbi dbi) const noexcept {
    const auto at = std::ranges::find_if(*this, [dbi](const value_type& table) { return table.second.dbi == dbi; });
    return at == end() ? std::string_view(reserved_table) : at->first;
  }

 private:
  std::bitset<handles_max> duplicates_;
};

}  // namespace flotilla::state
