// Preloaded into a program, this makes its LMDB report the version in $LMDB_VERSION, or 1.0.1. With $LMDB_FLAW, it also
// behaves differently: "splits" fails some splits of pages, and "room" ignores requests for room.
#include <dlfcn.h>
#include <lmdb.h>

#include <cstdio>
#include <cstdlib>
#include <cstring>

namespace {

const char* setting(const char* name, const char* otherwise) {
  const char* const value = std::getenv(name);
  return value != nullptr ? value : otherwise;
}

bool has_flaw(const char* flaw) {
  return std::strcmp(setting("LMDB_FLAW", ""), flaw) == 0;
}

}  // namespace

char* mdb_version(int* major, int* minor, int* patch) {
  thread_local char text[32];
  std::snprintf(text, sizeof text, "LMDB %s", setting("LMDB_VERSION", "1.0.1"));
  int unused = 0;
  std::sscanf(text, "LMDB %d.%d.%d", major != nullptr ? major : &unused, minor != nullptr ? minor : &unused,
              patch != nullptr ? patch : &unused);
  return text;
}

int mdb_cursor_put(MDB_cursor* cursor, MDB_val* key, MDB_val* value, unsigned flags) {
  static const auto real = reinterpret_cast<decltype(&mdb_cursor_put)>(::dlsym(RTLD_NEXT, "mdb_cursor_put"));
  if (!has_flaw("splits")) return real(cursor, key, value, flags);
  MDB_stat before{};
  MDB_stat after{};
  mdb_stat(mdb_cursor_txn(cursor), mdb_cursor_dbi(cursor), &before);
  const int code = real(cursor, key, value, flags);
  mdb_stat(mdb_cursor_txn(cursor), mdb_cursor_dbi(cursor), &after);
  const bool fails = before.ms_leaf_pages == 1 && after.ms_leaf_pages == 2;
  return fails ? MDB_PAGE_FULL : code;
}

int mdb_put(MDB_txn* txn, MDB_dbi dbi, MDB_val* key, MDB_val* value, unsigned flags) {
  static const auto real = reinterpret_cast<decltype(&mdb_put)>(::dlsym(RTLD_NEXT, "mdb_put"));
  return has_flaw("room") ? MDB_INCOMPATIBLE : real(txn, dbi, key, value, flags);
}
