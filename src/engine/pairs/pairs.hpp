// The interface to the key-value pairs of all tables in one transaction. It separates the users of tables from what
// stores them: LMDB alone, or LMDB behind a write buffer (engine/buffer). Each function that returns an int returns
// LMDB's code.
//
// Thread: that of the transaction.
#pragma once

#include <cerrno>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string_view>

#include "engine/lmdb/catalog.hpp"
#include "engine/lmdb/lmdb.hpp"
#include "engine/lmdb/writes.hpp"
#include "flotilla/error.hpp"
#include "flotilla/txn.hpp"

namespace flotilla::state {

/// A cursor must be destroyed before the next write of its transaction.
class PairCursor {
 public:
  static constexpr std::size_t read_many_max = 16;

  virtual ~PairCursor() = default;
  /// Does what mdb_cursor_get() does for FIRST, LAST, SET_KEY, SET_RANGE, NEXT, PREV and NEXT_NODUP; with duplicates
  /// also for GET_BOTH_RANGE and NEXT_DUP. After a move that finds nothing, the next one must not be relative.
  virtual int move(MDB_cursor_op op, KeyValue& pair) = 0;
  /// Repeats MDB_NEXT or MDB_PREV as often as that is cheap, but at least once. `pairs` receives the results, and is
  /// valid until the next move.
  virtual int read_many(MDB_cursor_op op, std::span<const KeyValue>& pairs) = 0;
};

class Pairs {
 public:
  virtual ~Pairs() = default;
  virtual int get(MDB_dbi dbi, std::string_view key, std::string_view& value) = 0;
  virtual int count(MDB_dbi dbi, std::uint64_t& pairs) = 0;
  virtual int open_cursor(MDB_dbi dbi, std::unique_ptr<PairCursor>& cursor) = 0;
  /// See TableWriter. Only a write transaction has this.
  virtual int write(MDB_dbi /*dbi*/, TableKind /*kind*/, const PairWrite& /*write*/, WriteObserver* /*observer*/) {
    return EACCES;
  }

  /// Requires: the table has duplicates.
  int find_pair(MDB_dbi dbi, const KeyValue& wanted) {
    std::unique_ptr<PairCursor> cursor;
    KeyValue pair = wanted;
    int code = open_cursor(dbi, cursor);
    if (code == 0) code = cursor->move(MDB_GET_BOTH_RANGE, pair);
    return code == 0 && pair.second != wanted.second ? MDB_NOTFOUND : code;
  }
  /// Calls visit(pair) for the pairs from the key `from` on, until it returns false. It must not write.
  template <class Visit>
  int each(MDB_dbi dbi, std::string_view from, Visit visit) {
    std::unique_ptr<PairCursor> cursor;
    KeyValue pair{from, {}};
    int code = open_cursor(dbi, cursor);
    if (code == 0) code = cursor->move(from.empty() ? MDB_FIRST : MDB_SET_RANGE, pair);
    while (code == 0 && visit(pair)) code = cursor->move(MDB_NEXT, pair);
    return code == MDB_NOTFOUND ? 0 : code;
  }
};

/// Learns which values the writes of commands replace. A put may be queued, so the call can come late, but it comes
/// before BatchTxn::apply_queued_puts() or a count() of that table returns.
class CommandObserver : public WriteObserver {
 public:
  /// Like replaces(), for a write of a command that has ended.
  virtual void replaced_earlier(MDB_dbi dbi, std::string_view key, std::string_view value) = 0;

 protected:
  ~CommandObserver() = default;
};

/// The write transaction of a batch. One object serves one batch after the other. Thread: apply.
class BatchTxn : public Pairs {
 public:
  struct End {
    void operator()(BatchTxn* txn) const noexcept { txn->end(); }
  };
  /// Aborts the transaction unless it was committed.
  using Open = std::unique_ptr<BatchTxn, End>;
  /// clear() does not read the pairs of a table with more than this, so such a clear can be neither undone nor
  /// buffered.
  static constexpr std::uint64_t cleared_pairs_max = 4096;

  virtual int clear(MDB_dbi dbi, TableKind kind) = 0;
  /// Provides LMDB's write transaction, with all writes so far, for changes that undo() cannot revert.
  virtual int in_lmdb(MDB_txn*& txn) = 0;

  /// Begins the writes of a command. WriteObserver::detoured() learns of each write to LMDB that the command did not
  /// ask for.
  virtual void begin_command(CommandObserver& observer) noexcept = 0;
  /// Keeps the writes of that command.
  virtual void keep() noexcept = 0;
  /// Reverts the writes of that command. If this returns false, restart() must follow.
  [[nodiscard]] virtual bool undo() = 0;

  /// Completes the puts that are still queued. Call this after the last command.
  [[nodiscard]] virtual int apply_queued_puts() { return 0; }
  /// See commit_writes().
  [[nodiscard]] virtual Result<bool> commit(unsigned refusals) = 0;
  /// Discards all writes of the batch, and begins it again. This also works after an error or a failed commit.
  [[nodiscard]] virtual int restart() = 0;

  /// See ChangedPages::has_overflowed().
  virtual bool has_overflowed() const noexcept = 0;
  /// Whether the writes so far are in a buffer. Views that reads return then stay valid until the batch ends.
  virtual bool is_buffered() const noexcept { return false; }
  /// Whether the batch should take no further entries.
  virtual bool is_full() const noexcept { return false; }
  virtual void end() noexcept = 0;
};

}  // namespace flotilla::state
