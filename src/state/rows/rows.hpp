// The rows of the reserved table: their keys and values (see FORMAT.md), and access to them.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/lmdb/lmdb.hpp"
#include "engine/pairs/lmdb_pairs.hpp"
#include "engine/pairs/pair_checksum.hpp"
#include "flotilla/error.hpp"
#include "flotilla/txn.hpp"
#include "flotilla/types.hpp"
#include "state/values/applied.hpp"
#include "state/values/payload.hpp"

namespace flotilla::state {

class StoredSchema;

/// The only format that the engine reads. src/convert converts the earlier ones.
inline constexpr std::uint32_t format_version = 9;

inline constexpr std::string_view format_key = "format";
inline constexpr std::string_view applied_key = "applied";
inline constexpr std::string_view configuration_key = "configuration";
inline constexpr std::string_view versions_key = "versions";
inline constexpr std::string_view decided_key = "decided";
inline constexpr std::string_view request_index_key = "request index";
inline constexpr std::string_view table_prefix = "table/";
inline constexpr std::string_view session_prefix = "session/";
inline constexpr std::string_view node_prefix = "node/";
inline constexpr std::string_view client_prefix = "client/";
inline constexpr std::string_view client_expiry_prefix = "client expiry/";
inline constexpr std::string_view client_quota_prefix = "client quota/";
inline constexpr std::string_view named_prefix = "named/";
inline constexpr std::string_view request_log_prefix = "named log/";
inline constexpr std::string_view request_chunk_prefix = "named chunk/";
inline constexpr std::string_view signature_prefix = "signature/";
inline constexpr std::string_view timer_prefix = "timer/";
inline constexpr std::string_view timer_tag_prefix = "tag/";
inline constexpr std::string_view failed_timer_prefix = "failed/";
inline constexpr std::string_view failed_timers_revision_key = "failed revision";
inline constexpr std::string_view schema_prefix = "schema/";

std::string table_key(std::string_view name);
/// In keys, an id is eight bytes with the highest byte first. So rows are sorted by id.
std::string id_key(std::string_view prefix, std::uint64_t id);
std::string session_key(std::uint64_t session);
std::string node_key(NodeId node_id);
/// These keys sort in the order in which requests expire.
std::string named_key(std::uint64_t expires, std::string_view id);
std::string request_log_key(std::uint64_t merges, std::uint64_t number);
std::string request_chunk_key(std::uint64_t last_hash);
/// Whether this is one of the rows that there are for each request or client.
bool is_request_row(std::string_view key);
std::string signature_key(std::uint64_t id);
/// These keys sort in the order in which timers are due. `number` distinguishes the timers that one entry began.
std::string timer_key(std::uint64_t due, Index index, std::uint64_t number);
/// The id in the key of a session or node row; nullopt if `key` is not such a key.
std::optional<std::uint64_t> id_of_key(std::string_view key, std::string_view prefix);

std::string encode_format(std::uint32_t version = format_version);
/// `stored` is the whole row `format`, which may have any version. Errors: version_unsupported, damaged.
Result<void> check_format(std::string_view stored);

struct TableRow {
  TableKind kind = TableKind::plain;
  std::uint64_t checksum = 0;  ///< see checksums.hpp
};
std::string encode(const TableRow& row);
std::optional<TableRow> decode_table(std::string_view bytes);

/// See Applied.
struct AppliedRow {
  Index index;
  Term term;
  std::uint64_t time = 0;
  Index configuration_index;
  std::uint64_t digest = 0;
};
std::string encode(const AppliedRow& row);
bool decode_applied(std::string_view bytes, AppliedRow& row);

std::string encode(const VersionsInUse& versions);
std::optional<VersionsInUse> decode_versions(std::string_view bytes);

/// The newest session that a member registered. The row stays when the session ends, because an incarnation is never
/// used twice.
struct MemberRow {
  std::uint64_t incarnation = 0;
  std::uint64_t session = 0;
  std::vector<std::string> commands = {};  ///< see SessionPayload
  Shapes shapes = {};

  /// The row of a removed member, which can never register a session again.
  static MemberRow removed() { return {~std::uint64_t{0}, 0}; }
  friend bool operator==(const MemberRow&, const MemberRow&) = default;
};
std::string encode(const MemberRow& row);
std::optional<MemberRow> decode_node(std::string_view bytes);

/// A row as LMDB stores it: its value, and then a checksum of its key and its value.
struct StoredRow {
  std::string_view key;
  std::string_view bytes;

  std::string_view value() const { return without_checksum(bytes); }
  bool is_intact() const { return has_right_checksum(key, bytes); }
};

/// The reserved table in one transaction. All functions return LMDB's code.
class Rows {
 public:
  Rows(Pairs& pairs, MDB_dbi dbi) : pairs_(&pairs), dbi_(dbi) {}
  /// The rows that LMDB itself has, without those of a write buffer.
  Rows(MDB_txn* txn, MDB_dbi dbi) : stored_(txn), dbi_(dbi) {}

  /// Requires: neither view points into the database.
  int put(std::string_view key, std::string_view value) const;
  /// MDB_NOTFOUND if the row does not exist, and lmdb::wrong_row if it is damaged.
  int get(std::string_view key, std::string_view& value) const;
  int get_stored(std::string_view key, StoredRow& row) const;
  /// Finds the last row before this key. MDB_NOTFOUND if there is none.
  int get_previous(std::string_view key, StoredRow& row) const;
  /// Succeeds if the row does not exist.
  int remove(std::string_view key) const;
  /// Calls visit(key, value) for all rows whose keys begin with `prefix`, in order, until it returns false.
  template <class Visit>
  int each(std::string_view prefix, Visit visit) const {
    return each(prefix, prefix, visit);
  }
  /// The same from the key `from` on.
  template <class Visit>
  int each(std::string_view prefix, std::string_view from, Visit visit) const {
    bool is_intact = true;
    const int code = each_stored(prefix, from, [&](const StoredRow& row) {
      is_intact = row.is_intact();
      return is_intact && visit(row.key, row.value());
    });
    return is_intact ? code : lmdb::wrong_row;
  }
  /// Like each(), but checks nothing, and calls visit(StoredRow). A damaged database must still open, so that it can be repaired.
  template <class Visit>
  int each_stored(std::string_view prefix, std::string_view from, Visit visit) const {
    return pairs().each(dbi_, from, [&](const KeyValue& pair) {
      return pair.first.starts_with(prefix) && visit(StoredRow{pair.first, pair.second});
    });
  }

 private:
  Pairs& pairs() const noexcept { return pairs_ != nullptr ? *pairs_ : stored_; }

  Pairs* pairs_ = nullptr;
  mutable LmdbPairs stored_;
  MDB_dbi dbi_;
};

/// Finds a row. Returns MDB_NOTFOUND if it does not exist.
using GetRow = std::function<int(std::string_view key, std::string_view& value)>;

/// Reads the rows `applied`, `configuration`, `versions` and `decided`. Errors: damaged, or an error of LMDB.
Result<Applied> read_applied(const GetRow& get);
/// The same after check_format().
Result<Applied> read_applied(const Rows& rows);
/// Reads the stored schema; nullptr if there is none. Errors: damaged, or an error of LMDB.
Result<std::shared_ptr<const StoredSchema>> read_schema(const Rows& rows);

}  // namespace flotilla::state
