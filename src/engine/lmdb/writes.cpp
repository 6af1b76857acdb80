#include "engine/lmdb/writes.hpp"

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdint>
#include <new>
#include <string>
#include <utility>
#include <vector>

#include "base/assert.hpp"
#include "engine/lmdb/catalog.hpp"
#include "engine/lmdb/page.hpp"

namespace flotilla::state {

using lmdb::to_val;
using lmdb::to_view;

namespace {

/// Stores the value of a write, followed by its suffix. `flags` is 0, MDB_CURRENT, MDB_APPEND or MDB_APPENDDUP.
int put_joined(MDB_cursor* cursor, const PairWrite& write, unsigned flags) {
  MDB_val key = to_val(write.key);
  MDB_val value = to_val(*write.value);
  if (write.suffix.empty()) return mdb_cursor_put(cursor, &key, &value, flags);
  const auto join = [&] {
    std::ranges::copy(write.suffix, std::ranges::copy(*write.value, static_cast<char*>(value.mv_data)).out);
  };
  value.mv_size += write.suffix.size();
  // With MDB_RESERVE, LMDB searches for the key again, which takes longer than a second copy of a short value.
  if (std::array<char, 1024> joined; value.mv_size <= joined.size()) {
    value.mv_data = joined.data();
    join();
    return mdb_cursor_put(cursor, &key, &value, flags);
  }
  const int code = mdb_cursor_put(cursor, &key, &value, (flags & ~unsigned{MDB_CURRENT}) | MDB_RESERVE);
  if (code == 0) join();
  return code;
}

}  // namespace

/// A cursor at the position of one write. It is closed afterwards, unless its path is known to be still right.
class TableWriter::Position {
 public:
  Position(const TableWriter& table, const Write& write, TableCursor& cursor)
      : table_(table), write_(write), cursor_(cursor), code_(search()) {}
  Position(const Position&) = delete;
  Position& operator=(const Position&) = delete;
  ~Position() {
    if (!keeps_cursor_) cursor_.close();
  }

  /// 0 if the search has worked, even if it has found nothing.
  int code() const noexcept { return code_; }
  bool exists() const noexcept { return exists_; }
  /// Requires: code() is 0.
  std::optional<LopsidedPage> obstacle() const noexcept {
    const bool changes = write_.removes ? exists_ : !(exists_ && table_.duplicates_);
    return changes ? path().find_lopsided(write_.removes) : std::nullopt;
  }

  /// Requires: code() is 0, and there is no obstacle.
  int write(WriteObserver* observer) {
    if (exists_ && observer != nullptr) {
      if (const int code = report(*observer); code != 0) return code;
    }
    if (write_.removes && !exists_) return MDB_NOTFOUND;
    if (!write_.removes && exists_ && table_.duplicates_) return 0;
    if (write_.removes) return mdb_cursor_del(cursor_.get(), write_.value ? 0 : MDB_NODUPDATA);
    return put_joined(cursor_.get(), write_, exists_ ? MDB_CURRENT : 0);
  }

  /// Like write(). If the shape of the tree stays the same, the path of the cursor is still right, and it stays open.
  int write_and_keep_cursor(WriteObserver* observer) {
    const std::uint64_t before = path().leaf_pages();
    const int code = write(observer);
    keeps_cursor_ = code == 0 && !write_.removes && !table_.duplicates_ && path().leaf_pages() == before;
    if (!exists_) cursor_.inserted();
    return code;
  }

 private:
  CursorPath path() const noexcept { return {cursor_.get(), table_.page_bytes_, in_values_}; }

