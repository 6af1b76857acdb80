// What the public transactions and cursors are made of: TxnState, ReadTxnState and CursorState.
//
// Thread: that of the transaction.
#pragma once

#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "base/digest_at.hpp"
#include "base/fork.hpp"
#include "base/random.hpp"
#include "engine/buffer/merged_pairs.hpp"
#include "engine/lmdb/catalog.hpp"
#include "engine/lmdb/lmdb.hpp"
#include "engine/pairs/checked_pairs.hpp"
#include "engine/pairs/pairs.hpp"
#include "flotilla/txn.hpp"
#include "state/txn/query_scope.hpp"
#include "state/txn/read_count.hpp"
#include "state/txn/running_command.hpp"

namespace flotilla::state {
class Database;
class Environment;
class Rows;
namespace runs {
class Entries;
class RunSet;
}  // namespace runs
}  // namespace flotilla::state

namespace flotilla::detail {

/// A transaction as tables and cursors see it. They know a table by a handle. That is an LMDB handle, or in a
/// WriteTxnState a number that stands for a table that does not exist yet.
class TxnState {
 public:
  explicit TxnState(std::shared_ptr<const state::Catalog> catalog) : catalog_(std::move(catalog)) {}
  TxnState(const TxnState&) = delete;
  TxnState& operator=(const TxnState&) = delete;
  virtual ~TxnState();

  /// The pairs of the application's tables.
  state::CheckedPairs& pairs() noexcept { return checked_; }
  /// The library's own rows.
  state::Rows rows() const noexcept;
  /// Throws in a forked child. LMDB may reuse pages that the child reads, because the child has no reader slot.
  void check_process() const {
    if (forked_since(fork_generation_)) throw_forked();
  }
  const state::Catalog& catalog() const noexcept { return *catalog_; }
  /// The LMDB handle; 0 if the table does not exist.
  virtual MDB_dbi dbi(unsigned handle) const noexcept { return handle & ~runs_bit; }
  /// Marks a handle whose pairs are the entries in the table's sorted runs.
  static constexpr unsigned runs_bit = 1u << 29;
  /// What the running command has put into such a table, or nullptr.
  virtual state::runs::Entries* added_entries(MDB_dbi /*dbi*/) const noexcept { return nullptr; }
  virtual bool writable() const noexcept { return false; }
  /// Returns bytes that LMDB returned, or a copy of them, so that they do not change before the transaction or the
  /// command ends.
  virtual std::string_view keep(unsigned /*handle*/, std::string_view /*key*/, std::string_view bytes) { return bytes; }
  /// Whether keep() may have to copy what this table returns now.
  virtual bool may_copy(unsigned /*handle*/) const noexcept { return false; }

  /// The query that runs in this transaction, or nullptr.
  QueryScope* query() const noexcept { return query_; }
  void set_query(QueryScope* query) noexcept { query_ = query; }
  /// Tells that query how far the loops over its open ranges have come.
  void report_runs() const noexcept;

  /// Of the running command. A read transaction counts nothing.
  state::ReadCount& reads() noexcept { return reads_; }

  /// Remembers an error of LMDB that is not the caller's fault. Only the first one counts.
  void fault(int code, std::string_view doing);
  const std::optional<Error>& fault() const noexcept { return fault_; }
  int fault_code() const noexcept { return fault_code_; }
  /// Whether the public functions throw ReadError after a fault. They do for the application, which would take a missing result for
  /// a missing row. The library's own readers ask fault() instead. Returns the previous setting.
  bool set_throwing(bool throws) noexcept { return std::exchange(throws_, throws); }
  /// To be called whenever a public function has found nothing.
  void throw_fault() const {
    if (fault_ && throws_) [[unlikely]]
      throw ReadError(*fault_);
  }

  // After a fault, the following functions find nothing.

  /// The value is valid until the next write; see keep().
  std::optional<std::string_view> get(MDB_dbi dbi, std::string_view key);
  bool contains_pair(MDB_dbi dbi, std::string_view key, std::string_view value);
  std::uint64_t size(MDB_dbi dbi);
  /// The same for a handle.
  std::optional<std::string_view> get_in(unsigned handle, std::string_view key) {
    return (handle & runs_bit) == 0 ? get(dbi(handle), key) : get_entry(dbi(handle), key);
  }
  std::uint64_t size_of(unsigned handle);

 protected:
  /// Ends all cursors of this transaction, so that using one later does no harm.
  void detach_cursors() noexcept;
  /// Closes LMDB's cursors. At its next move, each CursorState opens a new one and finds its place again.
  void close_cursors() noexcept;

  /// Call this when the transaction begins, and whenever `catalog_` has changed.
  void read_from(state::Pairs& stored, const state::Environment& environment) noexcept {
    stored_ = &stored;
    environment_ = &environment;
    checked_.use(stored, *catalog_);
  }

  std::shared_ptr<const state::Catalog> catalog_;
  std::uint64_t fork_generation_ = fork_generation();
  std::optional<Error> fault_;
  int fault_code_ = 0;

