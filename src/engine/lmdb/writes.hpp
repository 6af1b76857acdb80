// All puts, removals and commits go through this file. Unlike LMDB's own functions, these succeed whatever the layout
// of the pages is. That matters because the layout differs between members, and the outcome of a command must not.
//
// A lopsided page (splits.hpp) is an *obstacle* to a write that might split it. Such a write takes a *detour*:
// temporary writes that make the split safe. The detour puts *filler* pairs into the page's small half, and removes
// them again after the write. If no key fits between those of that half, it takes pairs out of it instead, and puts
// them back. Each step of a detour is a write that is checked in the same way.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "engine/lmdb/changed_pages.hpp"
#include "engine/lmdb/lmdb.hpp"
#include "engine/lmdb/splits.hpp"
#include "engine/lmdb/table_cursor.hpp"
#include "flotilla/error.hpp"
#include "flotilla/txn.hpp"

namespace flotilla::state {

class WriteObserver {
 public:
  /// The write is about to replace or remove this pair, or finds that the table already has it.
  virtual void replaces(MDB_dbi dbi, std::string_view key, std::string_view value) = 0;
  /// A detour has made a write under this key. `value_bytes`: the size of the value that it has stored.
  virtual void detoured(MDB_dbi dbi, std::string_view key, std::size_t value_bytes) = 0;

 protected:
  ~WriteObserver() = default;
};

struct PairWrite {
  bool removes = false;
  std::string_view key;
  std::optional<std::string_view> value;  ///< nullopt: all values of the key, as in each removal from a plain table
  std::string_view suffix = {};           ///< is stored after the value, which saves the caller a copy

  static PairWrite of(TableKind kind, bool removes, const KeyValue& pair) noexcept {
    if (removes && kind == TableKind::plain) return {true, pair.first, std::nullopt};
    return {removes, pair.first, pair.second};
  }
};

/// One table in one write transaction. All functions return LMDB's code, and require that no argument points into a
/// page that the transaction has written.
class TableWriter {
 public:
  /// A transaction needs `pages` if it makes very many scattered removals, or very many writes of duplicates.
  TableWriter(MDB_txn* txn, MDB_dbi dbi, TableKind kind, WriteObserver* observer = nullptr,
              ChangedPages* pages = nullptr) noexcept;

  /// Stores `value`, followed by `suffix`. Requires: only a plain table gets a suffix.
  int put(std::string_view key, std::string_view value, std::string_view suffix = {}) const;
  /// Removes the key with all its values, or returns MDB_NOTFOUND.
  int remove(std::string_view key) const;
  /// Removes one pair, or returns MDB_NOTFOUND. Requires: the table has duplicates.
  int remove(std::string_view key, std::string_view value) const;
  int write(const PairWrite& wanted) const;
  /// Searches from `cursor`, if that is open, and may leave it open for the next write. Requires: each write to the
  /// table since it was opened has used it.
  int write(const PairWrite& wanted, TableCursor& cursor) const;

  /// Creates a table, which is a write to LMDB's list of tables. Requires: it does not exist.
  static int create(MDB_txn* txn, const std::string& name, TableKind kind, MDB_dbi& dbi);

 private:
  using Write = PairWrite;
  struct NewTable {
    const std::string& name;
    unsigned flags;
    MDB_dbi& dbi;
  };
  class Position;
  class Detour;
  int before_write(bool removes) const { return pages_ == nullptr ? 0 : pages_->before_write(txn_, removes); }
  int attempt(const Write& wanted, WriteObserver* observer, std::optional<LopsidedPage>& obstacle,
              TableCursor& cursor) const;

  MDB_txn* txn_;
  MDB_dbi dbi_;
  bool duplicates_;
  std::size_t page_bytes_;
  WriteObserver* observer_;
  ChangedPages* pages_;
  const NewTable* new_table_ = nullptr;  ///< a put of its name creates it
};

/// Creates one of the application's tables, and its mirror if it needs one. Returns LMDB's code. Requires: it does not exist.
[[nodiscard]] int create_table(MDB_txn* txn, const std::string& name, TableKind kind, MDB_dbi& dbi);

/// Adds a pair that sorts after all others of the cursor's table. LMDB then begins a new page instead of splitting one, so this needs
/// no detour. `repeats_key`: it is one more duplicate of the last key. Returns LMDB's code.
[[nodiscard]] int append(MDB_cursor* cursor, const PairWrite& write, bool repeats_key);

/// Lets LMDB compare the keys of this table with compare_keys(), which has the order of its own function, and is faster.
/// Call it right after opening the table. Returns LMDB's code.
[[nodiscard]] int use_own_comparison(MDB_txn* txn, MDB_dbi dbi) noexcept;

/// Commits, or returns false if LMDB *refuses* the commit because it has split a page of its own list of free pages
/// wrongly. Nothing has taken effect then. Make the same writes in a new transaction, and pass the number of refusals
/// so far, which changes what LMDB adds to that list. `reserved` is the handle of the reserved table.
[[nodiscard]] Result<bool> commit_writes(lmdb::Txn& txn, MDB_dbi reserved, unsigned refusals);
/// The same, but returns LMDB's code, which is MDB_PAGE_FULL for a refusal.
[[nodiscard]] int try_commit_writes(lmdb::Txn& txn, MDB_dbi reserved, unsigned refusals);
/// Converts that code to the result of commit_writes().
[[nodiscard]] Result<bool> outcome_of_commit(int code);

}  // namespace flotilla::state