  int search() {
    if (const int code = cursor_.open(table_.txn_, table_.dbi_); code != 0) return code;
    MDB_cursor* const raw = cursor_.get();
    MDB_val key = to_val(write_.key);
    const bool wants_pair = table_.duplicates_ && write_.value;
    int code = table_.duplicates_ ? mdb_cursor_get(raw, &key, wants_pair ? nullptr : &present_, MDB_SET)
                                  : cursor_.find(write_.key, present_);
    in_values_ = code == 0 && wants_pair;
    if (in_values_) {
      MDB_val value = present_ = to_val(*write_.value);
      code = mdb_cursor_get(raw, &key, &value, MDB_GET_BOTH);
    }
    exists_ = code == 0;
    if (code != 0 && code != MDB_NOTFOUND) return code;
    return path().is_readable() ? 0 : lmdb::unknown_build;
  }

  int report(WriteObserver& observer) {
    observer.replaces(table_.dbi_, write_.key, to_view(present_));
    if (!table_.duplicates_ || write_.value) return 0;
    MDB_val key{};
    int code = 0;
    while ((code = mdb_cursor_get(cursor_.get(), &key, &present_, MDB_NEXT_DUP)) == 0) {
      observer.replaces(table_.dbi_, write_.key, to_view(present_));
    }
    key = to_val(write_.key);
    return code == MDB_NOTFOUND ? mdb_cursor_get(cursor_.get(), &key, &present_, MDB_SET) : code;
  }

  const TableWriter& table_;
  const Write& write_;
  TableCursor& cursor_;
  MDB_val present_{};
  bool in_values_ = false;
  bool exists_ = false;
  bool keeps_cursor_ = false;
  const int code_;
};

/// The steps around a write that has an obstacle.
class TableWriter::Detour {
 public:
  explicit Detour(const TableWriter& table) : table_(table) {}

  int run(const Write& wanted) {
    MDB_stat stat{};
    if (const int code = mdb_stat(table_.txn_, table_.dbi_, &stat); code != 0) return code;
    steps_left_ = filler_steps_max + 4 * stat.ms_entries;
    int code = reach(wanted, table_.observer_);
    while (code == 0 && !undo_.empty()) {
      const Step step = std::move(undo_.back());
      undo_.pop_back();
      code = reach(step.write(), nullptr);
      notify_observer(step);
    }
    return code == MDB_NOTFOUND ? MDB_CORRUPTED : code;
  }

 private:
  struct Step {
    bool removes = false;
    std::string key;
    std::string value;
    bool duplicates = false;

    Write write() const {
      if (removes && !duplicates) return {true, key, std::nullopt};
      return {removes, key, value};
    }
  };
  /// Splitting a page takes about 30 times as many fillers as splitting a page below it. This is enough for five
  /// levels, so only a damaged tree runs out of steps.
  static constexpr std::uint64_t filler_steps_max = std::uint64_t{1} << 22;

  /// Takes steps until the write has no obstacle, and then makes it.
  int reach(const Write& goal, WriteObserver* observer) {
    for (;;) {
      if (const int code = table_.before_write(true); code != 0) return code;  // any step may be a removal
      std::optional<LopsidedPage> obstacle;
      TableCursor cursor;
      const int made = table_.attempt(goal, observer, obstacle, cursor);
      if (!obstacle) return made;
      if (steps_left_-- == 0) return MDB_CORRUPTED;
      if (const int code = step_towards(*obstacle, goal.key); code != 0) return code;
    }
  }

  /// Takes one step in the small half of a page. Only a page below that one can be an obstacle to the step. The step is
  /// then taken in the small half of that page instead.
  int step_towards(LopsidedPage obstacle, std::string_view key) {
    Step step;
    for (;;) {
      if (const int code = choose(obstacle, std::string(key), step); code != 0) return code;
      const Write write = step.write();
      TableCursor cursor;
      Position position(table_, write, cursor);
      if (position.code() != 0) return position.code();
      if (position.exists() != step.removes) return 0;  // a user has this key, so the next filler gets another one
      const auto lower = position.obstacle();
      if (!lower) {
        if (const int code = position.write(nullptr); code != 0) return code;
        break;
      }
      if (steps_left_-- == 0) return MDB_CORRUPTED;
      obstacle = *lower;
      key = step.key;
    }
    notify_observer(step);
    step.removes = !step.removes;
    undo_.push_back(std::move(step));
    return 0;
  }