 private:
  friend class CursorState;
  std::optional<std::string_view> get_entry(MDB_dbi dbi, std::string_view key);
  template <class Pairs>
  std::optional<std::string_view> get(Pairs& pairs, MDB_dbi dbi, std::string_view key);
  std::uint64_t size(state::Pairs& pairs, MDB_dbi dbi);

  CursorState* cursors_ = nullptr;  ///< list of all open cursors
  QueryScope* query_ = nullptr;
  state::ReadCount reads_;
  bool throws_ = false;
  state::Pairs* stored_ = nullptr;
  const state::Environment* environment_ = nullptr;
  state::CheckedPairs checked_;
};

/// While this lives, the application's code reads in the transaction.
class ThrowingReads {
 public:
  explicit ThrowingReads(TxnState& txn) noexcept : txn_(txn), before_(txn.set_throwing(true)) {}
  ThrowingReads(const ThrowingReads&) = delete;
  ThrowingReads& operator=(const ThrowingReads&) = delete;
  ~ThrowingReads() { txn_.set_throwing(before_); }

 private:
  TxnState& txn_;
  const bool before_;
};

/// Prepares a transaction for being handed to the application.
Result<ReadTxn> for_application(Result<ReadTxn> txn);

/// A read transaction. After its end it stays in the database's pool, with its LMDB transaction, until it is used
/// again.
///
/// Its catalog is never newer than its data, so every handle in it is valid. A table that was created later does not
/// exist for it.
///
/// The memory of these objects is never freed, but used again. So a Table that is used too late can still compare
/// use(), and find out that its transaction has ended.
class ReadTxnState final : public TxnState {
 public:
  struct Retire {
    void operator()(ReadTxnState* state) const noexcept;
  };
  using Owner = std::unique_ptr<ReadTxnState, Retire>;
  /// Returns one that no database uses.
  static Owner make();
  static ReadTxnState& of(const ReadTxn& txn) { return txn.state(); }
  const state::Database& database() const noexcept { return *database_; }

  /// Changes when the transaction ends. Thread: any.
  std::uint64_t use() const noexcept { return use_.load(std::memory_order_relaxed); }

  /// Keeps the transaction open until the result is destroyed, even if its ReadTxn ends first.
  std::shared_ptr<ReadTxnState> share() {
    is_shared_ = true;
    sharers_.fetch_add(1, std::memory_order_relaxed);
    return {this, [](ReadTxnState* state) { release(state); }};
  }
  /// Whether share() was called. Its cursors then keep the transaction open, too.
  bool is_shared() const noexcept { return is_shared_; }
  /// To be called when the ReadTxn or a result of share() ends. Returns whether it was the last of them.
  bool leave() noexcept {
    if (sharers_.load(std::memory_order_acquire) == 0) return true;
    if (sharers_.fetch_sub(1, std::memory_order_acq_rel) != 0) return false;
    sharers_.store(0, std::memory_order_relaxed);
    return true;
  }

  /// The last log entry that the data includes.
  DigestAt applied();
  /// The log time of that entry.
  std::uint64_t applied_time();

  /// The transaction of LMDB. A write buffer may have later changes.
  std::size_t txn_id() const noexcept { return mdb_txn_id(txn_); }

 private:
  friend class state::Database;
  ReadTxnState() : TxnState(nullptr) {}
  void begin(std::shared_ptr<state::Database> database) noexcept;

  void end() noexcept { use_.store(use() + 1, std::memory_order_relaxed); }  // only one thread writes

  std::atomic<std::uint64_t> use_{1};
  bool is_shared_ = false;
  std::atomic<unsigned> sharers_{0};           ///< number of its owners minus 1
  std::shared_ptr<state::Database> database_;  ///< nullptr while this is in the pool
  std::optional<DigestAt> applied_;
  std::uint64_t applied_time_ = 0;  ///< valid with applied_
  MDB_txn* txn_ = nullptr;
  state::buffer::MergedPairs merged_;
  // These belong to the database. They are guarded by the lock of the stripe, which lists all that are in use.
  std::size_t stripe_ = 0;
  bool kept_open_ = false;                       ///< it is in the pool, and its LMDB transaction was not reset
  std::chrono::steady_clock::time_point begun_;  ///< up to a few milliseconds too early
  ReadTxnState* older_ = nullptr;
  ReadTxnState* newer_ = nullptr;
};

/// One LMDB cursor, which is opened at its first move.
///
/// A write closes it. The next move opens a new one and searches from the pair on which the old one stood. So nothing
/// depends on what LMDB does with a cursor whose pages change. For example, it may repeat a pair that was removed and
/// written again.
class CursorState {
 public:
  CursorState(TxnState* txn, unsigned handle, TableKind kind);
  CursorState(const CursorState&) = delete;
  CursorState& operator=(const CursorState&) = delete;
  ~CursorState();

  /// Returns a new cursor of the same table, which the caller owns.
  CursorState* another() const;
  void keep_open(std::shared_ptr<ReadTxnState> txn) noexcept { kept_txn_ = std::move(txn); }

