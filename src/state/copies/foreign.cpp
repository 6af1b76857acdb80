#include "state/copies/foreign.hpp"

#include <unistd.h>

#include <array>
#include <cstdint>
#include <fstream>

#include <fmt/format.h>

#include "engine/lmdb/catalog.hpp"
#include "engine/lmdb/lmdb.hpp"

namespace flotilla::state {
namespace {

std::filesystem::path foreign_file(const std::filesystem::path& path) {
  std::error_code ignored;
  return std::filesystem::is_directory(path, ignored) ? path / "data.mdb" : path;
}

Result<void> each_pair_in(MDB_txn* txn, MDB_dbi dbi, const std::string& name, const VisitForeign& visit) {
  unsigned flags = 0;
  // It fails only for an invalid handle, which the cursor then reports.
  mdb_dbi_flags(txn, dbi, &flags);
  const ForeignTable table{name, (flags & MDB_DUPSORT) != 0,
                           (flags & (MDB_INTEGERKEY | MDB_REVERSEKEY | MDB_INTEGERDUP | MDB_REVERSEDUP)) != 0};
  lmdb::CursorOwner cursor;
  int code = lmdb::ensure_cursor(txn, dbi, cursor);
  for (MDB_val key{}, value{}; code == 0 && (code = mdb_cursor_get(cursor.get(), &key, &value, MDB_NEXT)) == 0;) {
    if (auto visited = visit(table, {lmdb::to_view(key), lmdb::to_view(value)}); !visited) return visited;
  }
  return code == MDB_NOTFOUND ? Result<void>() : fail(lmdb::error_of(code, "read the environment"));
}

Result<lmdb::Env> open_foreign(const std::filesystem::path& file) {
  const bool has_directory = file.filename() == "data.mdb";
  const std::filesystem::path lock =
      has_directory ? file.parent_path() / "lock.mdb" : std::filesystem::path(file.string() + "-lock");
  // If there is no lock file, no program has the environment open. MDB_NOLOCK then keeps LMDB from creating one in the
  // other program's directory.
  const unsigned flags = (has_directory ? 0 : MDB_NOSUBDIR) | (::access(lock.c_str(), F_OK) == 0 ? 0 : MDB_NOLOCK);
  auto env = lmdb::open_read_only(has_directory ? file.parent_path() / "." : file, flags, tables_max + 1);
  if (!env) return env;
  const std::size_t used = lmdb::used_bytes(env->get());
  if (std::error_code ignored; std::filesystem::file_size(file, ignored) >= used) return env;
  return fail(Errc::damaged,
              "the file is shorter than its pages, so it may be cut off. Copy the original with `mdb_copy -c`");
}

}  // namespace

bool is_lmdb(const std::filesystem::path& path) {
  std::array<std::uint32_t, 5> beginning{};
  if (std::error_code ignored; !std::filesystem::is_regular_file(foreign_file(path), ignored)) return false;
  std::ifstream(foreign_file(path), std::ios::binary).read(reinterpret_cast<char*>(beginning.data()), sizeof beginning);
  return beginning.back() == 0xBEEFC0DE;  // LMDB's magic number, which follows the page header
}

Result<void> each_foreign_pair(const std::filesystem::path& path, const VisitForeign& visit) {
  const auto env = open_foreign(foreign_file(path));
  const auto txn = env.and_then([](const lmdb::Env& opened) { return lmdb::Txn::begin_only_read(opened.get()); });
  if (!txn) return fail(txn.error());
  if (MDB_dbi dbi = 0; mdb_dbi_open(txn->get(), std::string(reserved_table).c_str(), 0, &dbi) == 0)
    return fail(Errc::invalid_argument,
                "this is a database or a backup of Flotilla. Use `flotilla restore`, or `flotilla export`");
  // The unnamed table has a record for each named one, and may have pairs of its own.
  return each_pair_in(
      txn->get(), lmdb::main_table, "", [&](const ForeignTable& main, const KeyValue& pair) -> Result<void> {
        constexpr std::size_t table_record_bytes = 48;
        const std::string name(pair.first);
        MDB_dbi dbi = 0;
        const bool may_be_table = pair.second.size() == table_record_bytes && name.find('\0') == std::string::npos;
        const int code = may_be_table ? mdb_dbi_open(txn->get(), name.c_str(), 0, &dbi) : MDB_INCOMPATIBLE;
        if (code == MDB_INCOMPATIBLE || code == MDB_NOTFOUND) return visit(main, pair);
        return code == 0 ? each_pair_in(txn->get(), dbi, name, visit) : fail(lmdb::error_of(code, "open a table"));
      });
}

}  // namespace flotilla::state
