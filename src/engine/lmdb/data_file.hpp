// Reads and checks an LMDB data file without LMDB, which would map a file that comes from elsewhere and follow its
// numbers wherever they lead.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "files/file.hpp"
#include "flotilla/error.hpp"

namespace flotilla::state {

/// Largest number of page levels in a tree. LMDB's cursors have no room for more.
inline constexpr std::uint16_t tree_depth_max = 32;

/// LMDB's record of where the pages of one transaction are. LMDB writes these records to two places in turn, and the
/// newer one counts.
struct MetaPage {
  std::string bytes;

  std::uint64_t txn_id() const;
  std::uint32_t page_bytes() const;
  /// Number of the last page that the transaction knows of.
  std::uint64_t last_page() const;
  /// LMDB's record (MDB_db) of the tree of free pages.
  std::string_view free_tree() const;
  /// LMDB's record (MDB_db) of the tree of named tables.
  std::string_view main_tree() const;
  /// The record of a copy that has no free pages, as its transaction 1. `root` is that of the tree of named tables.
  MetaPage compacted(std::uint64_t root, std::uint64_t last_page) const;
  friend bool operator==(const MetaPage&, const MetaPage&) = default;
};
/// Takes `bytes` that come from elsewhere. Returns nullopt unless they are a meta page of LMDB 0.9's data format.
std::optional<MetaPage> to_meta_page(std::string bytes);
/// Returns the newer meta page of a data file, or `damaged` if there is none.
[[nodiscard]] Result<MetaPage> read_meta_page(files::File& file);
/// Writes `meta` to both places, so that LMDB knows of no other transaction. Requires: LMDB does not have the file open.
[[nodiscard]] Result<void> write_meta_pages(files::File& file, const MetaPage& meta);

/// Returns `damaged` if the file ends before the root of a tree of that transaction, or has something else there. The
/// file may end before its last page, because LMDB never writes a page that is taken and freed in one transaction.
[[nodiscard]] Result<void> check_roots(files::File& file, const MetaPage& meta);

/// Returns `damaged` unless the file is a whole number of pages and both meta pages are sound: in LMDB 0.9's data format,
/// with a page size that is a power of two from 512 to 65,536 bytes, and with numbers that lie inside the file. Does not
/// read the other pages.
[[nodiscard]] Result<void> check_data_file(files::File& file);

/// Copies all pages up to the last one of `meta`, each to the same place. Returns false if `from` ends before that.
[[nodiscard]] Result<bool> copy_pages(files::File& from, const MetaPage& meta, files::File& to);

}  // namespace flotilla::state
