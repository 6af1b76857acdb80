// A batch that runs in a write transaction of LMDB.
#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <string_view>

#include "state/pairs/pairs.hpp"
#include "state/pairs/undo_record.hpp"

namespace flotilla::state {

/// Each table keeps a cursor where it was last used. LMDB searches that leaf first, so a put after a get of the same key does not
/// descend the tree again, and neither do ascending keys. Thread: one from begin() to end().
class DirectTxn final : public BatchTxn {
 public:
  /// `reserved` is the reserved table.
  DirectTxn(MDB_env* env, MDB_dbi reserved) noexcept : env_(env), reserved_(reserved) {}

  [[nodiscard]] int begin() { return txn_.begin_write_in(env_); }
  /// Makes a write whose effect on checksums and digests is already counted. `observer` only learns that LMDB's pages have changed.
  int repeat(MDB_dbi dbi, TableKind kind, const PairWrite& write, WriteObserver* observer);
  /// Like commit(), but returns MDB_PAGE_FULL for a refusal.
  [[nodiscard]] int try_commit(unsigned refusals);

  int get(MDB_dbi dbi, std::string_view key, std::string_view& value) override;
  int count(MDB_dbi dbi, std::uint64_t& pairs) override;
  int open_cursor(MDB_dbi dbi, std::unique_ptr<PairCursor>& cursor) override;
  int write(MDB_dbi dbi, TableKind kind, const PairWrite& write, WriteObserver* observer) override;
  int clear(MDB_dbi dbi, TableKind kind) override;
  int in_lmdb(MDB_txn*& txn) override;
  void begin_command(CommandObserver& observer) noexcept override;
  void keep() noexcept override { undo_.give_up(); }
  bool undo() override;
  Result<bool> commit(unsigned refusals) override;
  int restart() override;
  bool has_overflowed() const noexcept override { return pages_.has_overflowed(); }
  void end() noexcept override;

 private:
  struct Kept {
    MDB_dbi dbi = 0;
    lmdb::CursorOwner cursor;
  };
  class Recorder;
  lmdb::CursorOwner& cursor_of(MDB_dbi dbi) noexcept;

  MDB_env* const env_;
  const MDB_dbi reserved_;
  lmdb::Txn txn_;
  std::array<Kept, 32> kept_;  // by the remainders of their handles; they must close before txn_ ends
  ChangedPages pages_;
  UndoRecord undo_;
  WriteObserver* command_ = nullptr;
};

}  // namespace flotilla::state
