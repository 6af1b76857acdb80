#include "engine/pairs/lmdb_pairs.hpp"

#include <algorithm>
#include <array>
#include <new>
#include <utility>

#include "engine/lmdb/page.hpp"
#include "engine/lmdb/splits.hpp"
#include "engine/pairs/committed_trees.hpp"
#include "engine/pairs/page_cursor.hpp"

namespace flotilla::state {
namespace {

class LmdbCursor final : public PairCursor {
 public:
  explicit LmdbCursor(lmdb::CursorOwner cursor) noexcept : cursor_(std::move(cursor)) {}

  int move(MDB_cursor_op op, KeyValue& pair) override {
    pending_code_ = 0;
    MDB_val key = lmdb::to_val(pair.first);
    MDB_val value = lmdb::to_val(pair.second);
    int code = mdb_cursor_get(cursor_.get(), &key, &value, op);
    // This operation does not set the key, which would still point to the caller's bytes.
    if (code == 0 && op == MDB_GET_BOTH_RANGE) code = mdb_cursor_get(cursor_.get(), &key, &value, MDB_GET_CURRENT);
    if (code == 0) pair = {lmdb::to_view(key), lmdb::to_view(value)};
    if (code == 0) read_ahead_of_scan(op, pair);
    return code;
  }
  /// Each call reads twice as many pairs as the one before, so a short scan reads few pairs that it does not need.
  int read_many(MDB_cursor_op op, std::span<const KeyValue>& pairs) override {
    std::size_t count = 0;
    while (pending_code_ == 0 && count < read_size_ && (pending_code_ = move(op, read_pairs_[count])) == 0) ++count;
    read_size_ = std::min(2 * read_size_, read_many_max);
    pairs = {read_pairs_.data(), count};
    return count > 0 ? 0 : pending_code_;
  }

 private:
  /// Reads ahead of a long scan. LMDB does not tell where a leaf ends, so this estimates it from the sizes of the
  /// pairs.
  void read_ahead_of_scan(MDB_cursor_op op, const KeyValue& pair) noexcept {
    constexpr std::size_t leaf_bytes = 3000;
    if (op != MDB_NEXT && op != MDB_PREV) ahead_ = {};
    passed_bytes_ += node_header_bytes + pair.first.size() + (pair.second.size() < 2048 ? pair.second.size() : 0);
    if (passed_bytes_ < leaf_bytes) return;
    passed_bytes_ -= leaf_bytes;
    if (ahead_.passes_leaf()) request(pair.first, op == MDB_NEXT);
  }
  [[gnu::noinline]] void request(std::string_view key, bool forward) noexcept {
    MDB_txn* const txn = mdb_cursor_txn(cursor_.get());
    const MDB_dbi dbi = mdb_cursor_dbi(cursor_.get());
    if (LmdbPairs(txn).kind(dbi) == TableKind::plain)
      ahead_.request(CommittedTrees(mdb_txn_env(txn)).of(dbi), key, forward);
  }

  ScanReadAhead ahead_;
  std::size_t passed_bytes_ = 0;
  lmdb::CursorOwner cursor_;
  int pending_code_ = 0;  ///< the code that ended the last read_many() early
  std::size_t read_size_ = 1;
  std::array<KeyValue, read_many_max> read_pairs_;
};

}  // namespace

int LmdbPairs::get(MDB_dbi dbi, std::string_view key, std::string_view& value) {
  MDB_val wanted = lmdb::to_val(key);
  MDB_val found{};
  const int code = mdb_get(txn_, dbi, &wanted, &found);
  value = lmdb::to_view(found);
  return code;
}

int LmdbPairs::count(MDB_dbi dbi, std::uint64_t& pairs) {
  MDB_stat stat{};
  const int code = mdb_stat(txn_, dbi, &stat);
  pairs = stat.ms_entries;
  return code;
}

int LmdbPairs::open_cursor(MDB_dbi dbi, std::unique_ptr<PairCursor>& cursor) {
  lmdb::CursorOwner opened;
  if (const int code = lmdb::ensure_cursor(txn_, dbi, opened); code != 0) return code;
  cursor.reset(new (std::nothrow) LmdbCursor(std::move(opened)));
  return cursor ? 0 : ENOMEM;
}

int LmdbPairs::write(MDB_dbi dbi, TableKind kind, const PairWrite& write, WriteObserver* observer) {
  return TableWriter(txn_, dbi, kind, observer).write(write);
}

TableKind LmdbPairs::kind(MDB_dbi dbi) const noexcept {
  unsigned flags = 0;
  // It fails only for an invalid handle, which any other use of the handle reports.
  mdb_dbi_flags(txn_, dbi, &flags);
  return (flags & MDB_DUPSORT) != 0 ? TableKind::sorted_duplicates : TableKind::plain;
}

void MappedPairs::begin(MDB_txn* txn, std::string_view map) noexcept {
  txn_ = txn;
  map_ = map;
  known_ = {};
}

const MappedTree& MappedPairs::tree_of(MDB_dbi dbi) noexcept {
  MappedTree& tree = trees_[dbi % known_max];
  if (std::exchange(known_[dbi % known_max], dbi) == dbi) return tree;
  tree = {};
  lmdb::CursorOwner cursor;
  if (map_.empty() || lmdb::ensure_cursor(txn_, dbi, cursor) != 0) return tree;
  const std::size_t page_bytes = lmdb::page_bytes_of(txn_);
  const CursorPath path(cursor.get(), page_bytes, false);
  const auto record = path.is_readable() ? path.record() : std::nullopt;
  if (!record || record->flags != 0 || record->depth > PageCursor::depth_max) return tree;
  return tree = {map_.substr(0, lmdb::used_bytes(mdb_txn_env(txn_))), page_bytes, record->root, record->depth};
}

int MappedPairs::get(MDB_dbi dbi, std::string_view key, std::string_view& value) {
  const Found found = search(tree_of(dbi), key);
  if (!found.is_certain) return LmdbPairs::get(dbi, key, value);
  if (!found.value) return MDB_NOTFOUND;
  value = *found.value;
  return 0;
}

int MappedPairs::open_cursor(MDB_dbi dbi, std::unique_ptr<PairCursor>& cursor) {
  const MappedTree& tree = tree_of(dbi);
  if (tree.depth == 0) return LmdbPairs::open_cursor(dbi, cursor);
  cursor.reset(new (std::nothrow) PageCursor(tree));
  return cursor ? 0 : ENOMEM;
}

}  // namespace flotilla::state
