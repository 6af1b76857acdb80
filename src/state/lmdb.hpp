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

/// A code of our own, beside those of LMDB: the checksum of a row is wrong (rows.hpp).
inline constexpr int wrong_row = -1000;

/// Converts an error number of LMDB or of the system. The message is "<doing>: <reason>". Requires: code != 0.
Error error_of(int code, std::string_view doing);

inline MDB_val to_val(std::string_view bytes) noexcept {
  return {bytes.size(), const_cast<char*>(bytes.data())};
}
inline std::string_view to_view(const MDB_val& value) noexcept {
  return {static_cast<const char*>(value.mv_data), value.mv_size};
}

struct CloseEnv {
  void operator()(MDB_env* env) const noexcept { mdb_env_close(env); }
};
using Env = std::unique_ptr<MDB_env, CloseEnv>;

/// Opens a database for reading only. It has at most `tables` tables. `flags` may be MDB_NOSUBDIR and MDB_NOLOCK.
[[nodiscard]] Result<Env> open_read_only(const std::filesystem::path& path, unsigned flags, MDB_dbi tables);

/// Begins a read transaction and returns LMDB's code. If the reader table is full, frees the slots of processes that
/// died, and tries again.
int begin_reader(MDB_env* env, MDB_txn** txn) noexcept;

struct CloseCursor {
  void operator()(MDB_cursor* cursor) const noexcept { mdb_cursor_close(cursor); }
};
using CursorOwner = std::unique_ptr<MDB_cursor, CloseCursor>;

/// A transaction. It is aborted unless it is committed.
class Txn {
 public:
  static Result<Txn> begin_write(MDB_env* env);
  static Result<Txn> begin_read(MDB_env* env);
  Txn(Txn&& other) noexcept : txn_(std::exchange(other.txn_, nullptr)) {}
  Txn& operator=(Txn&& other) noexcept {
    std::swap(txn_, other.txn_);
    return *this;
  }
  ~Txn() { abort(); }

  MDB_txn* get() const noexcept { return txn_; }
  std::size_t id() const noexcept { return mdb_txn_id(txn_); }
  [[nodiscard]] Result<void> commit();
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
