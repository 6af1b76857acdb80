// The tables of a database, as LMDB knows them.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "engine/lmdb/lmdb.hpp"
#include "flotilla/txn.hpp"

namespace flotilla::state {

/// Name of the one table that belongs to the library. The application's tables cannot have names that begin with "__".
inline constexpr const char* reserved_table = "__flotilla";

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
};

}  // namespace flotilla::state
