// A thin layer over LMDB: returns errors as values, and owns environments, transactions and cursors. No other header
// includes lmdb.h.
#pragma once

#include <filesystem>
#include <memory>
#include <string_view>
#include <utility>

#include <lmdb.h>

#include "flotilla/error.hpp"

namespace flotilla::state::lmdb {

/// We read LMDB's pages and cursors ourselves, so we need versions whose structures we know. The numbers from 0.9.70 on
/// belong to the development of LMDB 1.0, which has other ones.
constexpr bool is_known_version(int major, int minor, int patch) {
  return major == 0 && minor == 9 && patch >= 22 && patch < 70;
}
static_assert(is_known_version(MDB_VERSION_MAJOR, MDB_VERSION_MINOR, MDB_VERSION_PATCH),
              "Flotilla needs LMDB 0.9.22 or a later 0.9. Meson builds one with --force-fallback-for=lmdb");
/// The newest 0.9 with which the tests have passed.
inline constexpr int tested_patch_max = 36;
/// Returns version_unsupported if the LMDB that this process has loaded is not such a version, or is an untested one
/// that fails probe_lmdb().
[[nodiscard]] Result<void> check_library();

// Codes of our own, beside those of LMDB:
inline constexpr int wrong_row = -1000;      ///< the checksum of a row is wrong (rows.hpp)
inline constexpr int unknown_build = -1001;  ///< LMDB's structures are not those of its version
inline constexpr int wrong_pair = -1002;     ///< a pair has changed since it was stored (checked_pairs.hpp)

/// LMDB's own table, which has a record for each other one.
inline constexpr MDB_dbi main_table = 1;

/// Converts an error number of LMDB or of the system. The message is "<doing>: <reason>". Requires: code != 0.
Error error_of(int code, std::string_view doing);

inline MDB_val to_val(std::string_view bytes) noexcept {
  return {bytes.size(), const_cast<char*>(bytes.data())};
}
inline std::string_view to_view(const MDB_val& value) noexcept {
  return {static_cast<const char*>(value.mv_data), value.mv_size};
}

inline std::size_t page_bytes_of(MDB_txn* txn) noexcept {
  MDB_stat stat{};
  mdb_env_stat(mdb_txn_env(txn), &stat);  // fails only for null pointers
  return stat.ms_psize;
}

/// Size of the file up to the last page of the newest committed transaction.
inline std::size_t used_bytes(MDB_env* env) noexcept {
  MDB_stat stat{};
  MDB_envinfo info{};
  mdb_env_stat(env, &stat);  // both fail only for null pointers
  mdb_env_info(env, &info);
  return (info.me_last_pgno + 1) * stat.ms_psize;
}

struct CloseEnv {
  void operator()(MDB_env* env) const noexcept { mdb_env_close(env); }
};
using Env = std::unique_ptr<MDB_env, CloseEnv>;

/// Opens a database for reading only, and maps no more than its size. It has at most `tables` tables. `flags` may be
/// MDB_NOSUBDIR and MDB_NOLOCK.
[[nodiscard]] Result<Env> open_read_only(const std::filesystem::path& path, unsigned flags, MDB_dbi tables);

/// Begins a read transaction and returns LMDB's code. If the reader table is full, frees the slots of processes that
/// died, and tries again.
int begin_reader(MDB_env* env, MDB_txn** txn) noexcept;

struct CloseCursor {
  void operator()(MDB_cursor* cursor) const noexcept { mdb_cursor_close(cursor); }
};
using CursorOwner = std::unique_ptr<MDB_cursor, CloseCursor>;

/// Opens the cursor unless it is open. Returns LMDB's code.
inline int ensure_cursor(MDB_txn* txn, MDB_dbi dbi, CursorOwner& cursor) noexcept {
  if (cursor) return 0;
  MDB_cursor* raw = nullptr;
  const int code = mdb_cursor_open(txn, dbi, &raw);
  cursor.reset(raw);
  return code;
}

/// A transaction. It is aborted unless it is committed.
class Txn {
 public:
  static Result<Txn> begin_write(MDB_env* env);
  static Result<Txn> begin_read(MDB_env* env);
  /// For a database that another process may have made larger than the map. Requires: `env` has no other transaction.
  static Result<Txn> begin_only_read(MDB_env* env);
  Txn() noexcept : txn_(nullptr) {}
  /// Returns LMDB's code. Requires: this has no transaction.
  [[nodiscard]] int begin_write_in(MDB_env* env) noexcept { return mdb_txn_begin(env, nullptr, 0, &txn_); }
  Txn(Txn&& other) noexcept : txn_(std::exchange(other.txn_, nullptr)) {}
  Txn& operator=(Txn&& other) noexcept {
    std::swap(txn_, other.txn_);
    return *this;
  }
  ~Txn() { abort(); }

  MDB_txn* get() const noexcept { return txn_; }
  std::size_t id() const noexcept { return mdb_txn_id(txn_); }
  /// Returns LMDB's code. A transaction that has changed an existing database needs commit_writes() instead.
  [[nodiscard]] int commit();
  void abort() noexcept {
    if (txn_ != nullptr) mdb_txn_abort(std::exchange(txn_, nullptr));
  }

 private:
  explicit Txn(MDB_txn* txn) : txn_(txn) {}
  MDB_txn* txn_;
};

/// Like mdb_env_open(), but programs that this process starts do not inherit the data file.
int open(MDB_env* env, const std::filesystem::path& path, unsigned flags, mdb_mode_t mode);

}  // namespace flotilla::state::lmdb
