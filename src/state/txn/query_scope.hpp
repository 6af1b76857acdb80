// A running query, as its read transaction sees it. Tables and cursors report each read to it.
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
  /// Returns why the query must end now, if it must. Its next reads then throw.
  using WhyOver = std::function<std::optional<Error>()>;
  /// Names the keys that one cursor has passed; 0 before its first move.
  using Trail = std::size_t;
  /// A move of a cursor has looked at the keys from `low` through `last`. Without `last`, it has reached the end.
  struct Passed {
    std::string_view low;
    std::optional<std::string_view> last;
  };

  /// Belongs to `txn` until it is destroyed. `records`: whether take_reads() will be called.
  QueryScope(const ReadTxn& txn, std::string_view caller, WhyOver why_over, bool records);
  QueryScope(const QueryScope&) = delete;
  QueryScope& operator=(const QueryScope&) = delete;
  ~QueryScope();

  std::string_view caller() const { return caller_; }
  const std::optional<Error>& interruption() const { return interruption_; }
  /// Asks now whether the query must end, for work that reads nothing. interruption() then has the reason.
  bool is_over();
  state::ReadSet take_reads();

  /// `handle` is 0 if the table does not exist.
  void opened(unsigned handle, std::string_view table);
  void read_key(unsigned handle, std::string_view key);
  void read_table(unsigned handle);
  void read_unreported() { is_incomplete_ = true; }
  /// The user of this cursor ignores all keys outside of low <= key < high.
  void limit(Trail& trail, unsigned handle, std::string_view low, const std::optional<Bytes>& high);
  void moved(Trail& trail, unsigned handle, const Passed& passed);
  /// A cursor that has moved() has gone on to this key, whose bytes must stay valid.
  void reached(Trail trail, std::string_view key) noexcept;
  /// Throws if the query must end.
  void count_reads(std::size_t count);

 private:
  struct Visited {
    unsigned handle = 0;
    std::optional<state::KeySpan> passed = {};
    state::KeySpan limit = {};
    std::optional<Passed> reached = {};  ///< not yet part of `passed`
  };
  /// Returns nullptr if the read need not be recorded.
  Visited* visited(Trail& trail, unsigned handle);

  TxnState& txn_;
  const std::string_view caller_;
  const WhyOver why_over_;
  const bool records_;
  std::size_t reads_ = 0;  ///< since the last check
  std::optional<Error> interruption_;
  std::map<unsigned, std::string> names_;
  std::set<std::string, std::less<>> whole_tables_;
  std::vector<Visited> visited_;
  bool is_incomplete_ = false;
};

}  // namespace flotilla::detail
