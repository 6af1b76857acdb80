#include "state/rows/checksums.hpp"

#include <span>
#include <string>

namespace flotilla::state {

void ChecksumChanges::remove_earlier(MDB_dbi table, std::string_view key, std::uint64_t share) noexcept {
  const std::uint64_t with_pair = added_to(table);
  remove(table, key, share);
  for (Before& before : std::span(before_).first(before_count_)) {
    if (before.table == table || (before.table == passed_slot && has_passed(table, key)))
      before.added += added_[table] - with_pair;
  }
}

void ChecksumChanges::committed() noexcept {
  if (passed_ == nullptr) return;
  passed_->added += added_to(passed_slot);
  if (cleared_[passed_->table]) passed_->was_cleared = true;
}

void ChecksumChanges::clear(MDB_dbi table) noexcept {
  added_to(table) = 0;
  cleared_[table] = true;
}

std::uint64_t& ChecksumChanges::added_to(MDB_dbi table) noexcept {
  if (!changed_[table]) added_[table] = 0;
  changed_[table] = true;
  if (!has_before_[table]) before_[before_count_++] = {table, cleared_[table], added_[table]};
  has_before_[table] = true;
  return added_[table];
}

void ChecksumChanges::begin_command() noexcept {
  while (before_count_ > 0) has_before_[before_[--before_count_].table] = false;
}

void ChecksumChanges::undo() noexcept {
  for (const Before& before : std::span(before_).first(before_count_)) {
    cleared_[before.table] = before.cleared;
    added_[before.table] = before.added;
  }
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