  /// See QueryScope::limit().
  void limit(std::string_view low, const std::optional<Bytes>& high, bool is_only_low);

  bool first() { return went_up({}, arrive(move(MDB_FIRST))); }
  bool last() { return went_down(std::nullopt, arrive(move(MDB_LAST))); }
  bool seek(std::string_view key);
  bool find(std::string_view key);
  bool find(std::string_view key, std::string_view value);
  bool next();
  bool previous();
  bool next_key();
  /// Does next() or previous(), and may go further. Returns the pairs on the way, or none.
  std::span<const KeyValue> run_on(bool backward);
  /// Ends a run, and tells a running query that the keys up to this one were looked at.
  void end_run(std::string_view key) noexcept {
    count_run();
    ahead_.present = nullptr;
    report(key);
  }
  /// Counts a move of a command as so many rows, with the bytes of the pair if it has `found` one. Returns `found`.
  bool counted(bool found, std::uint64_t rows) {
    if (!found && txn_ != nullptr) txn_->throw_fault();
    if (command_ != 0 && txn_ != nullptr) txn_->reads().add_or_throw(rows, found ? key_.size() + value_.size() : 0);
    return found;
  }
  /// Is cleared when the transaction ends.
  PairsAhead& ahead() noexcept { return ahead_; }
  /// Counts a step, and returns whether run_on() should take it. A write discards a run, so a command first takes single steps.
  bool may_run() noexcept { return command_ == 0 || ++quiet_steps_ > single_steps; }
  bool valid() const noexcept { return valid_; }
  std::string_view key() const { return on_pair() ? key_ : std::string_view(); }
  std::string_view value() const { return on_pair() ? value_ : std::string_view(); }

 private:
  friend class TxnState;
  static constexpr std::string_view cursor_ended =
      "a cursor was used after its transaction had ended; do not keep it for longer";
  static constexpr std::uint64_t single_steps = 4;
  void report(std::string_view key) const noexcept {
    if (txn_ != nullptr && txn_->query() != nullptr) txn_->query()->reached(trail_, key);
  }
  /// Counts the pairs of a run that its loop has reached. To be called once, when the run ends.
  void count_run() noexcept;
  /// Closes LMDB's cursor, and goes back from the end of a run to the pair that its loop has reached.
  void close() noexcept;
  /// Moves LMDB's cursor and sets key_ and value_, which are valid until the next write.
  bool move(MDB_cursor_op op, std::string_view key = {}, std::string_view value = {});
  /// The last step of every public move: if a pair was found, keeps its bytes.
  bool arrive(bool found);
  // These tell a running query which keys a move has passed, and return `found`.
  bool went_up(std::string_view from, bool found) {
    return went({from, found ? std::optional(key_) : std::nullopt}, found);
  }
  bool went_down(std::optional<std::string_view> from, bool found) {
    return went({found ? key_ : std::string_view(), from}, found);
  }
  bool went(const QueryScope::Passed& passed, bool found) {
    if (txn_ != nullptr && txn_->query() != nullptr) [[unlikely]]
      txn_->query()->moved(trail_, handle_, passed);
    return found;
  }
  bool find_pair(std::string_view key, std::string_view value);
  /// Throws if the transaction has ended.
  bool on_pair() const {
    if (!valid_ && txn_ == nullptr) throw_ended(cursor_ended);
    if (txn_ != nullptr) txn_->check_process();
    return valid_;
  }
  void check_usable() const;
  bool open();
  bool move_to_key(std::string_view key);
  /// Moves to the first pair that is not before the one on which the cursor stood. `same`: whether it is that pair.
  bool find_place(bool& same);
  /// Whether a write has closed LMDB's cursor.
  bool displaced() const noexcept { return cursor_ == nullptr; }
  bool duplicates() const noexcept { return kind_ == TableKind::sorted_duplicates; }

  std::shared_ptr<ReadTxnState> kept_txn_;  // ends after LMDB's cursor
  TxnState* txn_;                           ///< nullptr after the end of the transaction
  std::uint64_t command_ = 0;               ///< see RunningCommand::number; 0 in a read transaction
  unsigned handle_;
  TableKind kind_;
  std::unique_ptr<state::PairCursor> cursor_;
  PairsAhead ahead_;
  const KeyValue* run_begin_ = nullptr;
  std::vector<KeyValue> kept_run_;  ///< a run after TxnState::keep()
  std::uint64_t quiet_steps_ = 0;   ///< since the last write
  bool valid_ = false;
  std::string_view key_;
  std::string_view value_;
  QueryScope::CursorId trail_ = 0;
  CursorState* previous_cursor_ = nullptr;
  CursorState* next_cursor_ = nullptr;
};

inline bool key_fits(std::string_view key) noexcept {
  return !key.empty() && key.size() <= key_bytes_max;
}
/// Whether a table of sorted duplicates may have this value.
inline bool duplicate_fits(std::string_view value) noexcept {
  return !value.empty() && value.size() <= duplicate_bytes_max;
}

}  // namespace flotilla::detail
