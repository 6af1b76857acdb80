#include "engine/lmdb/lmdb.hpp"

#include <fcntl.h>

#include <atomic>
#include <cerrno>

#include <fmt/format.h>

#include "files/ownership.hpp"

#include "base/assert.hpp"
#include "base/shortage.hpp"
#include "engine/lmdb/catalog.hpp"
#include "engine/lmdb/probe.hpp"
#include "flotilla/detail/cause.hpp"

namespace flotilla::state::lmdb {
namespace {

// README.md in this folder, "Errors of LMDB", says which of these a sound database can return.
Errc errc_of(int code) noexcept {
  switch (code) {
    case MDB_MAP_FULL: return Errc::map_full;
    case MDB_READERS_FULL: return Errc::too_many_readers;
    case unknown_build:
    case MDB_VERSION_MISMATCH: return Errc::version_unsupported;
    case MDB_NOTFOUND:  // only converted for rows and tables that every database has
    case MDB_CORRUPTED:
    case MDB_PAGE_NOTFOUND:
    case MDB_INVALID:
    case MDB_CURSOR_FULL: return Errc::damaged;
    default: return is_shortage(code) ? Errc::disk_full : Errc::io_error;
  }
}

Result<MDB_txn*> begin(MDB_env* env, unsigned flags) {
  MDB_txn* txn = nullptr;
  const int code = mdb_txn_begin(env, nullptr, flags, &txn);
  if (code != 0) return fail(error_of(code, "begin a transaction"));
  return txn;
}

}  // namespace

Error error_of(int code, std::string_view doing) {
  FLOTILLA_ASSERT(code != 0);
  if (code == wrong_row || code == wrong_pair) {
    constexpr auto cause = detail::Cause::wrong_checksum;
    return {Errc::damaged,
            fmt::format("{} in {}", detail::row_of(cause).phrase,
                        code == wrong_row ? fmt::format("table {}", reserved_table) : "a table"),
            cause};
  }
  if (code == unknown_build) {
    return {errc_of(code), fmt::format("{}: this build of the library LMDB has other structures than {}. The data is "
                                       "sound. Use an unchanged LMDB 0.9",
                                       doing, mdb_version(nullptr, nullptr, nullptr))};
  }
  const char* const what_to_do = code == MDB_MAP_FULL ? " (Options::map_size)" : "";
  return {errc_of(code), fmt::format("{}: {}{}", doing, mdb_strerror(code), what_to_do), causes_of_errno(code)};
}

Result<void> check_library() {
  int major = 0;
  int minor = 0;
  int patch = 0;
  mdb_version(&major, &minor, &patch);
  if (is_known_version(major, minor, patch)) {
    static std::atomic<bool> has_passed = false;
    if (patch <= tested_patch_max || has_passed) return {};
    return probe_lmdb().map([] { has_passed = true; });
  }
  return fail(
      Errc::version_unsupported,
      fmt::format("this process has loaded the library LMDB {}.{}.{}, but Flotilla needs 0.9.22 or a later 0.9. "
                  "No data was changed. Start it with such a library",
                  major, minor, patch));
}

int open(MDB_env* env, const std::filesystem::path& path, unsigned flags, mdb_mode_t mode) {
  int descriptor = -1;
  int code = mdb_env_open(env, path.c_str(), flags, mode);
  // LMDB creates a missing lock file even for a reader.
  if ((flags & (MDB_NOLOCK | MDB_NOSUBDIR)) == 0) files::give_to_owner(path / "lock.mdb");
  if (code == 0) code = mdb_env_get_fd(env, &descriptor);
  if (code == 0 && ::fcntl(descriptor, F_SETFD, FD_CLOEXEC) != 0) code = errno;
  return code;
}

Result<Env> open_read_only(const std::filesystem::path& path, unsigned flags, MDB_dbi tables) {
  if (auto known = check_library(); !known) return fail(known.error());
  MDB_env* raw = nullptr;
  if (const int code = mdb_env_create(&raw); code != 0) return fail(error_of(code, "create an environment"));
  Env env(raw);
  int code = mdb_env_set_maxdbs(raw, tables);
  // LMDB raises this to the size of the data. Without it, LMDB would take the largest map that the file ever had.
  if (code == 0) code = mdb_env_set_mapsize(raw, 1);
  if (code == 0) code = open(raw, path, flags | MDB_RDONLY | MDB_NOTLS | MDB_NORDAHEAD, 0600);
  if (code == ENOMEM) {
    return fail(Errc::disk_full,
                fmt::format("this process has too little address space to map {}. Raise its limit "
                            "(ulimit -v), or lower Options::map_size (--map-size)",
                            path.string()),
                detail::Cause::no_address_space);
  }
  if (code != 0) return fail(error_of(code, fmt::format("open {}", path.string())));
  return env;
}

Result<Txn> Txn::begin_write(MDB_env* env) {
  return begin(env, 0).map([](MDB_txn* txn) { return Txn(txn); });
}

Result<Txn> Txn::begin_read(MDB_env* env) {
  return begin(env, MDB_RDONLY).map([](MDB_txn* txn) { return Txn(txn); });
}

Result<Txn> Txn::begin_only_read(MDB_env* env) {
  constexpr std::size_t growth_bytes = 64u << 20;
  MDB_txn* txn = nullptr;
  int code = 0;
  while ((code = mdb_txn_begin(env, nullptr, MDB_RDONLY, &txn)) == MDB_MAP_RESIZED) {
    MDB_envinfo info{};
    MDB_stat stat{};
    mdb_env_info(env, &info);  // both fail only for null pointers
    mdb_env_stat(env, &stat);
    code = mdb_env_set_mapsize(env, info.me_last_pgno * stat.ms_psize + growth_bytes);
    if (code != 0) break;
  }
  if (code != 0) return fail(error_of(code, "begin a transaction"));
  return Txn(txn);
}

int begin_reader(MDB_env* env, MDB_txn** txn) noexcept {
  const int code = mdb_txn_begin(env, nullptr, MDB_RDONLY, txn);
  if (code != MDB_READERS_FULL) return code;
  int swept = 0;
  mdb_reader_check(env, &swept);
  return swept > 0 ? mdb_txn_begin(env, nullptr, MDB_RDONLY, txn) : code;
}

int Txn::commit() {
  FLOTILLA_ASSERT(txn_ != nullptr);
  return mdb_txn_commit(std::exchange(txn_, nullptr));  // frees the transaction even if it fails
}

}  // namespace flotilla::state::lmdb
