#include "engine/lmdb/freed_pages.hpp"

#include <cstring>
#include <utility>

#include "base/assert.hpp"

namespace flotilla::state {
namespace {

struct Freed {
  std::uint64_t pages = 0;
  std::uint64_t page_bytes = 0;
  std::size_t next = 0;  ///< the first transaction that is not counted
};

/// Pages that were freed by transaction `from` or a later one. The key of a record is the transaction; its value begins
/// with the number of pages.
Freed freed_since(MDB_txn* txn, std::size_t from) {
  constexpr MDB_dbi free_pages = 0;
  Freed freed{.next = from};
  MDB_stat stat{};
  MDB_cursor* cursor = nullptr;
  if (mdb_stat(txn, free_pages, &stat) != 0 || mdb_cursor_open(txn, free_pages, &cursor) != 0) return freed;
  freed.page_bytes = stat.ms_psize;
  MDB_val key{sizeof from, &from};
  MDB_val value{};
  for (auto how = MDB_SET_RANGE; mdb_cursor_get(cursor, &key, &value, how) == 0; how = MDB_NEXT) {
    std::uint64_t pages = 0;
    std::memcpy(&freed.next, key.mv_data, sizeof freed.next);
    std::memcpy(&pages, value.mv_data, sizeof pages);
    freed.pages += pages;
    ++freed.next;
  }
  mdb_cursor_close(cursor);
  return freed;
}

}  // namespace

FreedPages::~FreedPages() {
  if (txn_ != nullptr && fork_generation() == fork_generation_) mdb_txn_abort(txn_);
}

/// Begins to read the newest committed transaction. mdb_txn_reset() ends that. Returns nullptr on an error.
MDB_txn* FreedPages::begin() {
  if (fork_generation() != fork_generation_) return nullptr;
  const int code = txn_ == nullptr ? lmdb::begin_reader(env_, &txn_) : mdb_txn_renew(txn_);
  if (code == 0) return txn_;
  if (txn_ != nullptr) mdb_txn_abort(std::exchange(txn_, nullptr));
  return nullptr;
}

std::uint64_t FreedPages::bytes_since(std::size_t first) {
  const std::lock_guard lock(mutex_);
  if (first_ != first) {
    first_ = next_ = first;
    pages_ = 0;
  }
  MDB_txn* const txn = begin();
  if (txn == nullptr) return 0;
  const auto freed = freed_since(txn, next_);
  mdb_txn_reset(txn);
  FLOTILLA_ASSERT(freed.next >= next_);
  pages_ += freed.pages;
  next_ = freed.next;
  return pages_ * freed.page_bytes;
}

std::uint64_t FreedPages::bytes() {
  const std::lock_guard lock(mutex_);
  MDB_txn* const txn = begin();
  if (txn == nullptr) return 0;
  const auto freed = freed_since(txn, 0);
  mdb_txn_reset(txn);
  return freed.pages * freed.page_bytes;
}

}  // namespace flotilla::state
