// The transaction of a batch that writes directly to LMDB, without the write buffer.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <memory>
#include <string_view>

#include "engine/pairs/pairs.hpp"
#include "engine/pairs/undo_record.hpp"

namespace flotilla::state {

/// Each table keeps a cursor where it was last used. LMDB searches that leaf first, so a put after a get of the same
/// key does not descend the tree again, and neither do ascending keys. Thread: one from begin() to end().
class DirectTxn final : public BatchTxn {
 public:
  /// `reserved` is the handle of the reserved table.
  DirectTxn(MDB_env* env, MDB_dbi reserved) noexcept : env_(env), reserved_(reserved) {}

  [[nodiscard]] int begin() { return txn_.begin_write_in(env_); }
  /// Makes a write that the checksums and digests already include, such as an undo or a buffered write. `observer`
  /// learns only that LMDB's pages have changed.
  int repeat(MDB_dbi dbi, TableKind kind, const PairWrite& write, WriteObserver* observer);
  /// Like commit(), but returns LMDB's code, which is MDB_PAGE_FULL if LMDB refuses the commit.
  [[nodiscard]] int try_commit(unsigned refusals);
  /// Makes a whole transaction. `write` is called again if LMDB refuses the commit, or has had too little room for its pages. Both
  /// return LMDB's code.
  [[nodiscard]] int run_and_commit(const std::function<int(DirectTxn&)>& write);

  int get(MDB_dbi dbi, std::string_view key, std::string_view& value) override;
  int count(MDB_dbi dbi, std::uint64_t& pairs) override;
  int open_cursor(MDB_dbi dbi, std::unique_ptr<PairCursor>& cursor) override;
  int write(MDB_dbi dbi, TableKind kind, const PairWrite& write, WriteObserver* observer) override;
  int clear(MDB_dbi dbi, TableKind kind) override;
  int in_lmdb(MDB_txn*& txn) override;
  void begin_command(CommandObserver& observer) noexcept override;
  void keep() noexcept override { undo_.discard(); }
  bool undo() override;
  Result<bool> commit(unsigned refusals) override;
  int restart() override;
  bool has_overflowed() const noexcept override { return pages_.has_overflowed(); }
  void end() noexcept override;

 private:
  struct CachedCursor {
    MDB_dbi dbi = 0;
    TableCursor cursor;
  };
  class Recorder;
  TableCursor& cursor_of(MDB_dbi dbi) noexcept;
  void close_cursors() noexcept;

  MDB_env* const env_;
  const MDB_dbi reserved_;
  lmdb::Txn txn_;
  // Indexed by the table's handle modulo the size. The cursors must be closed before txn_ ends.
  std::array<CachedCursor, 32> cursors_;
  ChangedPages pages_;
  UndoRecord undo_;
  WriteObserver* command_ = nullptr;
};

}  // namespace flotilla::state
