// Records the read set of a running query, and interrupts the query when it must stop. The tables and cursors of its
// transaction report each read to this object. The command of a waiting call has one too.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "flotilla/txn.hpp"
#include "state/values/read_set.hpp"

namespace flotilla::detail {

/// Thread: that of the transaction.
class QueryScope {
 public:
  /// Returns the reason if the query must stop now. Its next reads then throw.
  using StopReason = std::function<std::optional<Error>()>;
  /// Identifies the record of the keys that one cursor has visited. The cursor starts with 0, and this class assigns
  /// it.
  using CursorId = std::size_t;
  /// The keys from `low` through `last`, which one move of a cursor has covered. Without `last`, it has reached the
  /// end.
  struct Passed {
    std::string_view low;
    std::optional<std::string_view> last;
  };

  /// Attaches itself to `txn` until it is destroyed. `records` says whether take_reads() will be called.
  QueryScope(const ReadTxn& txn, std::string_view caller, StopReason stop_reason, bool records);
  /// Records the reads of the running command, and never interrupts it.
  explicit QueryScope(TxnState& command);
  QueryScope(const QueryScope&) = delete;
  QueryScope& operator=(const QueryScope&) = delete;
  ~QueryScope();

  std::string_view caller() const { return caller_; }
  const std::optional<Error>& interruption() const { return interruption_; }
  /// Checks now whether the query must stop, for long work that reads nothing. interruption() then has the reason.
  bool is_over();
  state::ReadSet take_reads();

  /// `handle` is 0 if the table does not exist. The query then depends on the whole table, which a command may create.
  void opened(unsigned handle, std::string_view table);
  void read_key(unsigned handle, std::string_view key);
  void read_table(unsigned handle);
  /// The query has read something whose changes the feed does not report, such as the timers.
  void read_unreported() { is_incomplete_ = true; }
  /// The user of this cursor ignores all keys outside of low <= key < high.
  void limit(CursorId& cursor, unsigned handle, std::string_view low, const std::optional<Bytes>& high);
  void moved(CursorId& cursor, unsigned handle, const Passed& passed);
  /// A cheaper form of moved() for the later steps of a cursor. It does not copy the key, whose bytes must stay valid.
  void reached(CursorId cursor, std::string_view key) noexcept;
  /// Counts reads, and throws if the query must stop.
  void count_reads(std::size_t count);
  std::size_t read_count() const { return read_count_; }

  /// Set if the caller takes the result in parts. It sends one, or returns false while the caller has no room for it.
  std::function<bool(std::string_view)> offer_part;
  /// If this is set, it may throw to refuse the read of one `key`, or without a key the first move of a cursor, or a count.
  std::function<void(std::string_view table, std::optional<std::string_view> key)> before_read;

 private:
  struct Visited {
    unsigned handle = 0;
    std::optional<state::KeySpan> passed = {};
    state::KeySpan limit = {};
    std::optional<Passed> reached = {};  ///< not yet part of `passed`
  };
  /// Returns nullptr if the read need not be recorded.
  Visited* visited(CursorId& cursor, unsigned handle);
  void announce(unsigned handle, std::optional<std::string_view> key) const;
  void record(CursorId& cursor, unsigned handle, const Passed& passed);

  TxnState& txn_;
  const std::string_view caller_;
  const StopReason stop_reason_;
  const bool records_;
  std::size_t reads_ = 0;  ///< since the last check
  std::size_t read_count_ = 0;
  std::optional<Error> interruption_;
  std::map<unsigned, std::string> names_;  ///< of the tables, by handle
  std::set<std::string, std::less<>> whole_tables_;
  std::vector<Visited> visited_;
  bool is_incomplete_ = false;
  std::string overflowed_;
};

}  // namespace flotilla::detail
