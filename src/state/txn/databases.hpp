// The database in use, and replaced databases that still have open read transactions.
#pragma once

#include <array>
#include <atomic>
#include <chrono>
#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <vector>

#include "base/stripe.hpp"
#include "flotilla/error.hpp"
#include "flotilla/txn.hpp"
#include "state/txn/database.hpp"

namespace flotilla::state {

/// Thread: use(), fence() and current() on the apply thread; all other functions on any thread. While close() runs,
/// only read() may be called.
class Databases {
 public:
  /// From now on `database` is the database in use. The previous one closes with its last read transaction.
  void use(std::shared_ptr<Database> database);
  void close();
  /// Lends no database until use() replaces it: read() returns `why`, which is diverged or unknown_command.
  void fence(Errc why);
  /// The reason of fence(); nullopt if the database is not fenced.
  std::optional<Errc> fenced() const noexcept {
    const Errc why = fenced_.load(std::memory_order_relaxed);
    return why == Errc() ? std::nullopt : std::optional(why);
  }

  const std::shared_ptr<Database>& current() const noexcept { return current_; }
  std::shared_ptr<Database> get() const;
  /// See Store::read().
  [[nodiscard]] Result<ReadTxn> read() const;

  /// How many read transactions were begun, on all databases.
  std::uint64_t reads() const;
  unsigned readers() const;
  std::chrono::milliseconds oldest_reader_age() const;
  /// Disk space that open read transactions keep from being reused: replaced pages and replaced files.
  std::uint64_t pinned_bytes() const;

 private:
  /// The database in use, for the threads of one stripe. Readers must keep neither the member nor each other waiting.
  struct alignas(stripe_alignment) Lent {
    mutable std::mutex mutex;
    std::shared_ptr<Database> database;  // guarded by mutex, like the next two
    Errc why_not = Errc::closed;         ///< if `database` is nullptr
    mutable std::uint64_t reads = 0;
  };
  void lend(const std::shared_ptr<Database>& database, Errc why_not = Errc::closed);
  /// The database in use comes first.
  std::vector<std::shared_ptr<Database>> all() const;

  mutable std::mutex mutex_;
  std::shared_ptr<Database> current_;                      // written by the apply thread, with mutex_
  mutable std::vector<std::weak_ptr<Database>> replaced_;  // guarded by mutex_
  std::array<Lent, stripe_count> lent_;
  std::atomic<Errc> fenced_ = Errc();
};

}  // namespace flotilla::state
