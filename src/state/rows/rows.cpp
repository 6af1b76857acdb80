#include "state/rows/rows.hpp"

#include <algorithm>
#include <array>

#include <fmt/format.h>

#include "base/codec.hpp"
#include "engine/lmdb/writes.hpp"
#include "state/values/decision.hpp"
#include "state/values/payload.hpp"
#include "state/values/stored_schema.hpp"

namespace flotilla::state {
namespace {

void append_ordered(std::string& key, std::uint64_t number) {
  char bytes[sizeof number];
  put_fixed(bytes, __builtin_bswap64(number));
  key.append(bytes, sizeof bytes);
}

}  // namespace

std::string id_key(std::string_view prefix, std::uint64_t id) {
  std::string key(prefix);
  append_ordered(key, id);
  return key;
}

std::string table_key(std::string_view name) {
  return std::string(table_prefix).append(name);
}

std::string session_key(std::uint64_t session) {
  return id_key(session_prefix, session);
}

std::string node_key(NodeId node_id) {
  return id_key(node_prefix, node_id.value);
}

std::string named_key(std::uint64_t expires, std::string_view id) {
  std::string key;
  key.reserve(named_prefix.size() + sizeof expires + id.size());
  append_ordered(key.append(named_prefix), expires);
  key.append(id);
  return key;
}

std::string request_log_key(std::uint64_t merges, std::uint64_t number) {
  std::string key = id_key(request_log_prefix, merges);
  append_ordered(key, number);
  return key;
}

std::string request_chunk_key(std::uint64_t last_hash) {
  return id_key(request_chunk_prefix, last_hash);
}

bool is_request_row(std::string_view key) {
  constexpr std::array prefixes{named_prefix,  request_log_prefix,   request_chunk_prefix,
                                client_prefix, client_expiry_prefix, client_quota_prefix};
  return std::ranges::any_of(prefixes, [key](std::string_view prefix) { return key.starts_with(prefix); });
}

std::string signature_key(std::uint64_t id) {
  return id_key(signature_prefix, id);
}

std::string timer_key(std::uint64_t due, Index index, std::uint64_t number) {
  std::string key = id_key(timer_prefix, due);
  append_ordered(key, index.value);
  append_ordered(key, number);
  return key;
}

std::optional<std::uint64_t> id_of_key(std::string_view key, std::string_view prefix) {
  if (!key.starts_with(prefix) || key.size() != prefix.size() + 8) return std::nullopt;
  std::uint64_t id = 0;
  for (const char byte : key.substr(prefix.size())) id = (id << 8) | static_cast<unsigned char>(byte);
  return id;
}

std::string encode_format(std::uint32_t version) {
  std::string out;
  Encoder(out).u32(version);
  return out;
}

Result<void> check_format(std::string_view stored) {
  // Earlier formats have only the version. Later ones may have more fields, but keep the checksum.
  const bool is_earlier = stored.size() == sizeof format_version;
  if (!is_earlier && !has_right_checksum(format_key, stored))
    return fail(lmdb::error_of(lmdb::wrong_row, "read the format"));
  const std::uint32_t version = Decoder(stored).u32();
  if (version == format_version && !is_earlier) return {};
  return fail(Errc::version_unsupported,
              fmt::format("the database has format {}, but this build uses {}; nothing was changed. {}", version,
                          format_version,
                          version < format_version ? "A member of this version converts it when it starts"
                                                   : "Use a build that reads this format"));
}

std::string encode(const TableRow& row) {
  std::string out;
  Encoder(out).u8(static_cast<std::uint8_t>(row.kind)).u64(row.checksum);
  return out;
}

std::optional<TableRow> decode_table(std::string_view bytes) {
  Decoder in(bytes);
  const std::uint8_t kind = in.u8();
  const std::uint64_t checksum = in.u64();
  if (!in.done() || kind > static_cast<std::uint8_t>(TableKind::sorted_duplicates)) return std::nullopt;
  return TableRow{static_cast<TableKind>(kind), checksum};
}

std::string encode(const AppliedRow& row) {
  std::string out;
  out.reserve(5 * sizeof(std::uint64_t));
  Encoder(out)
      .u64(row.index.value)
      .u64(row.term.value)
      .u64(row.time)
      .u64(row.configuration_index.value)
      .u64(row.digest);
  return out;
}

bool decode_applied(std::string_view bytes, AppliedRow& row) {
  Decoder in(bytes);
  row.index.value = in.u64();
  row.term.value = in.u64();
  row.time = in.u64();
  row.configuration_index.value = in.u64();
  row.digest = in.u64();
  return in.done();
}

std::string encode(const VersionsInUse& versions) {
  std::string out;
  Encoder encoder(out);
  encoder.u32(static_cast<std::uint32_t>(versions.size()));
  for (const auto& [name, in_use] : versions) encoder.bytes(name).u32(in_use.version).u64(in_use.since.value);
  return out;
}

std::optional<VersionsInUse> decode_versions(std::string_view bytes) {
  Decoder in(bytes);
  VersionsInUse versions;
  for (std::uint32_t left = in.u32(); left > 0 && in.ok(); --left) {
    const std::string_view name = in.bytes();
    const unsigned version = in.u32();
    versions.emplace_hint(versions.end(), name, VersionInUse{version, Index{in.u64()}});
  }
  if (!in.done()) return std::nullopt;
  return versions;
}

std::string encode(const MemberRow& row) {
  std::string out;
  Encoder(out).u64(row.incarnation).u64(row.session);
  encode_names(out, row.commands);
  encode_shapes(out, row.shapes);
  return out;
}

std::optional<MemberRow> decode_node(std::string_view bytes) {
  Decoder in(bytes);
  MemberRow row;
  row.incarnation = in.u64();
  row.session = in.u64();
  auto commands = decode_names(in);
  auto shapes = decode_shapes(in);
  if (!commands || !shapes) return std::nullopt;
  row.commands = std::move(*commands);
  row.shapes = std::move(*shapes);
  return row;
}

int Rows::put(std::string_view key, std::string_view value) const {
  const PairChecksum checksum(key, value);
  return pairs().write(dbi_, TableKind::plain, {false, key, value, checksum.bytes()}, nullptr);
}

int Rows::get_stored(std::string_view key, StoredRow& row) const {
  std::string_view bytes;
  const int code = pairs().get(dbi_, key, bytes);
  if (code == 0) row = {key, bytes};
  return code;
}

int Rows::get_previous(std::string_view key, StoredRow& row) const {
  std::unique_ptr<PairCursor> cursor;
  if (const int code = pairs().open_cursor(dbi_, cursor); code != 0) return code;
  KeyValue pair{key, {}};
  int code = cursor->move(MDB_SET_RANGE, pair);
  if (code == 0 || code == MDB_NOTFOUND) code = cursor->move(code == 0 ? MDB_PREV : MDB_LAST, pair);
  if (code == 0) row = {pair.first, pair.second};
  return code;
}

int Rows::get(std::string_view key, std::string_view& value) const {
  StoredRow row;
  if (const int code = get_stored(key, row); code != 0) return code;
  if (!row.is_intact()) return lmdb::wrong_row;
  value = row.value();
  return 0;
}

int Rows::remove(std::string_view key) const {
  const int code = pairs().write(dbi_, TableKind::plain, {true, key, std::nullopt}, nullptr);
  return code == MDB_NOTFOUND ? 0 : code;
}

Result<Applied> read_applied(const GetRow& get) {
  std::string_view bytes;
  if (const int code = get(applied_key, bytes); code != 0) {
    return fail(lmdb::error_of(code, "read the applied row"));
  }
  AppliedRow row;
  if (!decode_applied(bytes, row)) return fail(Errc::damaged, "the applied row is malformed");
  Applied applied{row.index, row.term, row.time, {}, row.configuration_index, row.digest};
  int code = get(configuration_key, bytes);
  if (code == 0) {
    auto configuration = raft::decode_configuration(bytes);
    if (!configuration) return fail(Errc::damaged, "the configuration row is malformed");
    applied.configuration = std::move(*configuration);
  } else if (code != MDB_NOTFOUND) {
    return fail(lmdb::error_of(code, "read the configuration row"));
  }
  code = get(versions_key, bytes);
  if (code == 0) {
    auto versions = decode_versions(bytes);
    if (!versions) return fail(Errc::damaged, "the versions row is malformed");
    applied.versions = std::make_shared<const VersionsInUse>(std::move(*versions));
  } else if (code != MDB_NOTFOUND) {
    return fail(lmdb::error_of(code, "read the versions row"));
  }
  code = get(decided_key, bytes);
  if (code == 0) {
    auto decided = decode_decided(bytes);
    if (!decided) return fail(Errc::damaged, "the row of the decisions is malformed");
    applied.decided = std::make_shared<const Decided>(std::move(*decided));
  } else if (code != MDB_NOTFOUND) {
    return fail(lmdb::error_of(code, "read the row of the decisions"));
  }
  return applied;
}

Result<Applied> read_applied(const Rows& rows) {
  StoredRow format;
  if (const int code = rows.get_stored(format_key, format); code != 0)
    return fail(lmdb::error_of(code, "read the format row"));
  return check_format(format.bytes).and_then([&] {
    return read_applied([&](std::string_view key, std::string_view& value) { return rows.get(key, value); });
  });
}

Result<std::shared_ptr<const StoredSchema>> read_schema(const Rows& rows) {
  std::shared_ptr<StoredSchema> schema;
  bool whole = true;
  const int code = rows.each(schema_prefix, [&](std::string_view key, std::string_view value) {
    auto table = decode_stored_table(value);
    if (!schema) schema = std::make_shared<StoredSchema>();
    if (table) schema->set(std::string(key.substr(schema_prefix.size())), std::move(*table));
    return whole = table.has_value();
  });
  if (code != 0) return fail(lmdb::error_of(code, "read the stored schema"));
  if (!whole) return fail(Errc::damaged, "a row of the stored schema is malformed");
  return schema;
}

}  // namespace flotilla::state
