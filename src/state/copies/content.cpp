#include "state/copies/content.hpp"

#include <algorithm>
#include <functional>
#include <map>
#include <utility>

#include <fmt/format.h>

#include "base/printable.hpp"
#include "engine/lmdb/catalog.hpp"
#include "engine/lmdb/lmdb.hpp"
#include "engine/lmdb/lock_file.hpp"
#include "engine/lmdb/page.hpp"
#include "flotilla/detail/cause.hpp"
#include "state/copies/stored_tree.hpp"
#include "state/rows/checksums.hpp"
#include "state/rows/client_sessions.hpp"
#include "state/rows/requests.hpp"
#include "state/rows/rows.hpp"
#include "state/rows/sessions.hpp"
#include "state/rows/timers.hpp"
#include "state/values/stored_schema.hpp"

namespace flotilla::state {
namespace {

/// Whether a row of the reserved table is well-formed (see FORMAT.md). Each new kind of row must be added here.
/// read_applied() checks the rows `applied`, `configuration`, `versions` and `decided`.
bool is_sound_row(std::string_view key, std::string_view value) {
  if (key.starts_with(session_prefix)) return id_of_key(key, session_prefix) && decode_session_row(value);
  if (key.starts_with(node_prefix)) return id_of_key(key, node_prefix) && decode_node(value);
  if (key.starts_with(table_prefix)) return decode_table(value).has_value();
  if (key.starts_with(named_prefix)) return key.size() > named_key(0, {}).size() && decode_request(value);
  if (key.starts_with(client_prefix)) return ClientSession::is_key(key) && ClientSession::decode(value);
  if (key.starts_with(client_expiry_prefix)) return key.size() >= client_expiry_prefix.size() + sizeof(ClientSessionId);
  if (key == request_index_key) return RequestIndex::Head::decode(value).has_value();
  if (key.starts_with(signature_prefix)) return decode_signature_row(value).has_value();
  if (key.starts_with(timer_prefix)) return is_sound_timer(key, value);
  if (key.starts_with(timer_tag_prefix)) return value.size() == sizeof(std::uint64_t);
  if (key.starts_with(schema_prefix)) return decode_stored_table(value).has_value();
  return true;
}

/// Whether a member can start although this row is damaged, and so repair it or be salvaged.
bool may_be_damaged(std::string_view key) {
  return key.starts_with(session_prefix) || key.starts_with(table_prefix) || is_request_row(key) ||
         key.starts_with(timer_prefix) || key.starts_with(timer_tag_prefix);
}

/// Checks only the pages of a table, or the rows of the reserved one.
class StretchReader final : public PairVisitor {
 public:
  Result<void> table(std::string_view name, TableKind kind, const TreeRecord&) override {
    is_reserved_ = name == reserved_table;
    has_mirror = kind != TableKind::plain;
    return {};
  }
  Result<void> pair(std::string_view key, std::string_view stored) override {
    if (!is_reserved_) return {};
    has_damaged_row = has_damaged_row || !has_right_checksum(key, stored);
    if (has_damaged_row || is_sound_row(key, without_checksum(stored))) return {};
    return fail(Errc::damaged, "a row of the reserved table is malformed");
  }

  bool has_mirror = false;
  bool has_damaged_row = false;

