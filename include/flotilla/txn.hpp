// Transactions: ReadTxn, which reads all tables at one moment, and WriteTxn, in which a command runs.
//
//   #include <iostream>
//   #include <flotilla/flotilla.hpp>
//
//   const auto count = [](flotilla::WriteTxn& txn, const flotilla::Args&) -> flotilla::Result<flotilla::Bytes> {
//     flotilla::WriteTable visits = txn.table("visits");
//     const long before = std::stol(flotilla::Bytes(visits.get("alice").value_or("0")));
//     visits.put("alice", std::to_string(before + 1));
//     return flotilla::Bytes(*visits.get("alice"));
//   };
//   auto db = flotilla::DB::open(options, flotilla::Commands().add("count", count)).value();
//   db.command("count", {}).get().value();
//
//   const flotilla::ReadTxn txn = db.read().value();
//   for (auto [name, visits] : txn.table("visits").all()) std::cout << name << ": " << visits << "\n";
//
// A table is a named map from keys to values, both byte strings. Its keys are sorted as unsigned bytes. A table with
// *sorted duplicates* holds a sorted set of values under each key, which is useful for indexes.
//
// Limits, the same on every member:
// - a key has 1 to 511 bytes
// - a value has at most 64 MiB; in a table with sorted duplicates, 1 to 511 bytes
// - the name of a table has 1 to 255 bytes, none of them zero, and does not begin with "__"
// - a database has at most 1,000 tables
// - the name and the arguments of a timer's command have at most 1 MiB, including a few bytes for each length
// - the writes of one command have at most 1 GiB together, where each write counts as its key, its value and 256 bytes
// - the pairs that the writes within a savepoint replace or remove have at most 128 MiB, counted in the same way
//
// A read with a key that is too long finds nothing. If the name of a table is not allowed, a ReadTxn finds an empty
// table, and a command that uses the name fails.
//
// Every read verifies the pairs that it finds. If one has changed on the disk, it throws ReadError.
//
// Views (std::string_view) that a ReadTxn returns are valid as long as it lives. Views that a WriteTxn returns are
// valid until the command returns, even if the command changes or removes the value. Any write accepts them as key or
// value:
//
//   table.put(key, table.get(key)->substr(1));
//   for (auto [key, value] : table.all()) table.put(key, std::string(value) + "!");
//
// A command must not keep its transaction, tables or cursors. If they are used after the command has returned, or in
// another thread, their functions throw std::logic_error. If
// this happens inside a later command, that command fails as well. The exception is a reference to an old WriteTxn,
// which then refers to the transaction of the later command. Such mistakes can make members diverge (Errc::diverged),
// because the object exists only in the process that kept it.
#pragma once

#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <iterator>
#include <memory>
#include <optional>
#include <span>
#include <stdexcept>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include "flotilla/error.hpp"
#include "flotilla/types.hpp"

namespace flotilla {

inline constexpr std::size_t key_bytes_max = 511;
inline constexpr std::size_t value_bytes_max = std::size_t{64} << 20;
inline constexpr std::size_t duplicate_bytes_max = 511;
inline constexpr std::size_t table_name_bytes_max = 255;
inline constexpr std::size_t tables_max = 1000;
inline constexpr std::size_t timer_bytes_max = std::size_t{1} << 20;
inline constexpr std::size_t command_write_bytes_max = std::size_t{1} << 30;
inline constexpr std::size_t savepoint_bytes_max = std::size_t{128} << 20;

/// The time that commands see. The leader sets it for each command, so it is the same on all members, and it never
/// decreases within one cluster.
using LogTime = std::chrono::time_point<std::chrono::system_clock, std::chrono::microseconds>;

/// What a read throws if it cannot know its result, usually because a pair is `damaged`. All later reads of the transaction throw
/// it too. The member has noticed the damage, so read on another one. A command or a query need not catch it.
class ReadError : public std::runtime_error {
 public:
  explicit ReadError(Error error);
  const Error& error() const noexcept { return error_; }

