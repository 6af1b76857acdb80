#include "engine/lmdb/changed_pages.hpp"

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <new>
#include <string>
#include <string_view>
#include <utility>

#include "engine/lmdb/catalog.hpp"
#include "engine/lmdb/page.hpp"
#include "engine/lmdb/writes.hpp"

namespace flotilla::state {
namespace {

/// Before a write, LMDB moves pages to the file unless its list has room for twice the size of the write. This asks for
/// such room with a large put, which LMDB refuses just after it has made the room, because the key names a table.
int ask_for_room(MDB_txn* txn, std::size_t pages) {
  MDB_val name = lmdb::to_val(reserved_table);
  MDB_val room{pages / 2 * lmdb::page_bytes_of(txn), nullptr};
  const int code = mdb_put(txn, lmdb::main_table, &name, &room, MDB_RESERVE);
  return code == MDB_INCOMPATIBLE ? 0 : code == 0 ? MDB_CORRUPTED : code;
}

/// Before 0.9.25, LMDB leaks its list of the pages that a transaction has moved to the file, which takes a MiB or more.
/// So this function frees the list at once. That is safe: without the list, LMDB treats these pages as those of an
/// older transaction, and copies them if they change again.
void forget_moved_pages(MDB_txn* txn) noexcept {
  struct [[gnu::may_alias]] Layout {  // the beginning of MDB_txn
    const void* parent;
    const void* child;
    std::size_t next_page;
    std::size_t id;
    const MDB_env* env;
    const void* freed_pages;
    const void* loose_pages;
    int loose_count;
    std::size_t* moved_pages;  ///< its capacity comes before it
  };
  int patch = 0;
  mdb_version(nullptr, nullptr, &patch);
  auto& inner = *reinterpret_cast<Layout*>(txn);
  const bool leaks = patch < 25 && inner.id == mdb_txn_id(txn) && inner.env == mdb_txn_env(txn);
  if (leaks && inner.moved_pages != nullptr) std::free(std::exchange(inner.moved_pages, nullptr) - 1);
}

/// Stores and removes a value that has pages of its own, and sets `number` to the first of them. It uses LMDB's list of
/// tables, because no view or cursor points into that.
int borrow_pages(MDB_txn* txn, std::string_view value, std::uint64_t& number) {
  constexpr std::string_view key = "__scratch";
  const TableWriter tables(txn, lmdb::main_table, TableKind::plain);
  MDB_val name = lmdb::to_val(key);
  MDB_val stored{};
  int code = tables.put(key, value);
  if (code == 0) code = mdb_get(txn, lmdb::main_table, &name, &stored);
  if (code != 0) return code;
  number = get_fixed<std::uint64_t>(static_cast<const char*>(stored.mv_data) - page_header_bytes);
  return tables.remove(key);
}

/// Turns the loose pages into ordinary free pages. A value of one page gets a loose page if there is one, and its
/// removal leaves an ordinary free page. When no loose page is left, LMDB either returns the same free page again and
/// again, or extends the file each time. Two larger values, which never get loose pages, show beforehand whether it
/// extends the file, and where.
int release_loose_pages(MDB_txn* txn) {
  const std::string two_pages(lmdb::page_bytes_of(txn), '\0');
  const std::string_view one_page = std::string_view(two_pages).substr(page_header_bytes);
  std::uint64_t previous = 0;
  std::uint64_t page = 0;
  int code = borrow_pages(txn, two_pages, previous);
  if (code == 0) code = borrow_pages(txn, two_pages, page);
  const std::uint64_t file_end = page > previous ? page : no_page;
  for (std::size_t released = 0; code == 0 && released < changed_pages_max; ++released) {
    previous = page;
    code = borrow_pages(txn, one_page, page);
    if (page == previous || page > file_end) break;
  }
  return code;
}

}  // namespace

int ChangedPages::make_room(MDB_txn* txn) {
  // LMDB itself asks for this much before it writes the largest value. So pages never move earlier than KeptViews
  // expects.
  constexpr std::size_t room_pages = 32'768;
  writes_ = 0;
  if (const int code = ask_for_room(txn, room_pages); code != 0) return code;
  if (removals_ < 4 * period_) return 0;
  removals_ = 0;
  try {
    return release_loose_pages(txn);
  } catch (const std::bad_alloc&) {
    return ENOMEM;  // not an exception, which a command might catch as its own
  }
}

int ChangedPages::after_write(int code) noexcept {
  if (code == MDB_TXN_FULL && !std::exchange(has_overflowed_, true)) period_ = std::max(period_ / 8, 1U);
  return code;
}

int ChangedPages::after_commit(int code) noexcept {
  if (code == 0) period_ = usual_period;
  return after_write(code);
}

int limit_changed_pages(MDB_txn* txn, std::size_t pages_max) {
  const int code = ask_for_room(txn, changed_pages_max - pages_max);
  forget_moved_pages(txn);
  return code;
}

}  // namespace flotilla::state
