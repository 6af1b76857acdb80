#include "state/txn/verification.hpp"

#include "engine/lmdb/read_ahead.hpp"
#include "state/copies/content.hpp"
#include "state/rows/checksums.hpp"
#include "state/rows/rows.hpp"
#include "state/txn/database.hpp"
#include "state/txn/table_access.hpp"

namespace flotilla::state {

Result<std::vector<VerifiedTable>> verify_tables(const ReadTxn& txn, const files::Cancelled& cancelled) {
  detail::ReadTxnState& state = detail::ReadTxnState::of(txn);
  const Environment& env = state.database().environment();
  const auto found_damage = [&](const std::string& table) {
    const Error damage = check_checksums({table}).error();
    env.record_damage(damage);
    return fail(damage);
  };
  Neighbors neighbors;
  std::vector<VerifiedTable> tables;
  for (const auto& [name, entry] : state.catalog()) {
    const Table table = detail::TableAccess::as_stored(txn.table(name));
    ContentHash hash;
    hash.table(name, table.kind(), table.size());
    std::uint64_t checksum = 0;
    for (const auto& [key, value] : table.all()) {
      if (cancelled()) return fail(Error(Errc::closed));
      neighbors.load(key);
      neighbors.load(value);
      hash.pair(key, value);
      // A damaged branch page hides a pair from a search, but not from this scan.
      const bool is_found = table.kind() == TableKind::plain ? table.contains(key) : table.contains(key, value);
      if (is_found) checksum += checksum_of({key, value});
    }
    std::string_view bytes;
    if (const int code = state.rows().get(table_key(name), bytes); code != 0) state.fault(code, "read a table row");
    if (txn.error()) break;
    const auto row = decode_table(bytes);
    if (!row || row->checksum != checksum) return found_damage(name);
    tables.push_back({name, table.size(), hash.digest()});
  }
  if (txn.error()) return fail(*txn.error());
  const int code = state.rows().each({}, [&](std::string_view, std::string_view) { return !cancelled(); });
  if (code == lmdb::wrong_row) return found_damage(reserved_table);
  if (code != 0) return fail(lmdb::error_of(code, "read the reserved table"));
  if (cancelled()) return fail(Error(Errc::closed));
  return tables;
}

}  // namespace flotilla::state