 private:
  Error error_;
};

enum class TableKind : std::uint8_t {
  plain,              ///< one value per key
  sorted_duplicates,  ///< a sorted set of values per key
};

namespace model {
class Reader;  // model/reader.hpp
}

namespace detail {
class TxnState;      // src/state/txn/txn_state.hpp
class ReadTxnState;  // a TxnState
class CursorState;   // owns one LMDB cursor
struct Ranges;       // selection.hpp
struct TableAccess;  // src/state/txn/table_access.hpp
void release(ReadTxnState* state) noexcept;
void release(CursorState* state) noexcept;

/// Replaces std::unique_ptr, which would add 20 ms of compile time per type to every source that includes this header.
template <class State>
class Owned {
 public:
  explicit Owned(State* state) noexcept : state_(state) {}
  Owned(Owned&& other) noexcept : state_(std::exchange(other.state_, nullptr)) {}
  Owned& operator=(Owned&& other) noexcept {
    const Owned previous(std::exchange(state_, std::exchange(other.state_, nullptr)));
    return *this;
  }
  ~Owned() {
    if (state_ != nullptr) release(state_);
  }

  explicit operator bool() const noexcept { return state_ != nullptr; }
  State& operator*() const noexcept { return *state_; }
  State* operator->() const noexcept { return state_; }

 private:
  State* state_;
};
using ReadTxnStateOwner = Owned<ReadTxnState>;

/// What WriteTxn::savepoint() returns for a function that returns a T.
template <class T>
struct ResultFor {
  using Type = Result<T>;
};
template <class T>
requires std::is_same_v<typename T::error_type, Error>
struct ResultFor<T> {
  using Type = Result<typename T::value_type>;
};

/// Returns `start + span`, rounded up. Beyond about 146,000 years, it returns the first or the last LogTime.
template <class Rep, class Period>
constexpr LogTime add_safely(LogTime start, std::chrono::duration<Rep, Period> span) {
  const double microseconds = std::chrono::duration<double, std::micro>(span).count();
  if (microseconds < -0x1p62) return LogTime::min();
  if (!(microseconds < 0x1p62)) return LogTime::max();
  return start + std::chrono::ceil<std::chrono::microseconds>(span);
}

}  // namespace detail

template <class R>
struct CallOf;  // typed.hpp
namespace model {
class Feature;  // model/feature.hpp
template <class Message>
class Topic;  // model/topic.hpp
}  // namespace model

using KeyValue = std::pair<std::string_view, std::string_view>;

namespace detail {
/// The pairs that the cursor of a Range has read ahead, so that most steps of a loop need no call.
struct PairsAhead {
  const KeyValue* present = nullptr;  ///< nullptr: only the cursor knows
  const KeyValue* last = nullptr;
  const std::atomic<std::uint64_t>* forks = nullptr;
  std::uint64_t forks_seen = 0;  ///< differs from `*forks` in a forked child
};
}  // namespace detail

/// Moves through one table in both directions. Every move returns whether the cursor is then on a pair. If it is not,
/// key() and value() are empty, and the next move must be first(), last(), seek() or find().
///
/// A write does not move a cursor: key() and value() keep returning what its last move found, even if the pair has
/// since been changed or removed. next() and previous() continue from that pair's place in the table, with the pairs
/// that are there now.
///
/// If a cursor is used after the end of its transaction, or after it was moved from, its functions throw
/// std::logic_error.
class Cursor {
 public:
  Cursor(Cursor&&) noexcept;
  Cursor& operator=(Cursor&&) noexcept;
  ~Cursor();

  bool first();
  bool last();
  /// Moves to the first pair whose key is equal to `key` or greater.
  bool seek(std::string_view key);
  /// Moves to the first pair with exactly this key.
  bool find(std::string_view key);
  /// Moves to the first pair with exactly this key whose value is equal to `value` or greater.
  bool find(std::string_view key, std::string_view value);
  /// Move to the next or the previous pair. With sorted duplicates, they visit each value of a key.
  bool next();
  bool previous();
  /// Moves to the first pair of the next key.
  bool next_key();
  /// Returns whether the cursor is on a pair.
  bool valid() const noexcept;
  std::string_view key() const;
  std::string_view value() const;

