// Counts the pages that transactions have freed. LMDB keeps a list of these pages, with a record for each transaction.
#pragma once

#include <cstddef>
#include <cstdint>
#include <mutex>

#include "base/fork.hpp"
#include "engine/lmdb/lmdb.hpp"

namespace flotilla::state {

/// Must be destroyed before the environment closes. All functions return 0 if no read transaction can be begun, for
/// example in a forked child. Thread: any.
class FreedPages {
 public:
  explicit FreedPages(MDB_env* env) : env_(env) {}
  FreedPages(const FreedPages&) = delete;
  FreedPages& operator=(const FreedPages&) = delete;
  ~FreedPages();

  /// Bytes of all pages that were freed by transaction `first` or a later one. As long as `first` stays the same, each
  /// record of the list is read only once.
  std::uint64_t bytes_since(std::size_t first);
  /// Bytes of all free pages. Reads the whole list.
  std::uint64_t bytes();

 private:
  MDB_txn* begin();

  MDB_env* const env_;
  const std::uint64_t fork_generation_ = fork_generation();
  std::mutex mutex_;
  // All guarded by mutex_:
  MDB_txn* txn_ = nullptr;  ///< reset between two uses
  std::size_t first_ = 0;   ///< the first transaction whose pages are counted
  std::size_t next_ = 0;    ///< the first later one whose pages are not counted yet
  std::uint64_t pages_ = 0;
};

}  // namespace flotilla::state