  /// `key` is that of the write which has met the obstacle.
  int choose(const LopsidedPage& obstacle, const std::string& key, Step& step) {
    PageNode node;
    PageNode next;
    std::string_view without_gap;  // never a filler, so the steps do not undo each other
    for (std::size_t position = obstacle.first; position < obstacle.last; ++position) {
      if (!read_node(obstacle.page, position, node) || !read_node(obstacle.page, position + 1, next)) {
        return MDB_CORRUPTED;
      }
      if (node.key.size() + sizeof fillers_ >= key_bytes_max) continue;
      std::string filler = filler_after(node.key);
      if (filler >= next.key) {
        if (without_gap.empty()) without_gap = node.key;
        continue;
      }
      --fillers_;
      step = obstacle.holds_values ? Step{false, key, std::move(filler), true}
                                   : Step{false, std::move(filler), "-", table_.duplicates_};
      return 0;
    }
    if (without_gap.empty()) return MDB_CORRUPTED;  // a small half has no room for so many long keys
    return obstacle.holds_values ? choose_removal(key, without_gap, step) : choose_removal(without_gap, {}, step);
  }

  /// Returns a key of the maximum length that sorts right after `key`, and before the earlier fillers there.
  std::string filler_after(std::string_view key) const {
    std::string filler(key);
    filler.resize(key_bytes_max - sizeof fillers_);
    for (int shift = 24; shift >= 0; shift -= 8) filler.push_back(static_cast<char>(fillers_ >> shift));
    return filler;
  }

  /// Makes `step` the removal of the first pair at or after this one.
  int choose_removal(std::string_view from_key, std::string_view from_value, Step& step) const {
    MDB_cursor* raw = nullptr;
    if (const int code = mdb_cursor_open(table_.txn_, table_.dbi_, &raw); code != 0) return code;
    const lmdb::CursorOwner cursor(raw);
    MDB_val key = to_val(from_key);
    MDB_val value = to_val(from_value);
    const int code = mdb_cursor_get(raw, &key, &value, from_value.empty() ? MDB_SET_RANGE : MDB_GET_BOTH_RANGE);
    if (code == 0) step = {true, std::string(to_view(key)), std::string(to_view(value)), table_.duplicates_};
    return code;
  }

  void notify_observer(const Step& step) const {
    if (table_.observer_ != nullptr) table_.observer_->detoured(table_.dbi_, step.key, step.value.size());
  }