 private:
  friend class Range;
  friend class Table;
  friend struct detail::Ranges;
  explicit Cursor(detail::Owned<detail::CursorState> state);
  detail::CursorState& state() const;  ///< throws if this was moved from
  detail::Owned<detail::CursorState> state_;
};

/// The pairs of a table within bounds, for a loop such as `for (auto [key, value] : table.range("a", "b"))`. It can be
/// used for one loop only, and not after the end of its transaction.
///
/// The loop may write to the table. It also visits pairs that were inserted ahead of it, and skips those that were
/// removed. So a loop that always inserts another pair ahead of itself ends only when its command has written too much.
class Range {
 public:
  class Iterator {
   public:
    using iterator_category = std::input_iterator_tag;
    using value_type = KeyValue;
    using difference_type = std::ptrdiff_t;
    using pointer = const KeyValue*;
    using reference = KeyValue;

    KeyValue operator*() const { return range_->has_read_ahead() ? *range_->ahead_->present : range_->pair(); }
    Iterator& operator++() {
      if (!range_->step()) range_ = nullptr;
      return *this;
    }
    void operator++(int) { ++*this; }
    friend bool operator==(const Iterator& iterator, std::default_sentinel_t) { return iterator.range_ == nullptr; }

   private:
    friend class Range;
    explicit Iterator(Range* range) : range_(range) {}
    Range* range_;
  };

  /// The iterator of a temporary Range, which it keeps.
  class KeepingIterator : public Iterator {
   public:
    explicit KeepingIterator(std::shared_ptr<Range> range) : Iterator(range->begin()), kept_(std::move(range)) {}
    using Iterator::operator++;
    KeepingIterator& operator++() {
      Iterator::operator++();
      return *this;
    }

   private:
    std::shared_ptr<Range> kept_;
  };

  Iterator begin() &;
  KeepingIterator begin() &&;
  /// A loop moves the cursor of its Range, which therefore must not be const.
  Iterator begin() const& = delete;
  static std::default_sentinel_t end() { return {}; }

 private:
  friend class Table;
  friend struct detail::Ranges;
  Range(Cursor cursor, std::string low, std::optional<std::string> high, bool backward, bool only_low_key);
  bool start();
  bool has_read_ahead() const noexcept {
    return cursor_.state_ && ahead_->present != nullptr &&
           ahead_->forks->load(std::memory_order_relaxed) == ahead_->forks_seen;
  }
  bool step() {
    if (!has_read_ahead() || ahead_->present == ahead_->last) return read_on();
    ++ahead_->present;
    return true;
  }
  bool read_on();
  KeyValue pair() const;
  bool inside() const;

  Cursor cursor_;
  detail::PairsAhead* ahead_;  ///< belongs to the cursor
  std::string low_;
  std::optional<std::string> high_;
  bool backward_;
  bool only_low_key_;
};

/// Read access to one table in one transaction. A table that does not exist reads as empty. Copying a Table is cheap.
///
/// If a Table is used after the end of its transaction, its functions throw std::logic_error. The same happens after
/// `txn = db.read().value()`, which ends the transaction that `txn` held before. Get the table again from the new
/// transaction.
class Table {
 public:
  bool exists() const;
  TableKind kind() const noexcept;
  /// Returns the value of a key; with sorted duplicates, the first one. Returns nullopt if the key does not exist.
  std::optional<std::string_view> get(std::string_view key) const;
  bool contains(std::string_view key) const;
  /// Returns whether the key has this value, possibly among others.
  bool contains(std::string_view key, std::string_view value) const;
  /// Returns the pairs with low <= key < high, in order. Without `high`, it returns all pairs from `low` on.
  Range range(std::string_view low, std::optional<std::string_view> high) const;
  Range range(std::string_view low) const;
  /// Returns the pairs of range(low, high) in reverse order.
  Range range_backward(std::string_view low, std::optional<std::string_view> high) const;
  Range range_backward(std::string_view low) const;
  /// Returns all pairs whose key begins with `prefix`.
  Range prefix(std::string_view prefix) const;
  Range all() const;
  Range all_backward() const;
  /// Returns all pairs with exactly this key. Without sorted duplicates, there is at most one.
  Range values(std::string_view key) const;
  /// Returns a new cursor, which is not on a pair yet.
  Cursor cursor() const;
  /// Returns the number of pairs. Takes the same time for a table of any size.
  std::uint64_t size() const;
  bool empty() const { return size() == 0; }

