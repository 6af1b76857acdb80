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
#include "state/copies/page_walk.hpp"
#include "state/rows/checksums.hpp"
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

  std::size_t txn_id = 0;
  Applied applied;
  std::set<NodeId> removed;               ///< removed members
  std::vector<Table> tables;              ///< the application's tables, in order of their names
  std::uint32_t format = format_version;  ///< see FORMAT.md
  bool has_pair_checksums = true;         ///< and mirrors; only a database that awaits its conversion lacks them
  std::shared_ptr<const StoredSchema> schema = {};  ///< nullptr if there is none
  // Only set if no process has the database open:
  std::map<NodeId, Run> runs = {};  ///< the newest run of each member
  std::optional<PageCounts> pages;
  std::optional<std::uint64_t> hash;        ///< see Store::content_hash()
  std::vector<std::string> damaged_tables;  ///< their pairs do not match their recorded checksum
  Bytes damaged_key = {};  ///< of a damaged pair in the first of those tables; empty if that is not known
};

/// Collects the Content of a database. A reader of another format overrides pair().
class ContentReader : public PairVisitor {
 public:
  /// See read_unchecked_content(). Call it only once.
  Result<Content> read(files::File& data_file, const MetaPage& meta);
  Result<void> table(std::string_view name, TableKind kind, const TreeRecord& tree) override;
  Result<void> pair(std::string_view key, std::string_view stored) override;

 protected:
  /// `share` is what the pair adds to the checksum of its table.
  void add_pair(std::string_view key, std::string_view value, std::uint64_t share);
  Result<void> add_row(std::string_view key, std::string_view value, bool is_intact);
  void add_damaged(std::string_view table, std::string_view key);

  Content content_;
  bool is_reserved_ = false;  ///< the walk is in the reserved table

 private:
  Result<void> read_rows();
  Result<void> compare_mirrors();

  bool is_mirror_ = false;
  std::uint64_t* sum_ = nullptr;  ///< of the table in which the walk is
  std::map<std::string, std::uint64_t, std::less<>> mirror_sums_;
  ContentHash hash_;
  /// Rows of the reserved table, without sessions and requests.
  std::map<std::string, std::string, std::less<>> rows_;
};

/// Reads the transaction of `meta` in a data file that no process writes to. Returns `damaged` unless
///  - walk_pages() finds all pages sound;
///  - the rows of the reserved table are well-formed;
///  - all pairs match their own checksums, their mirrors and the checksums of their tables. This error names the table instead of a page.
[[nodiscard]] Result<Content> read_content(files::File& data_file, const MetaPage& meta);
/// Like read_content(), but a wrong checksum is not an error. See Content::damaged_tables.
[[nodiscard]] Result<Content> read_unchecked_content(files::File& data_file, const MetaPage& meta);
/// Returns the stored bytes of the row `format`, or none if damage hides them. It reads only the pages on the way there.
[[nodiscard]] Result<std::string> find_format_row(files::File& data_file, const MetaPage& meta);
/// Checks the pages of a stretch and of its mirror as read_content() does, and the rows of the reserved table. Sets `bytes` and `end`.
[[nodiscard]] Result<void> check_stretch(files::File& data_file, const MetaPage& meta, Stretch& stretch);

/// Returns Errc::damaged unless the list of damaged tables is empty. The message begins with `wrong_checksum`, and names `key`
/// unless that is empty.
[[nodiscard]] Result<void> check_checksums(const std::vector<std::string>& damaged, std::string_view key = {});
[[nodiscard]] Result<void> check_pairs(const Content& content);
Error damaged_pair(std::string_view table, std::string_view key);

/// Reads the newest transaction of a database that another process has open, in a short read transaction of LMDB.
[[nodiscard]] Result<Content> read_live_content(const std::filesystem::path& directory);

}  // namespace flotilla::state