  const TableWriter& table_;
  std::vector<Step> undo_;  ///< to be taken from the last to the first
  std::uint32_t fillers_ = ~std::uint32_t{0};
  std::uint64_t steps_left_ = 0;
};

TableWriter::TableWriter(MDB_txn* txn, MDB_dbi dbi, TableKind kind, WriteObserver* observer,
                         ChangedPages* pages) noexcept
    : txn_(txn),
      dbi_(dbi),
      duplicates_(kind == TableKind::sorted_duplicates),
      page_bytes_(lmdb::page_bytes_of(txn)),
      observer_(observer),
      pages_(pages) {}

int TableWriter::put(std::string_view key, std::string_view value, std::string_view suffix) const {
  FLOTILLA_ASSERT(suffix.empty() || !duplicates_);
  return write({false, key, value, suffix});
}

int TableWriter::remove(std::string_view key) const {
  return write({true, key, std::nullopt});
}

int TableWriter::remove(std::string_view key, std::string_view value) const {
  FLOTILLA_ASSERT(duplicates_);
  return write({true, key, value});
}

// Table names contain no zero byte, so a filler fits after each one, and a detour never removes the record of a table.
int TableWriter::create(MDB_txn* txn, const std::string& name, TableKind kind, MDB_dbi& dbi) {
  const NewTable table{name, MDB_CREATE | (kind == TableKind::sorted_duplicates ? MDB_DUPSORT : 0U), dbi};
  TableWriter tables(txn, lmdb::main_table, TableKind::plain);
  tables.new_table_ = &table;
  return tables.put(name, "");
}

/// Makes the write, unless it finds an obstacle.
[[gnu::flatten]] int TableWriter::attempt(const Write& wanted, WriteObserver* observer,
                                          std::optional<LopsidedPage>& obstacle, TableCursor& cursor) const {
  Position position(*this, wanted, cursor);
  if (position.code() != 0) return position.code();
  obstacle = position.obstacle();
  if (obstacle) return 0;
  if (new_table_ == nullptr || wanted.key != new_table_->name) return position.write_and_keep_cursor(observer);
  const int code = mdb_dbi_open(txn_, new_table_->name.c_str(), new_table_->flags, &new_table_->dbi);
  return code != 0 ? code : use_own_comparison(txn_, new_table_->dbi);
}

int TableWriter::write(const Write& wanted) const {
  TableCursor cursor;
  return write(wanted, cursor);
}

int TableWriter::write(const Write& wanted, TableCursor& cursor) const {
  if (const int code = before_write(wanted.removes); code != 0) return code;
  std::optional<LopsidedPage> obstacle;
  const int made = attempt(wanted, observer_, obstacle, cursor);
  if (!obstacle) return made;
  try {
    return Detour(*this).run(wanted);
  } catch (const std::bad_alloc&) {
    return ENOMEM;  // a command must not catch it and go on, because fillers may be left
  }
}

int create_table(MDB_txn* txn, const std::string& name, TableKind kind, MDB_dbi& dbi) {
  const int code = TableWriter::create(txn, name, kind, dbi);
  if (code != 0 || kind == TableKind::plain) return code;
  MDB_dbi mirror = 0;
  if (const int made = TableWriter::create(txn, mirror_name(name), kind, mirror); made != 0) return made;
  FLOTILLA_ASSERT(mirror == mirror_of(dbi));
  return 0;
}

int append(MDB_cursor* cursor, const PairWrite& write, bool repeats_key) {
  return put_joined(cursor, write, repeats_key ? MDB_APPENDDUP : MDB_APPEND);
}

int use_own_comparison(MDB_txn* txn, MDB_dbi dbi) noexcept {
  return mdb_set_compare(txn, dbi, [](const MDB_val* left, const MDB_val* right) {
    return compare_keys(to_view(*left), to_view(*right));
  });
}

// A commit puts the free pages that it has loaded but not used back at the front of the list, and only that record can
// meet a lopsided page. A value that is stored and removed adds its pages to the record. With enough of them, the
// record is so large that LMDB splits by size.
int try_commit_writes(lmdb::Txn& txn, MDB_dbi reserved, unsigned refusals) {
  int code = 0;
  if (refusals > 0) {
    const std::size_t page_bytes = lmdb::page_bytes_of(txn.get());
    const std::size_t pages = page_bytes / 16 / sizeof(std::uint64_t) + std::size_t{64} * refusals;
    const TableWriter table(txn.get(), reserved, TableKind::plain);
    code = table.put("ballast", std::string(pages * page_bytes, '\0'));
    if (code == 0) code = table.remove("ballast");
  }
  return code == 0 ? txn.commit() : code;
}

Result<bool> commit_writes(lmdb::Txn& txn, MDB_dbi reserved, unsigned refusals) {
  return outcome_of_commit(try_commit_writes(txn, reserved, refusals));
}

Result<bool> outcome_of_commit(int code) {
  if (code == MDB_PAGE_FULL) return false;
  if (code != 0) return fail(lmdb::error_of(code, "commit"));
  return true;
}

}  // namespace flotilla::state
