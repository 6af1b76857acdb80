#include "state/checksums.hpp"

#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <string>

namespace flotilla::state {
namespace {

/// The map has no read-ahead, so hashing a large value would otherwise wait for the disk once per page. One request
/// loads no more than the disk's read-ahead size, which is usually this.
constexpr std::size_t load_ahead_bytes = 128u << 10;
constexpr std::size_t load_ahead_bytes_min = 32u << 10;

void load_ahead(std::string_view value) {
  static const auto page_bytes = static_cast<std::uintptr_t>(::sysconf(_SC_PAGESIZE));
  const char* const end = value.data() + value.size();
  const char* at = value.data() - reinterpret_cast<std::uintptr_t>(value.data()) % page_bytes;
  while (at < end) {
    const std::size_t bytes = std::min(load_ahead_bytes, static_cast<std::size_t>(end - at));
    ::madvise(const_cast<char*>(at), bytes, MADV_WILLNEED);
    at += bytes;
  }
}

}  // namespace

void ChecksumChanges::remove(MDB_dbi table, std::string_view key, std::string_view value) noexcept {
  if (value.size() >= load_ahead_bytes_min) load_ahead(value);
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
