#include "convert/old_database.hpp"

#include <algorithm>
#include <string_view>
#include <utility>

#include <fmt/format.h>

#include "base/printable.hpp"
#include "commands/command_label.hpp"
#include "convert/staged_files.hpp"
#include "engine/lmdb/catalog.hpp"
#include "engine/lmdb/writes.hpp"
#include "state/checkpoints/loaded.hpp"
#include "state/rows/rows.hpp"
#include "state/txn/environment.hpp"

namespace flotilla::convert {
namespace {

constexpr std::uint32_t old_format = 1;
constexpr unsigned refusals_max = 8;  ///< see state::commit_writes()

/// Converts the value of a row, and notes in `content` what it says. Returns false if the row is malformed.
bool convert_row(std::string_view key, std::string& value, state::Content& content) {
  if (key == state::format_key) {
    value = state::encode_format();
  } else if (key == state::applied_key) {
    value.append(sizeof(std::uint64_t), '\0');  // the digest
  } else if (key.starts_with(state::table_prefix)) {
    const std::string_view name = key.substr(state::table_prefix.size());
    const auto table = std::ranges::find(content.tables, name, &state::Content::Table::name);
    if (table == content.tables.end() || value != std::string(1, static_cast<char>(table->kind))) return false;
    value = encode(state::TableRow{table->kind, table->checksum});
  } else if (const auto member = state::id_of_key(key, state::node_prefix)) {
    auto row = state::decode_node(value);
    if (!row) return false;
    if (*row == state::MemberRow::removed()) {
      content.removed.insert(NodeId{*member});
    } else {
      content.runs.emplace(NodeId{*member}, state::Run{row->incarnation, row->session});
    }
    rename_commands(row->commands);
    value = encode(*row);
  } else if (state::id_of_key(key, state::session_prefix)) {
    return state::decode_session_row(value).has_value();
  } else {
    return key == state::configuration_key;
  }
  return true;
}

/// Writes the rows in one transaction. LMDB copies each page that it changes, so the pages of the previous transaction,
/// which version 0.1.0 would open, stay intact.
Result<void> write_rows(const state::Environment& environment, const std::map<std::string, std::string>& rows) {
  constexpr std::string_view doing = "convert the reserved table";
  for (unsigned refusals = 0; refusals < refusals_max; ++refusals) {
    auto txn = state::lmdb::Txn::begin_write(environment.handle());
    if (!txn) return fail(txn.error());
    MDB_dbi reserved = 0;
    int code = mdb_dbi_open(txn->get(), state::reserved_table, 0, &reserved);
    for (auto row = rows.begin(); code == 0 && row != rows.end(); ++row) {
      code = state::Rows(txn->get(), reserved).put(row->first, row->second);
    }
    if (code != 0) return fail(state::lmdb::error_of(code, doing));
    const auto committed = state::commit_writes(*txn, reserved, refusals);
    if (!committed) return fail(committed.error());
    if (*committed) return {};
  }
  return fail(state::lmdb::error_of(MDB_PAGE_FULL, doing));
}

}  // namespace

std::string name_from_0_1(std::string_view name) {
  return std::string(name) + (parse_label(name).version == 1 ? "" : "@");
}

void rename_commands(std::vector<std::string>& names) {
  for (std::string& name : names) name = name_from_0_1(name);
  std::ranges::sort(names);
  names.erase(std::unique(names.begin(), names.end()), names.end());
}

Result<OldDatabase> read_old_database(files::File& data_file, const state::MetaPage& meta) {
  std::map<std::string, std::string> rows;
  auto content = state::read_tables(data_file, meta,
                                    [&](std::string_view key, std::string_view value) { rows.emplace(key, value); });
  if (!content) return fail(content.error());
  const auto format = rows.find(std::string(state::format_key));
  if (format == rows.end() || state::decode_format(format->second) != old_format) {
    return fail(Errc::damaged, "the file `node` is of version 0.1.0, but the database is not");
  }
  for (auto& [key, value] : rows) {
    if (convert_row(key, value, *content)) continue;
    return fail(Errc::damaged, fmt::format("the row {} of the reserved table is malformed", printable(key)));
  }
  for (const state::Content::Table& table : content->tables) {
    if (rows.contains(state::table_key(table.name))) continue;
    return fail(Errc::damaged, fmt::format("table {} is not recorded", printable(table.name)));
  }
  auto applied = state::read_applied([&](std::string_view key, std::string_view& value) {
    const auto row = rows.find(std::string(key));
    if (row == rows.end()) return MDB_NOTFOUND;
    value = row->second;
    return 0;
  });
  if (!applied) return fail(applied.error());
  content->applied = std::move(*applied);
  content->format = old_format;
  return OldDatabase{std::move(*content), std::move(rows)};
}

Result<void> stage_database(files::FileSystem& files, const std::filesystem::path& directory,
                            const state::Checkpoint& checkpoint) {
  // A killed process may have renamed the checkpoint without a sync, so a power loss could bring back the previous
  // checkpoint. That must not happen once the transaction below has reused its pages.
  if (auto synced = files.sync_directory(directory); !synced) return synced;
  const auto data = files.open(directory / "data.mdb", files::FileSystem::Mode::open);
  if (!data) return fail(data.error());
  const auto old = read_old_database(**data, checkpoint.meta);
  if (!old) return fail(old.error());
  if (auto matches = state::check_taken_back(directory, checkpoint, old->content.txn_id, old->content.applied);
      !matches) {
    return matches;
  }
  std::size_t map_size = (checkpoint.meta.last_page() + 1) * checkpoint.meta.page_bytes() + (64u << 20);
  for (const auto& [key, value] : old->rows) map_size += 2 * value.size();
  const auto environment = state::Environment::open(
      {.directory = directory, .map_size = map_size, .readers_max = 1, .back_to = checkpoint, .files = &files});
  if (!environment) return fail(environment.error());
  if (auto written = write_rows(**environment, old->rows); !written) return written;
  if (auto synced = (*data)->sync(); !synced) return synced;
  auto meta = state::read_meta_page(**data);
  if (!meta) return fail(meta.error());
  StagedFiles staged(files);
  return state::write_checkpoint(directory, {checkpoint.index, checkpoint.term, checkpoint.installed, std::move(*meta)},
                                 true, staged);
}

}  // namespace flotilla::convert
