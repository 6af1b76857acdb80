#include "state/rows/checksums.hpp"

#include <string>

#include "state/lmdb/read_ahead.hpp"

namespace flotilla::state {

void ChecksumChanges::remove(MDB_dbi table, std::string_view key, std::string_view value) noexcept {
  read_ahead(value);
  added_to(table) -= checksum_of({key, value});
}

void ChecksumChanges::clear(MDB_dbi table) noexcept {
  added_to(table) = 0;
  cleared_[table] = true;
}

std::uint64_t& ChecksumChanges::added_to(MDB_dbi table) noexcept {
  if (!changed_[table]) added_[table] = 0;
  changed_[table] = true;
  return added_[table];
}

int ChecksumChanges::write(const Rows& rows, const Catalog& catalog) const {
  if (changed_.none()) return 0;
  for (const auto& [name, table] : catalog) {
    if (!changed_[table.dbi]) continue;
    const std::string key = table_key(name);
    std::string_view bytes;
    if (const int code = rows.get(key, bytes); code != 0) return code;
    std::optional<TableRow> row = decode_table(bytes);
    if (!row) return MDB_CORRUPTED;
    row->checksum = (cleared_[table.dbi] ? 0 : row->checksum) + added_[table.dbi];
    if (const int code = rows.put(key, encode(*row)); code != 0) return code;
  }
  return 0;
}

}  // namespace flotilla::state
