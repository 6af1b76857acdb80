// Reads and checks the contents of a database without changing anything in its directory.
//
// LMDB has no checksums, follows damaged pages wherever they lead, and finds only its two newest transactions. So the
// database of a stopped member is read without LMDB, page by page, as of its checkpoint.
#pragma once

#include <cstdint>
#include <filesystem>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "engine/lmdb/data_file.hpp"
#include "engine/lmdb/page.hpp"
#include "flotilla/detail/cause.hpp"
#include "flotilla/error.hpp"
#include "flotilla/txn.hpp"
#include "flotilla/types.hpp"
#include "state/rows/rows.hpp"
#include "state/rows/sessions.hpp"
#include "state/values/applied.hpp"

namespace flotilla::state {

inline constexpr std::string_view wrong_checksum = detail::row_of(detail::Cause::wrong_checksum).phrase;

struct Content {
  struct Table {
    std::string name;
    TableKind kind = TableKind::plain;
    std::uint64_t pairs = 0;
    std::uint64_t checksum = 0;  ///< of the pairs that were found; 0 if a process has the database open
    TreeRecord tree = {};        ///< empty if a process has the database open
  };
  struct Pages {
    std::uint32_t bytes = 0;  ///< size of a page
    std::uint64_t used = 0;   ///< pages that the transaction reaches, and the meta pages
    std::uint64_t free = 0;   ///< pages that LMDB may reuse
  };

  std::size_t txn_id = 0;
  Applied applied;
  std::set<NodeId> removed;                         ///< removed members
  std::vector<Table> tables;                        ///< the application's tables, in order of their names
  std::uint32_t format = 0;                         ///< see FORMAT.md
  std::shared_ptr<const StoredSchema> schema = {};  ///< nullptr if there is none
  // Only set if no process has the database open:
  std::map<NodeId, Run> runs = {};  ///< the newest run of each member
  std::optional<Pages> pages;
  std::optional<std::uint64_t> hash;        ///< see Store::content_hash()
  std::vector<std::string> damaged_tables;  ///< their pairs do not match their recorded checksum
};

/// Reads the transaction of `meta` in a data file that no process writes to.
///
/// Reads all of its pages and checks everything they say. Returns `damaged`, with the number of the page, unless
///  - each page is where others point to, has the right kind, and is reached once;
///  - keys are in order, and counts are right;
///  - no page in use is listed as free;
///  - the rows of the reserved table are well-formed;
///  - the pairs of each of the application's tables match its checksum. This error names the table instead of a page.
///
/// Needs one bit of memory for each page.
[[nodiscard]] Result<Content> read_content(files::File& data_file, const MetaPage& meta);
/// Like read_content(), but a wrong checksum is not an error. See Content::damaged_tables.
[[nodiscard]] Result<Content> read_unchecked_content(files::File& data_file, const MetaPage& meta);
/// Like read_unchecked_content(), but for a database of any format: it passes the rows of the reserved table to `visit`
/// as they are stored, and returns only `txn_id`, `tables`, `pages` and `hash`.
using VisitRow = std::function<void(std::string_view key, std::string_view bytes)>;
[[nodiscard]] Result<Content> read_tables(files::File& data_file, const MetaPage& meta, VisitRow visit);
/// Some neighboring pairs of one table. An empty name stands for the list of free pages, which is read whole.
struct Stretch {
  std::string table;
  Bytes from = {};
  std::uint64_t bytes = 0;        ///< it ends at the first key after so many bytes of pages
  std::optional<Bytes> end = {};  ///< that key; nullopt at the end of the table
};
/// Checks their pages as read_content() does, and the rows of the reserved table. Sets `bytes` and `end`.
[[nodiscard]] Result<void> check_stretch(files::File& data_file, const MetaPage& meta, Stretch& stretch);
/// Returns Errc::damaged unless the list of damaged tables is empty. The message begins with `wrong_checksum`.
[[nodiscard]] Result<void> check_checksums(const std::vector<std::string>& damaged);

/// Reads the newest transaction of a database that another process has open, in a short read transaction of LMDB.
[[nodiscard]] Result<Content> read_live_content(const std::filesystem::path& directory);

}  // namespace flotilla::state
