// One open database: its LMDB environment, its tables, and a pool of read transactions.
//
// The store and every ReadTxn share it, so it closes with the last of them.
#pragma once

#include <array>
#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <mutex>
#include <vector>

#include "base/stripe.hpp"
#include "engine/buffer/buffered_txn.hpp"
#include "engine/buffer/write_buffer.hpp"
#include "engine/lmdb/catalog.hpp"
#include "engine/lmdb/freed_pages.hpp"
#include "engine/pairs/direct_txn.hpp"
#include "flotilla/error.hpp"
#include "flotilla/txn.hpp"
#include "state/rows/checksums.hpp"
#include "state/txn/environment.hpp"
#include "state/txn/txn_state.hpp"

namespace flotilla::state {

struct ReadersProgram;  // values/readers_program.hpp

/// Thread: the functions for batches, read_applied(), announce() and withdraw() on the apply thread; all other functions on any thread. Locks are held
/// for some tens of nanoseconds, never during a write or a sync. Threads of different stripes share no lock.
class Database {
 public:
  /// At most `readers_max` read transactions are open at the same time.
  Database(std::shared_ptr<Environment> environment, unsigned readers_max);
  Database(const Database&) = delete;
  Database& operator=(const Database&) = delete;
  ~Database();

  Environment& environment() const noexcept { return *environment_; }
  const std::shared_ptr<Environment>& shared_environment() const noexcept { return environment_; }

  /// To be called before the first transaction.
  void set_program(std::shared_ptr<ReadersProgram> program) { program_ = std::move(program); }
  /// nullptr unless a store has opened the database.
  ReadersProgram* program() const noexcept { return program_.get(); }

  /// To be called once, before the first transaction.
  void set_buffer(buffer::Limits limits, const LogSink& log_sink);
  /// nullptr if there is none.
  buffer::WriteBuffer* buffer() const noexcept { return buffer_.get(); }
  /// Makes LMDB have all committed batches. After an error, the write buffer still has them.
  [[nodiscard]] Result<void> flush();
  /// `time` is the log time of the batch. `is_ahead`: it will be pending. Returns nullptr if it cannot begin before the
  /// pending batches are gone. Requires: the previous batch has ended.
  [[nodiscard]] Result<BatchTxn::Open> begin_batch(std::uint64_t time, bool is_ahead = false);
  /// These three are those of buffer::BufferedTxn. Without a write buffer, no batch can be pending.
  bool must_wait() const noexcept { return buffered_ && buffered_->must_wait(); }
  [[nodiscard]] bool hold(buffer::PendingWrites& writes) { return buffered_ && buffered_->hold(writes); }
  void drop(buffer::PendingWrites& writes);
  /// How many batches were dropped. Thread: any.
  std::uint64_t drops() const noexcept { return drops_; }
  /// Makes `pairs` show what is published, for as long as the result lives. This does not count as a reader of the application.
  /// `with_pending` adds the pending batches, and what it shows is then only right until drops() changes.
  [[nodiscard]] Result<lmdb::Txn> read_applied(buffer::MergedPairs& pairs, bool with_pending = false) const;
  /// Thread: apply, between two batches.
  PassedKeys& passed_keys() noexcept { return passed_keys_; }

  /// Begins a read transaction on the newest committed one. It keeps `database` open. Errors: too_many_readers, forked,
  /// or an error of LMDB.
  static Result<detail::ReadTxnStateOwner> begin_read(std::shared_ptr<Database> database);
  static void end_read(detail::ReadTxnState::Owner reader) noexcept;
  /// To be called before each write transaction. Idle transactions stay open in the pool, but they must not keep LMDB
  /// from reusing pages.
  void release_idle_readers();

  unsigned readers() const;
  std::chrono::milliseconds oldest_reader_age() const;
  /// Bytes of pages that cannot be reused because of open read transactions. Reads LMDB's list of free pages.
  std::uint64_t pinned_bytes() const;

  /// To be called before the commit of transaction `txn_id`, if that creates tables or changes the stored schema. LMDB shows the data of a commit to
  /// readers a moment before the handles of new tables are valid. So readers that would see that data wait until
  /// publish(); otherwise a table of their own transaction would be missing.
  void announce(std::size_t txn_id);
  /// To be called after that commit, and when the database is opened.
  void publish(std::shared_ptr<const Catalog> catalog);
  /// To be called instead of publish() if the commit failed.
  void withdraw();
  std::shared_ptr<const Catalog> catalog() const;

 private:
  /// The read transactions of some of the threads. With one lock for all threads, reading from many threads was half as
  /// fast as reading from one.
  struct alignas(stripe_alignment) Stripe {
    mutable std::mutex mutex;
    std::condition_variable published;
    std::vector<detail::ReadTxnState::Owner> idle;
    detail::ReadTxnState* oldest = nullptr;
    detail::ReadTxnState* newest = nullptr;
    std::size_t announced = 0;  ///< transaction of the last announce(), until it is published or withdrawn; else 0
    std::shared_ptr<const Catalog> catalog = std::make_shared<const Catalog>();

    void link(detail::ReadTxnState* reader) noexcept;
    void unlink(detail::ReadTxnState* reader) noexcept;
  };
  Result<void> start(detail::ReadTxnState& reader);
  /// `lock` is that of the stripe.
  Result<void> see_newest(detail::ReadTxnState& reader, Stripe& stripe, std::unique_lock<std::mutex>& lock);
  Error write_error(int code, std::string_view doing) const;

  const std::shared_ptr<Environment> environment_;
  const unsigned readers_max_;
  std::unique_ptr<buffer::WriteBuffer> buffer_;
  std::shared_ptr<ReadersProgram> program_;
  alignas(stripe_alignment) std::atomic<unsigned> open_ = 0;  ///< apart from the fields above, which readers only read
  std::array<Stripe, stripe_count> stripes_;
  mutable FreedPages freed_;
  std::unique_ptr<DirectTxn> direct_;
  std::unique_ptr<buffer::BufferedTxn> buffered_;
  PassedKeys passed_keys_;
  std::atomic<std::uint64_t> drops_ = 0;
};

}  // namespace flotilla::state
