#include "state/txn/accepted_damage.hpp"

#include <map>
#include <utility>

#include "engine/pairs/direct_txn.hpp"
#include "engine/pairs/lmdb_pairs.hpp"
#include "state/rows/checksums.hpp"
#include "state/values/programs.hpp"

namespace flotilla::state {
namespace {

// All functions return LMDB's code. They read `before`, the last commit, whose pages the writes leave alone.

int accept_pairs(Pairs& before, DirectTxn& txn, const TableEntry& table, std::uint64_t& checksum) {
  const bool is_plain = table.kind == TableKind::plain;
  int code = is_plain ? 0 : txn.clear(mirror_of(table.dbi), table.kind);
  const auto accept = [&](const KeyValue& pair) {
    const auto& [key, stored] = pair;
    const std::string_view value = is_plain ? without_checksum(stored) : stored;
    const PairChecksum right(key, value);
    checksum += share_of(key, right.number());
    if (!is_plain) {
      code = txn.write(mirror_of(table.dbi), table.kind, {false, key, value}, nullptr);
    } else if (!has_right_checksum(key, stored)) {
      code = txn.write(table.dbi, table.kind, {false, key, value, right.bytes()}, nullptr);
    }
    return code == 0;
  };
  const int read = code == 0 ? before.each(table.dbi, {}, accept) : 0;
  return read != 0 ? read : code;
}

/// Makes the next start verify all indexes and rules, and tolerate what differs.
int forget_verifications(const Rows& rows) {
  std::map<std::string, std::string> changed;
  int code = rows.each(node_prefix, [&](std::string_view key, std::string_view value) {
    auto row = decode_node(value);
    if (row && row->shapes.erase(std::string(verified_label)) > 0) changed.emplace(key, encode(*row));
    return true;
  });
  for (const auto& [key, value] : changed) code = code == 0 ? rows.put(key, value) : code;
  return code;
}

int accept_all(Pairs& before, DirectTxn& txn, const Database& database, const std::vector<std::string>& tables) {
  const MDB_dbi reserved = database.environment().reserved();
  const Rows rows(txn, reserved);
  const auto catalog = database.catalog();
  std::uint64_t unused = 0;
  if (const int code = accept_pairs(before, txn, {reserved}, unused); code != 0) return code;
  for (const std::string& name : tables) {
    const auto table = catalog->find(name);
    if (table == catalog->end()) continue;  // the reserved one
    TableRow row{table->second.kind};
    int code = accept_pairs(before, txn, table->second, row.checksum);
    if (code == 0) code = rows.put(table_key(name), encode(row));
    if (code != 0) return code;
  }
  return forget_verifications(rows);
}

}  // namespace

Result<void> accept_tables(const Database& database, const std::vector<std::string>& tables) {
  const Environment& env = database.environment();
  const auto reader = lmdb::Txn::begin_read(env.handle());
  if (!reader) return fail(reader.error());
  LmdbPairs before(reader->get());
  const int code = DirectTxn(env.handle(), env.reserved()).run_and_commit([&](DirectTxn& txn) {
    return accept_all(before, txn, database, tables);
  });
  return code == 0 ? Result<void>() : fail(lmdb::error_of(code, "record new checksums"));
}

}  // namespace flotilla::state