 private:
  bool is_reserved_ = false;
};

}  // namespace

Result<void> ContentReader::table(std::string_view name, TableKind kind, const TreeRecord& tree) {
  is_reserved_ = name == reserved_table;
  is_mirror_ = name.starts_with(mirror_prefix);
  if (is_reserved_ || is_mirror_) {
    if (is_mirror_) sum_ = &mirror_sums_[std::string(name.substr(mirror_prefix.size()))];
    if (is_reserved_ == (kind == TableKind::plain)) return {};
    return fail(Errc::damaged, "a table of the library has the wrong kind");
  }
  if (!is_table_name(name) || content_.tables.size() == tables_max)
    return fail(Errc::damaged, "a table has an invalid name, or there are too many tables");
  sum_ = &content_.tables.emplace_back(Content::Table{std::string(name), kind, tree.entries, 0, tree}).checksum;
  hash_.table(name, kind, tree.entries);
  return {};
}

Result<void> ContentReader::pair(std::string_view key, std::string_view stored) {
  if (is_reserved_) return add_row(key, without_checksum(stored), has_right_checksum(key, stored));
  if (is_mirror_) {
    *sum_ += checksum_of({key, stored});
  } else if (content_.tables.back().kind != TableKind::plain) {
    add_pair(key, stored, checksum_of({key, stored}));
  } else {
    const std::string_view value = without_checksum(stored);
    const PairChecksum right(key, value);
    if (!stored.ends_with(right.bytes())) add_damaged(content_.tables.back().name, key);
    add_pair(key, value, share_of(key, right.number()));
  }
  return {};
}

void ContentReader::add_pair(std::string_view key, std::string_view value, std::uint64_t share) {
  hash_.pair(key, value);
  *sum_ += share;
}

void ContentReader::add_damaged(std::string_view table, std::string_view key) {
  if (content_.damaged_tables.empty()) content_.damaged_key = key;
  if (std::ranges::count(content_.damaged_tables, table) == 0) content_.damaged_tables.emplace_back(table);
}

Result<void> ContentReader::add_row(std::string_view key, std::string_view value, bool is_intact) {
  if ((!is_intact && !may_be_damaged(key)) || !is_sound_row(key, value)) {
    return fail(Errc::damaged, is_intact ? "a row of the reserved table is malformed"
                                         : "a row of the reserved table has a wrong checksum");
  }
  if (!is_intact) add_damaged(reserved_table, {});
  // There may be many of these rows, and nothing here needs them.
  if (!key.starts_with(session_prefix) && !is_request_row(key) && !key.starts_with(timer_prefix) &&
      !key.starts_with(timer_tag_prefix) && !key.starts_with(failed_timer_prefix))
    rows_.emplace(key, value);
  return {};
}

Result<Content> ContentReader::read(files::File& data_file, const MetaPage& meta) {
  const auto pages = walk_pages(data_file, meta, *this);
  if (!pages) return fail(pages.error());
  content_.txn_id = meta.txn_id();
  content_.pages = *pages;
  content_.hash = hash_.digest();
  if (!rows_.contains(format_key)) return fail(lmdb::error_of(MDB_NOTFOUND, "read the format row"));
  return read_rows().and_then([&] { return compare_mirrors(); }).map([&] { return std::move(content_); });
}

Result<void> ContentReader::compare_mirrors() {
  if (!content_.has_pair_checksums) return {};
  const auto mismatch = [] { return fail(Errc::damaged, "the mirrors in data.mdb do not match its tables"); };
  for (const Content::Table& table : content_.tables) {
    if (table.kind == TableKind::plain) continue;
    const auto mirror = mirror_sums_.extract(table.name);
    if (!mirror) return mismatch();
    if (mirror.mapped() != table.checksum) add_damaged(table.name, {});
  }
  return mirror_sums_.empty() ? Result<void>() : mismatch();
}

Result<void> ContentReader::read_rows() {
  auto applied = read_applied([this](std::string_view key, std::string_view& value) {
    const auto row = rows_.find(key);
    if (row == rows_.end()) return MDB_NOTFOUND;
    value = row->second;
    return 0;
  });
  if (!applied) return fail(applied.error());
  content_.applied = std::move(*applied);
  std::map<std::string, TableRow, std::less<>> recorded;
  std::shared_ptr<StoredSchema> schema;
  for (const auto& [key, value] : rows_) {
    if (key.starts_with(schema_prefix)) {
      if (!schema) content_.schema = schema = std::make_shared<StoredSchema>();
      schema->set(key.substr(schema_prefix.size()), decode_stored_table(value).value());
    }
    if (key.starts_with(table_prefix)) recorded.emplace(key.substr(table_prefix.size()), decode_table(value).value());
    const auto node = id_of_key(key, node_prefix);
    if (!node) continue;
    const auto row = decode_node(value);
    if (!row) return fail(Errc::damaged, fmt::format("the row of member {:016x} is malformed", *node));
    if (*row == MemberRow::removed()) {
      content_.removed.insert(NodeId{*node});
    } else {
      content_.runs.emplace(NodeId{*node}, Run{row->incarnation, row->session});
    }
  }
  const bool same = std::equal(recorded.begin(), recorded.end(), content_.tables.begin(), content_.tables.end(),
                               [](const auto& row, const Content::Table& table) {
                                 return row.first == table.name && row.second.kind == table.kind;
                               });
  if (!same) return fail(Errc::damaged, "the tables of data.mdb do not match the recorded ones");
  for (const Content::Table& table : content_.tables) {
    if (table.checksum != recorded.at(table.name).checksum) add_damaged(table.name, {});
  }
  return {};
}

Result<std::string> find_format_row(files::File& data_file, const MetaPage& meta) {
  const auto find = [&](std::string_view record, std::string_view key) -> Result<std::string> {
    if (record.size() != tree_record_bytes) return {};
    StoredTree tree(data_file, meta.page_bytes(), TreeRecord::of(record), false);
    const auto value = tree.get(key);
    if (!value && value.error() != Errc::damaged) return fail(value.error());
    return value && *value ? std::string(**value) : std::string();
  };
  return find(meta.main_tree(), reserved_table).and_then([&](const std::string& record) {
    return find(record, format_key);
  });
}

Result<Content> read_unchecked_content(files::File& data_file, const MetaPage& meta) {
  const auto format = find_format_row(data_file, meta);
  if (!format) return fail(format.error());
  // If the row is missing or damaged, the walk finds out where.
  if (auto known = check_format(*format); !known && known.error() != Errc::damaged) return fail(known.error());
  return ContentReader().read(data_file, meta);
}

Result<void> check_stretch(files::File& data_file, const MetaPage& meta, Stretch& stretch) {
  Stretch mirrored{mirror_name(stretch.table), stretch.from, stretch.bytes};
  StretchReader reader;
  if (auto sound = walk_stretch(data_file, meta, stretch, reader); !sound) return sound;
  if (reader.has_damaged_row) return check_checksums({reserved_table});
  if (!reader.has_mirror) return {};
  if (auto sound = walk_stretch(data_file, meta, mirrored, reader); !sound) return sound;
  stretch.bytes += mirrored.bytes;
  if (mirrored.end && (!stretch.end || *mirrored.end < *stretch.end)) stretch.end = std::move(mirrored.end);
  return {};
}

Result<void> check_checksums(const std::vector<std::string>& damaged, std::string_view key) {
  if (damaged.empty()) return {};
  using detail::Cause;
  return fail(Errc::damaged,
              fmt::format("{} in table {}{}{}", wrong_checksum, printable(damaged.front()),
                          key.empty() ? "" : " at the key " + in_quotes(key),
                          damaged.size() == 1 ? "" : fmt::format(" and in {} more", damaged.size() - 1)),
              key.empty() ? detail::CauseSet(Cause::wrong_checksum)
                          : detail::CauseSet(Cause::wrong_checksum) | Cause::quotes_data);
}

Result<void> check_pairs(const Content& content) {
  return check_checksums(content.damaged_tables, content.damaged_key);
}

Error damaged_pair(std::string_view table, std::string_view key) {
  return check_checksums({std::string(table)}, key).error();
}

Result<Content> read_content(files::File& data_file, const MetaPage& meta) {
  auto content = read_unchecked_content(data_file, meta);
  if (!content) return content;
  if (auto sound = check_pairs(*content); !sound) return fail(sound.error());
  return content;
}

Result<Content> read_live_content(const std::filesystem::path& directory) {
  const auto claim = FileClaim::of(directory / "data.mdb");
  if (!claim) return fail(claim.error());
  const auto env = lmdb::open_read_only(directory, 0, named_tables_max);
  if (!env) return fail(env.error());
  const auto txn = lmdb::Txn::begin_only_read(env->get());
  if (!txn) return fail(txn.error());
  const auto failure = [&](int code) { return fail(lmdb::error_of(code, fmt::format("read {}", directory.string()))); };
  MDB_dbi dbi = 0;
  if (const int code = mdb_dbi_open(txn->get(), reserved_table, 0, &dbi); code != 0) return failure(code);
  const Rows rows(txn->get(), dbi);
  auto applied = read_applied(rows);
  if (!applied) return fail(applied.error());
  Content content{.txn_id = txn->id(), .applied = std::move(*applied)};
  auto schema = read_schema(rows);
  if (!schema) return fail(schema.error());
  content.schema = std::move(*schema);
  int found = 0;
  const int code = rows.each(table_prefix, [&](std::string_view key, std::string_view value) {
    const std::string name(key.substr(table_prefix.size()));
    MDB_dbi table = 0;
    MDB_stat stat{};
    found = mdb_dbi_open(txn->get(), name.c_str(), 0, &table);
    if (found == 0) found = mdb_stat(txn->get(), table, &stat);
    content.tables.push_back({name, decode_table(value).value_or(TableRow()).kind, stat.ms_entries});
    return found == 0;
  });
  if (code != 0 || found != 0) return failure(code != 0 ? code : found);
  return content;
}

}  // namespace flotilla::state