 protected:
  friend class ReadTxn;
  friend struct detail::TableAccess;
  Table(detail::TxnState* txn, bool in_command, std::uint64_t use, unsigned handle, TableKind kind)
      : txn_(txn), use_(use), handle_(handle), kind_(kind), in_command_(in_command) {}
  /// Returns whether the read transaction of this table has ended, or its command is not running on this thread.
  bool ended() const noexcept;
  /// Throws if ended(), or in a forked child.
  detail::TxnState& txn() const;

  detail::TxnState* txn_;
  std::uint64_t use_;  ///< number of the command, or of the use of a ReadTxnState, that this table belongs to
  unsigned handle_;
  TableKind kind_;
  bool in_command_;
};

/// The result of a write. It is the only Result that may be ignored without a warning, because a failed write fails its
/// command automatically.
class WriteResult : public Result<void> {
 public:
  WriteResult(Result<void> result) : Result<void>(std::move(result)) {}  // NOLINT: meant to be implicit
};

/// Write access to one table, inside a command.
///
/// A command need not check whether its writes succeed. If a write is not allowed, the whole command fails with
/// invalid_argument or too_many_tables and a message that says why, regardless of what the command returns. A write is
/// not allowed if a key is empty, if a key, a value or the table's name exceeds its limit, if the table has the other
/// TableKind, or if there are too many tables. Nor is a write to a table or an index of the stored schema (model.hpp).
///
/// If this member cannot write, the result of the command is ignored as well. On a full disk or map, this member waits
/// for space and then runs the command again. After other disk errors, this member stops.
///
/// In all these cases, put() and clear() return the error. insert() and remove() throw it as a std::runtime_error,
/// because `false` would say that the write was not necessary.
///
/// If a command writes more than command_write_bytes_max, every write throws, so that an endless loop ends. The command
/// then fails with command_failed, on every member.
class WriteTable : public Table {
 public:
  /// Inserts the pair, or replaces the value of its key. With sorted duplicates, it adds the value to those of the key.
  WriteResult put(std::string_view key, std::string_view value);
  /// Inserts the pair unless the key exists; with sorted duplicates, unless the pair exists. Returns whether it
  /// inserted.
  [[nodiscard]] bool insert(std::string_view key, std::string_view value);
  /// Removes a key with all its values. Returns whether the key existed.
  bool remove(std::string_view key);
  /// Removes one pair. Returns whether it existed.
  bool remove(std::string_view key, std::string_view value);
  /// Removes all pairs. The empty table remains and still counts towards the limit of 1,000 tables.
  WriteResult clear();

 private:
  friend class WriteTxn;
  friend struct detail::TableAccess;
  using Table::Table;
};

/// What TemporaryTable::get() returns: a view of a copy, which lives as long as this object. A temporary one gives its
/// value as Bytes.
class KeptValue : public std::optional<std::string_view> {
 public:
  using View = std::optional<std::string_view>;
  explicit KeptValue(const View& found);

  const std::string_view& operator*() const& { return View::operator*(); }
  Bytes operator*() const&& { return Bytes(View::operator*()); }
  const std::string_view& value() const& { return View::value(); }
  Bytes value() const&& { return Bytes(View::value()); }
  std::string_view value_or(std::string_view other) const& { return View::value_or(other); }
  Bytes value_or(std::string_view other) const&& { return Bytes(View::value_or(other)); }

