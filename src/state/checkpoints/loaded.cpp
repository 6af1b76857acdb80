#include "state/checkpoints/loaded.hpp"

#include <atomic>
#include <map>
#include <string_view>
#include <utility>

#include <fmt/format.h>

#include "base/advice.hpp"
#include "base/assert.hpp"
#include "engine/lmdb/lmdb.hpp"
#include "engine/lmdb/writes.hpp"
#include "flotilla/detail/cause.hpp"
#include "state/checkpoints/new_checkpoint.hpp"
#include "state/copies/content.hpp"
#include "state/rows/failed_timers.hpp"
#include "state/rows/rows.hpp"
#include "state/rows/timers.hpp"

namespace flotilla::state {
namespace {

/// Before its first checkpoint, a new database is smaller than this: it has LMDB's two meta pages and the reserved
/// table.
constexpr std::uint64_t new_bytes_max = 64u << 10;

Result<std::uint64_t> size_of(files::FileSystem& files, const std::filesystem::path& path) {
  const auto file = files.open(path, files::FileSystem::Mode::read);
  if (!file) return fail(file.error());
  return (*file)->size();
}

Result<std::size_t> count_tables(MDB_txn* txn) {
  MDB_stat stat{};
  MDB_dbi main = 0;
  int code = mdb_dbi_open(txn, nullptr, 0, &main);
  if (code == 0) code = mdb_stat(txn, main, &stat);
  if (code != 0) return fail(lmdb::error_of(code, "look into the database"));
  return stat.ms_entries;
}

/// Creates the reserved table if the database is empty; `made` says whether it did.
Result<MDB_dbi> open_reserved(MDB_txn* txn, bool& made) {
  MDB_dbi dbi = 0;
  int code = mdb_dbi_open(txn, reserved_table, 0, &dbi);
  made = code == MDB_NOTFOUND;
  if (made) {
    const auto tables = count_tables(txn);
    if (!tables) return fail(tables.error());
    if (*tables != 0) {
      return fail(Errc::damaged, "data.mdb is a database of another program");
    }
    code = mdb_dbi_open(txn, reserved_table, MDB_CREATE, &dbi);
  }
  if (code != 0) return fail(lmdb::error_of(code, "open the reserved table"));
  return dbi;
}

Result<MDB_dbi> open_table(MDB_txn* txn, const std::string& name, TableKind recorded) {
  MDB_dbi dbi = 0;
  unsigned flags = 0;
  // Without flags, LMDB opens a table with those that it was created with.
  int code = mdb_dbi_open(txn, name.c_str(), 0, &dbi);
  if (code == 0) code = use_own_comparison(txn, dbi);
  if (code == 0) code = mdb_dbi_flags(txn, dbi, &flags);
  if (code == MDB_NOTFOUND) return fail(Errc::damaged, fmt::format("table {} is recorded but missing", name));
  if (code != 0) return fail(lmdb::error_of(code, fmt::format("open table {}", name)));
  const auto kind = (flags & MDB_DUPSORT) != 0 ? TableKind::sorted_duplicates : TableKind::plain;
  if (kind != recorded) return fail(Errc::damaged, fmt::format("table {} is not of its recorded kind", name));
  return dbi;
}

Result<Catalog> load_tables(MDB_txn* txn, const Rows& rows) {
  std::map<std::string, TableKind> recorded;
  bool whole = true;
  // A damaged checksum in such a row must not prevent a repair. The rest of the row is compared with LMDB's tables.
  const int code = rows.each_stored(table_prefix, table_prefix, [&](const StoredRow& stored) {
    const auto row = decode_table(stored.value());
    whole = row.has_value();
    if (whole) recorded.emplace(stored.key.substr(table_prefix.size()), row->kind);
    return whole;
  });
  if (code != 0) return fail(lmdb::error_of(code, "read the table rows"));
  if (!whole) return fail(Errc::damaged, "a table row is malformed");
  Catalog catalog;
  std::size_t mirrors = 0;
  for (const auto& [name, kind] : recorded) {
    const auto dbi = open_table(txn, name, kind);
    if (!dbi) return fail(dbi.error());
    catalog.add(name, {*dbi, kind});
    if (kind == TableKind::plain) continue;
    const auto mirror = open_table(txn, mirror_name(name), kind);
    if (!mirror) return fail(mirror.error());
    FLOTILLA_ASSERT(*mirror == mirror_of(*dbi));
    ++mirrors;
  }
  // If there were an unrecorded table, a command that creates it would find rows on this member only.
  const auto tables = count_tables(txn);
  if (!tables) return fail(tables.error());
  if (*tables != catalog.size() + mirrors + 1)
    return fail(Errc::damaged, "the database has tables that are not recorded");
  auto schema = read_schema(rows);
  if (!schema) return fail(schema.error());
  catalog.schema = std::move(*schema);
  return catalog;
}

/// Reads the reserved table, or creates it, and opens all other tables.
Result<Loaded> load_rows(std::shared_ptr<Environment> env, unsigned readers_max) {
  auto txn = lmdb::Txn::begin_write(env->handle());  // ends before the environment closes
  if (!txn) return fail(txn.error());
  bool made = false;
  const auto dbi = open_reserved(txn->get(), made);
  if (!dbi) return fail(dbi.error());
  const Rows rows(txn->get(), *dbi);
  int code = 0;
  if (made) {
    code = rows.put(format_key, encode_format());
    if (code == 0) code = rows.put(applied_key, encode(AppliedRow{}));
    if (code != 0) return fail(lmdb::error_of(code, "make the reserved table"));
  }
  auto applied = read_applied(rows);
  if (!applied) return fail(applied.error());
  Loaded loaded{nullptr, std::move(*applied), {}, {}};

  bool is_intact = true;
  if (!loaded.sessions.load(rows, code, is_intact)) return fail(Errc::damaged, "a session row is malformed");
  if (!is_intact) env->record_damage(check_checksums({reserved_table}).error());
  if (code == 0) code = first_due(rows, loaded.applied.next_timer);
  if (code == 0) code = count_failed_timers(rows, loaded.applied.failed_timers);
  if (code != 0) return fail(lmdb::error_of(code, "read the sessions and timers"));
  auto catalog = load_tables(txn->get(), rows);
  if (!catalog) return fail(catalog.error());
  if (code = txn->commit(); code != 0) return fail(lmdb::error_of(code, "commit"));
  env->set_reserved(*dbi);
  loaded.database = std::make_shared<Database>(std::move(env), readers_max);
  loaded.database->publish(std::make_shared<const Catalog>(std::move(*catalog)));
  return loaded;
}

Result<Loaded> create(const EnvironmentOptions& options, bool sync) {
  FLOTILLA_ASSERT(!options.back_to);
  auto env = Environment::open(options);
  if (!env) return fail(env.error());
  auto loaded = load_rows(*env, options.readers_max);
  if (!loaded) return fail(loaded.error());
  auto first = NewCheckpoint::begin(*env, loaded->applied);
  if (!first) return fail(first.error());
  std::atomic<double> progress = 0;
  const auto done = (*first)->make_durable([] { return true; }, progress, sync);
  if (!done) return fail(done.error());
  loaded->checkpoint = (*first)->checkpoint();
  (*first)->hold();
  if (sync) {
    auto synced = options.files->sync_directory(std::filesystem::absolute(options.directory / "..").lexically_normal());
    if (!synced) return fail(synced.error());
  }
  return loaded;
}

}  // namespace

Result<Loaded> load(EnvironmentOptions options, bool sync) {
  auto checkpoint = checkpoint_of(options.directory, *options.files);
  if (!checkpoint) return fail(checkpoint.error());
  options.back_to.reset();
  if (!checkpoint->has_value()) return create(options, sync);

  // A killed process may have renamed the file `checkpoint` without syncing the directory. If a power loss undid that
  // later, the previous checkpoint would be back, but its pages would have been reused.
  if (sync) {
    if (auto synced = options.files->sync_directory(options.directory); !synced) return fail(synced.error());
  }
  if (auto removed = remove_other_copies(options.directory, **checkpoint, *options.files); !removed)
    return fail(removed.error());
  options.back_to = *checkpoint;
  auto env = Environment::open(options);
  if (!env) return fail(env.error());
  // Before the first write transaction, which would otherwise reuse pages of the checkpoint.
  auto pin = (*env)->pin();
  if (!pin) return fail(pin.error());
  const std::size_t txn_id = pin->txn_id();
  (*env)->hold(std::move(*pin));
  auto loaded = load_rows(*env, options.readers_max);
  if (!loaded) return fail(loaded.error());
  if (auto as_said = check_taken_back(options.directory, **checkpoint, txn_id, loaded->applied); !as_said) {
    return fail(as_said.error());
  }
  // The previous run may have filled the disk, and the start must not need more space than that run did.
  if ((*checkpoint)->copy != 0) (*env)->let_go();
  loaded->checkpoint = std::move(**checkpoint);
  return loaded;
}

Result<std::optional<Checkpoint>> checkpoint_of(const std::filesystem::path& directory, files::FileSystem& files) {
  auto checkpoint = read_checkpoint(directory, files);
  if (!checkpoint && !(checkpoint.error() == Errc::not_found)) return fail(checkpoint.error());
  const std::filesystem::path data = directory / "data.mdb";
  const auto bytes = size_of(files, data);
  if (!bytes && bytes.error() != Errc::not_found) return fail(bytes.error());
  if (checkpoint && checkpoint->copy == 0 && !bytes) {
    return fail(Errc::damaged, fmt::format("{} is missing, although its checkpoint is there", data.string()));
  }
  if (checkpoint) return std::optional(std::move(*checkpoint));
  if (bytes && *bytes > 0) {
    return fail(Errc::damaged, fmt::format("{} has no file `checkpoint` beside it, so nothing says which of its pages "
                                           "are complete",
                                           data.string()));
  }
  return std::optional<Checkpoint>();
}

Result<void> check_taken_back(const std::filesystem::path& directory, const Checkpoint& checkpoint, std::size_t txn_id,
                              const Applied& applied) {
  if (txn_id == checkpoint.meta.txn_id() && applied.index == checkpoint.index && applied.term == checkpoint.term) {
    return {};
  }
  return fail(Errc::damaged,
              fmt::format("{} does not match its checkpoint: it ends at entry {} (term {}) instead of {} (term {})",
                          (directory / "data.mdb").string(), applied.index.value, applied.term.value,
                          checkpoint.index.value, checkpoint.term.value));
}

Error with_advice(const Error& error, const std::filesystem::path& directory) {
  if (error != Errc::damaged) return error;
  const bool named = detail::cause_of(error).names(directory.string());
  const bool can_salvage = detail::cause_of(error).has(detail::Cause::wrong_checksum);
  constexpr std::string_view salvage = detail::row_of(detail::Cause::wrong_checksum).advice;
  return {Errc::damaged,
          fmt::format("{}{}. No data was changed. To continue, {}", named ? "" : directory.string() + ": ",
                      error.message(), can_salvage ? salvage : replace_directory),
          can_salvage ? detail::CauseSet(error) : error | detail::Cause::unusable_directory};
}

Result<bool> is_unused(const std::filesystem::path& directory, files::FileSystem& files) {
  const auto checkpoint = read_checkpoint(directory, files);
  if (checkpoint && checkpoint->index > Index{1}) return false;
  if (!checkpoint && checkpoint.error() != Errc::not_found) return fail(checkpoint.error());
  const auto data = files.open(directory / "data.mdb", files::FileSystem::Mode::read);
  if (!data && data.error() == Errc::not_found) return true;
  if (!data) return fail(data.error());
  const auto newest = read_meta_page(**data);
  if (!newest && newest.error() != Errc::damaged) return fail(newest.error());
  // A young member has commands that are in no checkpoint yet. The first transaction only creates the reserved table.
  if (checkpoint) return newest && newest->txn_id() <= checkpoint->meta.txn_id();
  if (newest && newest->txn_id() > 1) return false;
  return (*data)->size().map([](std::uint64_t size) { return size <= new_bytes_max; });
}

}  // namespace flotilla::state
