// The time and memory limits of one statement, and the reason why it has failed.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <utility>

#include "flotilla/sql.hpp"

namespace flotilla::sql {

/// While a Budget exists, SQLite's allocations in this thread are charged to it, and fail beyond its limit.
///
/// That needs a wrapper around SQLite's allocator, which SQLite accepts only before its first use. If the application
/// has used SQLite earlier, check() looks at the memory of all connections instead. SQLite's own heap limit is not
/// used, because it would also apply to the application's connections.
class Budget {
 public:
  Budget(const ReadTxn& txn, const Limits& limits);
  Budget(const Budget&) = delete;
  Budget& operator=(const Budget&) = delete;
  ~Budget();

  /// Wraps SQLite's allocator. Call this before any function of SQLite.
  static void install();

  // These throw if the statement must end.
  void check();
  void charge(std::size_t bytes);
  /// Whether most of the remaining memory would still be left after charging this much.
  bool can_spare(std::size_t bytes) const { return std::cmp_less(bytes, bytes_left_ / 4); }
  /// Gives the statement its whole time again.
  void restart_clock() {
    if (begun_) begun_ = std::chrono::steady_clock::now();
  }
  void release(std::size_t bytes) { bytes_left_ += static_cast<std::int64_t>(bytes); }

  /// Runs a callback from SQLite, and records any exception, because exceptions must not unwind through SQLite. Returns
  /// false if `work` has thrown.
  bool guard(const auto& work) noexcept {
    try {
      work();
      return true;
    } catch (...) {
      note_exception();
      return false;
    }
  }
  /// Only the first reason counts.
  void fail_with(const Error& why) {
    if (!has_failed()) failure_ = why;
  }
  bool has_failed() const { return failure_ || lacks_memory_; }
  /// Returns the first reason. Requires: has_failed().
  Error failure() const;

 private:
  struct Allocator;
  void note_exception() noexcept;

  const ReadTxn& txn_;
  const Limits limits_;
  Budget* const outer_;
  std::int64_t bytes_left_;
  // Most statements end before their first check(), which sets these:
  std::optional<std::chrono::steady_clock::time_point> begun_;
  std::int64_t shared_bytes_ = 0;
  bool lacks_memory_ = false;
  std::optional<Error> failure_;
};

}  // namespace flotilla::sql