  // The operators of std::optional would take this class for a value, so two missing ones would differ.
  friend bool operator==(const KeptValue& left, const KeptValue& right) { return View(left) == View(right); }
  friend bool operator!=(const KeptValue& left, const KeptValue& right) { return View(left) != View(right); }
  template <class T>
  friend bool operator==(const KeptValue& left, const std::optional<T>& right) {
    return View(left) == right;
  }
  template <class T>
  friend bool operator==(const std::optional<T>& left, const KeptValue& right) {
    return left == View(right);
  }
  template <class T>
  friend bool operator!=(const KeptValue& left, const std::optional<T>& right) {
    return View(left) != right;
  }
  template <class T>
  friend bool operator!=(const std::optional<T>& left, const KeptValue& right) {
    return left != View(right);
  }

 private:
  std::shared_ptr<const Bytes> copy_;
};

/// A table of a temporary ReadTxn, as in `db.read()->table("accounts")`. The transaction stays open as long as this
/// object, or one of its ranges or cursors, lives.
class TemporaryTable : public Table {
 public:
  KeptValue get(std::string_view key) const { return KeptValue(Table::get(key)); }

 private:
  friend class ReadTxn;
  explicit TemporaryTable(const Table& table);
  std::shared_ptr<detail::ReadTxnState> kept_;
};

/// A read transaction: all tables as they were after one log entry. Later commands do not change what it sees.
/// Move-only.
///
/// Reads take place in the caller's thread, directly in the mapped database file. Any thread may use a ReadTxn, but
/// only one at a time. It may outlive DB::close() and the DB itself. The file lock.mdb then protects it from other
/// processes. A process loses that lock if it opens and closes the file, for example to copy its own directory. Another
/// process can then open the directory, and change what the transaction sees.
///
/// End it soon. While it is open, the space of old data that it sees cannot be reused, so the database file grows.
/// Status::oldest_reader_age and Status::pinned_bytes show this.
///
/// A forked child cannot read from it: all its functions, and those of its tables and cursors, throw std::logic_error
/// there. Views that were read before the fork must not be used in the child either. To write a dump in the background,
/// use a thread of this process with a ReadTxn of its own.
class ReadTxn {
 public:
  ReadTxn(ReadTxn&&) noexcept;
  ReadTxn& operator=(ReadTxn&&) noexcept;
  ~ReadTxn();

  /// Returns a table, which can be used as long as the transaction lives.
  Table table(std::string_view name) const&;
  TemporaryTable table(std::string_view name) const&&;
  /// Returns the names of all tables, in order.
  std::vector<std::string> tables() const;
  /// A timer that has not run yet.
  struct Timer {
    Bytes id;  ///< see WriteTxn::cancel()
    LogTime time;
    std::string command;
    std::vector<Bytes> args;
  };
  /// Returns the timers that have not run yet, the earliest first. For the next ones, pass the id of the last as `after`.
  std::vector<Timer> timers(std::size_t count_max = 1000, std::string_view after = {}) const;
  /// Returns the index of the newest log entry whose effects are visible.
  Index index() const;
  /// Returns a hash of what all commands up to index() did. Members have the same one unless their data has diverged.
  std::uint64_t digest() const;
  /// Returns the error of the ReadError that a read in this transaction has thrown, if any.
  const std::optional<Error>& error() const;
  /// In a query, returns what WriteTxn::caller() would. Otherwise the name is empty.
  std::string_view caller() const;

  /// For the library. Use DB::read().
  explicit ReadTxn(detail::ReadTxnStateOwner state);

 private:
  friend class detail::ReadTxnState;
  detail::ReadTxnState& state() const;  ///< throws if this was moved from, or in a forked child
  detail::ReadTxnStateOwner state_;
};

/// What DB::read() returns: a Result<ReadTxn>. If it is a temporary, its `->` treats the transaction as one, too.
class [[nodiscard]] ReadResult : public Result<ReadTxn> {
 public:
  class Temporary {
   public:
    explicit Temporary(const ReadTxn& txn) : txn_(txn) {}
    const Temporary* operator->() const { return this; }
    TemporaryTable table(std::string_view name) const { return static_cast<const ReadTxn&&>(txn_).table(name); }
    std::vector<std::string> tables() const { return txn_.tables(); }
    Index index() const { return txn_.index(); }
    std::uint64_t digest() const { return txn_.digest(); }
    std::optional<Error> error() const { return txn_.error(); }

