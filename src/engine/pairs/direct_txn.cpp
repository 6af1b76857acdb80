#include "engine/pairs/direct_txn.hpp"

#include <utility>

#include "engine/pairs/lmdb_pairs.hpp"

namespace flotilla::state {

/// Makes one write, and adds its opposite to the undo record.
class DirectTxn::Recorder : private WriteObserver {
 public:
  /// Calls of replaces() are forwarded to `of_pairs`, and calls of detoured() to `of_pages`. Either may be nullptr.
  Recorder(DirectTxn& txn, TableKind kind, WriteObserver* of_pairs, WriteObserver* of_pages) noexcept
      : txn_(txn), kind_(kind), of_pairs_(of_pairs), of_pages_(of_pages) {}
  virtual ~Recorder() = default;

  int write(MDB_dbi dbi, const PairWrite& write) {
    const int code = TableWriter(txn_.txn_.get(), dbi, kind_, this, &txn_.pages_).write(write, txn_.cursor_of(dbi));
    if (code == 0 && !has_replaced_) txn_.undo_.add(dbi, kind_, true, {write.key, write.value.value_or("")});
    return txn_.pages_.after_write(code);
  }

 private:
  void replaces(MDB_dbi dbi, std::string_view key, std::string_view value) override {
    has_replaced_ = true;
    if (of_pairs_ != nullptr) of_pairs_->replaces(dbi, key, value);
    txn_.undo_.add(dbi, kind_, false, {key, value});
  }
  void detoured(MDB_dbi dbi, std::string_view key, std::size_t value_bytes) override {
    if (of_pages_ != nullptr) of_pages_->detoured(dbi, key, value_bytes);
  }

  DirectTxn& txn_;
  const TableKind kind_;
  WriteObserver* const of_pairs_;
  WriteObserver* const of_pages_;
  bool has_replaced_ = false;
};

TableCursor& DirectTxn::cursor_of(MDB_dbi dbi) noexcept {
  CachedCursor& cached = cursors_[dbi % cursors_.size()];
  if (std::exchange(cached.dbi, dbi) != dbi) cached.cursor.close();
  return cached.cursor;
}

void DirectTxn::close_cursors() noexcept {
  for (CachedCursor& cached : cursors_) cached.cursor.close();
}

[[gnu::flatten]] int DirectTxn::get(MDB_dbi dbi, std::string_view key, std::string_view& value) {
  TableCursor& cursor = cursor_of(dbi);
  if (cursor.get() == nullptr) {
    LmdbPairs pairs(txn_.get());
    if (pairs.kind(dbi) != TableKind::plain) return pairs.get(dbi, key, value);
    if (const int code = cursor.open(txn_.get(), dbi); code != 0) return code;
  }
  MDB_val found{};
  const int code = cursor.find(key, found);
  value = lmdb::to_view(found);
  return code;
}

int DirectTxn::count(MDB_dbi dbi, std::uint64_t& pairs) {
  return LmdbPairs(txn_.get()).count(dbi, pairs);
}

int DirectTxn::open_cursor(MDB_dbi dbi, std::unique_ptr<PairCursor>& cursor) {
  return LmdbPairs(txn_.get()).open_cursor(dbi, cursor);
}

int DirectTxn::write(MDB_dbi dbi, TableKind kind, const PairWrite& write, WriteObserver* observer) {
  return Recorder(*this, kind, observer, observer).write(dbi, write);
}

int DirectTxn::repeat(MDB_dbi dbi, TableKind kind, const PairWrite& write, WriteObserver* observer) {
  if (observer != nullptr) observer->detoured(dbi, write.key, write.value.value_or("").size());
  return Recorder(*this, kind, nullptr, observer).write(dbi, write);
}

int DirectTxn::clear(MDB_dbi dbi, TableKind kind) {
  const auto record = [&](const KeyValue& pair) {
    undo_.add(dbi, kind, false, pair);
    return undo_.is_complete();
  };
  std::uint64_t pairs = 0;
  if (count(dbi, pairs) != 0 || pairs > cleared_pairs_max || each(dbi, {}, record) != 0) undo_.discard();
  cursor_of(dbi).close();
  return mdb_drop(txn_.get(), dbi, 0);
}

int DirectTxn::in_lmdb(MDB_txn*& txn) {
  undo_.discard();
  txn = txn_.get();
  return 0;
}

void DirectTxn::begin_command(CommandObserver& observer) noexcept {
  command_ = &observer;
  undo_.begin();
}

bool DirectTxn::undo() {
  return undo_.revert(
      [this](MDB_dbi dbi, TableKind kind, const PairWrite& write) { return repeat(dbi, kind, write, command_); });
}

int DirectTxn::try_commit(unsigned refusals) {
  close_cursors();
  return pages_.after_commit(try_commit_writes(txn_, reserved_, refusals));
}

int DirectTxn::run_and_commit(const std::function<int(DirectTxn&)>& write) {
  constexpr unsigned refusals_max = 8;
  int code = MDB_PAGE_FULL;
  for (unsigned refusals = 0; (code == MDB_PAGE_FULL || code == MDB_TXN_FULL) && refusals < refusals_max; ++refusals) {
    code = restart();
    if (code == 0) code = write(*this);
    if (code == 0) code = try_commit(refusals);
  }
  end();
  return code;
}

Result<bool> DirectTxn::commit(unsigned refusals) {
  return outcome_of_commit(try_commit(refusals));
}

int DirectTxn::restart() {
  end();
  return begin();
}

void DirectTxn::end() noexcept {
  undo_.discard();
  close_cursors();
  txn_.abort();
  pages_.end_transaction();
}

}  // namespace flotilla::state
