// Keeps room in LMDB's list of the pages that a transaction has changed, so that a transaction can have any size.
//
// When that list is nearly full, LMDB moves pages from it to the file. A write still fails with MDB_TXN_FULL in two
// cases. It may change more pages than LMDB has expected, as in a tree of duplicate values. Or the list may be full of
// loose pages: removals have emptied them, and LMDB keeps them in memory until it needs a new page.
#pragma once

#include <cstddef>
#include <cstdint>

#include "engine/lmdb/lmdb.hpp"

namespace flotilla::state {

/// The size of that list. A large value takes only one place in it.
inline constexpr std::size_t changed_pages_max = 131'071;

/// Serves one write transaction after the other. Thread: that of the transaction.
class ChangedPages {
 public:
  void end_transaction() noexcept {
    writes_ = removals_ = 0;
    has_overflowed_ = false;
  }
  /// May move any changed page that no cursor stands on, as the write itself may. Returns LMDB's code.
  [[nodiscard]] int before_write(MDB_txn* txn, bool removes) {
    removals_ += removes ? 1 : 0;
    return ++writes_ < period_ ? 0 : make_room(txn);
  }
  /// Both return the code that they get. After MDB_TXN_FULL, the next transactions make room more often, until one
  /// commits.
  int after_write(int code) noexcept;
  int after_commit(int code) noexcept;
  /// Whether this transaction has failed with MDB_TXN_FULL. Make the same writes in a new one.
  bool has_overflowed() const noexcept { return has_overflowed_; }

 private:
  static constexpr std::uint32_t usual_period = 1024;
  int make_room(MDB_txn* txn);

  std::uint32_t period_ = usual_period;  ///< writes from one make_room() to the next
  std::uint32_t writes_ = 0;             ///< since the last make_room()
  std::uint32_t removals_ = 0;           ///< since the loose pages were last released
  bool has_overflowed_ = false;
};

/// If the list has more pages than this, LMDB writes them to the file. Returns LMDB's code.
[[nodiscard]] int limit_changed_pages(MDB_txn* txn, std::size_t pages_max);

}  // namespace flotilla::state