   private:
    const ReadTxn& txn_;
  };

  ReadResult(Result<ReadTxn> result);  // NOLINT: meant to be implicit

  const ReadTxn* operator->() const&;
  Temporary operator->() const&& { return Temporary(**this); }
};

/// The transaction of the command that is running. It sees the command's own writes and those of all commands before
/// it.
///
/// Only the thread that runs the command may use it. Outside a command, its functions throw std::logic_error. If a
/// command keeps a reference to its WriteTxn, and a later command uses it, the reference refers to the transaction of
/// the later command.
class WriteTxn {
 public:
  WriteTxn() = default;  // made by the applier
  WriteTxn(const WriteTxn&) = delete;
  WriteTxn& operator=(const WriteTxn&) = delete;

  /// Returns the plain table of this name. If it does not exist, the first write creates it.
  WriteTable table(std::string_view name);
  /// Returns the table of this name with sorted duplicates. If it does not exist, the first write creates it. A table
  /// keeps the kind with which it was created.
  WriteTable duplicates_table(std::string_view name);

  /// Sends a message to all subscribers of `topic`, on every member (see feed.hpp). It is not stored. If the command
  /// fails, it is not sent.
  void notify(std::string_view topic, std::string_view message);
  /// Does the same for a typed topic (model/topic.hpp).
  template <class Message>
  void notify(const model::Topic<Message>& topic, const std::type_identity_t<Message>& message) {
    topic.send(*this, message);
  }

  /// Runs `part`, and undoes its writes, timers and messages if it returns an error or throws. Returns its value, or the error that it has
  /// returned, or that a table or model::raise() has thrown. Other exceptions pass on. Savepoints can be nested.
  ///
  ///   const Result<void> stored = txn.savepoint([&] { users(txn).put(id, user); });
  ///
  /// The references that the part may have broken are checked at its end. A write that is not allowed at all (see WriteTable) still fails
  /// the whole command.
  template <class F>
  [[nodiscard]] auto savepoint(F&& part) {
    using Returned = std::remove_cvref_t<decltype(part())>;
    using Outcome = typename detail::ResultFor<Returned>::Type;
    std::optional<Outcome> outcome;
    auto run = [&]() -> Result<void> {
      if constexpr (std::is_void_v<Returned>) {
        part();
        outcome.emplace();
      } else {
        outcome.emplace(part());
      }
      return *outcome ? Result<void>() : fail(outcome->error());
    };
    const Result<void> kept = run_savepoint([](void* given) { return (*static_cast<decltype(run)*>(given))(); }, &run);
    return kept ? std::move(*outcome) : Outcome(fail(kept.error()));
  }

