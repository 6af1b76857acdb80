// The time and the memory of one statement, and the reason for which it has failed.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>

#include "flotilla/sql.hpp"

namespace flotilla::sql {

/// While it lives, SQLite's allocations in this thread count against it, and fail beyond the limit.
///
/// That needs a wrapper around SQLite's allocator, which SQLite accepts only before its first use. If the application has used it
/// earlier, check() looks at the memory of all connections instead. SQLite's own limit would also hit the application.
class Budget {
 public:
  Budget(const ReadTxn& txn, const Limits& limits);
  Budget(const Budget&) = delete;
  Budget& operator=(const Budget&) = delete;
  ~Budget();

  /// To be called before any function of SQLite.
  static void install();

  // These throw if the statement must end.
  void check();
  void charge(std::size_t bytes);
  void release(std::size_t bytes) { bytes_left_ += static_cast<std::int64_t>(bytes); }

  /// Runs code that SQLite has called, because no exception may pass through that. Returns false if it has thrown.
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