  /// Starts a timer, which runs a command once log time has reached `time`:
  ///
  ///   txn.schedule(deadline, "expire", {"sessions", id});
  ///
  /// The command runs exactly once, as a log entry, regardless of what happens to the leader and the other members in
  /// the meantime. If `time` has passed, it runs soon. Until then, a timer costs nothing but its space in the database.
  /// If the command that calls schedule() fails, there is no timer.
  ///
  /// The earliest timers run first. For "as soon as possible", use time(), because an earlier time overtakes other
  /// timers. While one timer waits for a voter, others can be about 100 ms late, or more if very many wait.
  ///
  /// The result is discarded. If the timer's command fails, its writes are rolled back, and Options::log_sink gets a
  /// warning. The command may start a new timer itself. As long as a voter lacks the command, the timer waits.
  ///
  /// Returns the id of the timer, for cancel(). A timer that may move or end early is easier with reschedule(). If the arguments exceed
  /// timer_bytes_max bytes in total, this throws, and the command fails with invalid_argument.
  Bytes schedule(LogTime time, std::string_view command, std::initializer_list<std::string_view> args);
  Bytes schedule(LogTime time, std::string_view command, std::span<const std::string_view> args);
  /// Does the same for a typed command (typed.hpp): `txn.schedule(time, expire(id))`.
  template <class R>
  Bytes schedule(LogTime time, const CallOf<R>& call) {
    return schedule(time, call.name, call.views());
  }
  /// Do the same for a time in any other unit. One that is too late for a LogTime means never.
  template <class Duration>
  Bytes schedule(std::chrono::sys_time<Duration> time, std::string_view command,
                 std::initializer_list<std::string_view> args) {
    return schedule(detail::add_safely({}, time.time_since_epoch()), command, args);
  }
  template <class Duration>
  Bytes schedule(std::chrono::sys_time<Duration> time, std::string_view command,
                 std::span<const std::string_view> args) {
    return schedule(detail::add_safely({}, time.time_since_epoch()), command, args);
  }
  template <class Duration, class R>
  requires(!std::is_same_v<Duration, LogTime::duration>) Bytes
      schedule(std::chrono::sys_time<Duration> time, const CallOf<R>& call) {
    return schedule(time, call.name, call.views());
  }
  /// Start a timer that is due `span` after time(). Unlike `time() + span`, this cannot overflow: a span that is too long means
  /// never.
  template <class Rep, class Period>
  Bytes schedule_after(std::chrono::duration<Rep, Period> span, std::string_view command,
                       std::initializer_list<std::string_view> args) {
    return schedule(detail::add_safely(time(), span), command, args);
  }
  template <class Rep, class Period>
  Bytes schedule_after(std::chrono::duration<Rep, Period> span, std::string_view command,
                       std::span<const std::string_view> args) {
    return schedule(detail::add_safely(time(), span), command, args);
  }
  template <class Rep, class Period, class R>
  Bytes schedule_after(std::chrono::duration<Rep, Period> span, const CallOf<R>& call) {
    return schedule_after(span, call.name, call.views());
  }
  /// See ReadTxn::timers().
  std::vector<ReadTxn::Timer> timers(std::size_t count_max = 1000, std::string_view after = {}) const;
  /// Cancels a timer. Returns false if its command has run, or if the timer was already cancelled.
  bool cancel(std::string_view timer);

  /// Starts a timer that has a key, and cancels the one that had this key before: `txn.reschedule_after("session/" + id, 1h, expire(id))`.
  /// All commands share one set of keys. A key has any length, and is free again once its timer has run.
  void reschedule(std::string_view key, LogTime time, std::string_view command, std::span<const std::string_view> args);
  template <class Duration, class R>
  void reschedule(std::string_view key, std::chrono::sys_time<Duration> time, const CallOf<R>& call) {
    reschedule(key, detail::add_safely({}, time.time_since_epoch()), call.name, call.views());
  }
  template <class Rep, class Period, class R>
  void reschedule_after(std::string_view key, std::chrono::duration<Rep, Period> span, const CallOf<R>& call) {
    reschedule(key, detail::add_safely(time(), span), call.name, call.views());
  }
  /// Cancels the timer that has this key. Returns whether there was one.
  bool unschedule(std::string_view key);

  /// Returns whether a feature (model/feature.hpp) is on at this log entry. All members and all replays get the same answer. If the
  /// program has not registered the feature, this throws, and the command fails with invalid_argument.
  bool has(const model::Feature& feature) const;

  /// Returns the time at which the leader accepted this command; see LogTime.
  LogTime time() const;
  /// Returns 64 pseudo-random bits. Each call returns new ones, and every member gets the same bits. Do not use them as
  /// a secret. Call it once per statement, because compilers evaluate arguments in different orders.
  std::uint64_t random();
  /// Returns the log index of this command.
  Index index() const;
  /// Returns the name of the token with which the command was called (model/tokens.hpp). It is in the log, so all members and
  /// replays see the same. It is empty for a timer, and for a caller with all rights, such as the application itself.
  std::string_view caller() const;

 private:
  Result<void> run_savepoint(Result<void> (*run)(void*), void* part);
};

}  // namespace flotilla
