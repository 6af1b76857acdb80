#include "engine/lmdb/probe.hpp"

#include <sys/mman.h>
#include <unistd.h>

#include <cerrno>
#include <cstddef>
#include <string>
#include <string_view>

#include <fmt/format.h>

#include "engine/lmdb/catalog.hpp"
#include "engine/lmdb/changed_pages.hpp"
#include "engine/lmdb/lmdb.hpp"
#include "engine/lmdb/page.hpp"
#include "engine/lmdb/writes.hpp"

namespace flotilla::state {
namespace {

/// All functions return LMDB's code.
class LmdbProbe {
 public:
  int open() {
    MDB_env* raw = nullptr;
    int code = mdb_env_create(&raw);
    env_.reset(raw);
    if (code == 0) code = mdb_env_set_maxdbs(raw, 1);
    if (code == 0) code = mdb_env_set_mapsize(raw, std::size_t{16} << 20);
    if (code != 0) return code;
    const int file = ::memfd_create("flotilla-probe", MFD_CLOEXEC);
    if (file < 0) return errno;
    code = lmdb::open(raw, fmt::format("/proc/self/fd/{}", file), MDB_NOSUBDIR | MDB_NOLOCK | MDB_NOSYNC, 0600);
    ::close(file);
    return code == 0 ? begin() : code;
  }

  /// Provokes splits that must succeed. The cases lie just outside of what splits.cpp calls lopsided: by the number of
  /// nodes, by the position of the split, or by the size of the new node.
  int split_pages() {
    const std::size_t counted_bytes_max = node_room() / 16;
    for (const std::size_t tiny : {3, 6, 9, 10, 16, 20, 32, 64, 128, 256}) {
      for (std::size_t large = tiny; large <= tiny + 3; ++large) {
        for (const std::size_t rest : {tiny * tiny_bytes, counted_bytes_max + 1, 2 * counted_bytes_max}) {
          if (rest < tiny * tiny_bytes || rest > 2 * counted_bytes_max) continue;
          for (const char side : {'a', 'y'}) {
            if (const int code = split_page(side, tiny, large, rest); code != 0) return code;
          }
        }
      }
    }
    return 0;
  }

  /// A changed page must stay in memory until the list is nearly full, and must move to the file on request.
  int move_pages() {
    const std::string value(node_room(), 'v');
    int code = begin();
    if (code == 0) code = writer().put("k", value);
    const char* const address = stored("k").data();
    if (code == 0) code = limit_changed_pages(txn_.get(), 64);
    if (code == 0 && stored("k").data() != address) code = lmdb::unknown_build;
    if (code == 0) code = limit_changed_pages(txn_.get(), 0);
    if (code == 0 && (stored("k").data() == address || stored("k") != value)) code = lmdb::unknown_build;
    return code == 0 ? writer().remove("k") : code;
  }

 private:
  static constexpr std::size_t tiny_bytes = 12;  ///< a node with a key of two bytes, no value, and its offset

  int begin() {
    txn_.abort();
    const int code = txn_.begin_write_in(env_.get());
    return code == 0 ? mdb_dbi_open(txn_.get(), reserved_table, MDB_CREATE, &table_) : code;
  }
  TableWriter writer() const { return {txn_.get(), table_, TableKind::plain}; }
  std::size_t node_room() const { return lmdb::page_bytes_of(txn_.get()) - page_header_bytes; }

  std::string_view stored(std::string_view key) const {
    MDB_val name = lmdb::to_val(key);
    MDB_val value{};
    return mdb_get(txn_.get(), table_, &name, &value) == 0 ? lmdb::to_view(value) : std::string_view();
  }

  int put_node(char group, std::size_t number, std::size_t bytes) const {
    const std::string key{static_cast<char>(group + number / 256), static_cast<char>(number)};
    return writer().put(key, std::string(bytes - tiny_bytes, 'v'));
  }

  /// Fills a page with large nodes, except for `rest` bytes, which also hold the tiny nodes on one side. Then adds a
  /// node among the large ones that does not fit on one page with them.
  int split_page(char side, std::size_t tiny, std::size_t large, std::size_t rest) {
    std::size_t left = node_room() - rest;
    int code = begin();
    for (std::size_t i = 0; code == 0 && i < tiny; ++i) code = put_node(side, i, tiny_bytes);
    for (std::size_t i = 0; code == 0 && i < large; ++i) {
      const std::size_t bytes = left / (large - i) / 2 * 2;
      code = put_node('m', 2 * i, bytes);
      left -= bytes;
    }
    return code == 0 ? put_node('m', large | 1, rest + left + 2) : code;
  }

  lmdb::Env env_;
  lmdb::Txn txn_;
  MDB_dbi table_ = 0;
};

Result<void> verdict_of_probe(int code, std::string_view behavior) {
  if (code == 0) return {};
  // A positive code is an errno, and says nothing about LMDB.
  if (code > 0) return fail(lmdb::error_of(code, "try out the library LMDB on a file in memory"));
  return fail(Errc::version_unsupported,
              fmt::format("this process has loaded the library {}, which {} than the versions that Flotilla knows. No "
                          "data was changed. Start it with LMDB 0.9.22 to 0.9.{}",
                          mdb_version(nullptr, nullptr, nullptr), behavior, lmdb::tested_patch_max));
}

}  // namespace

Result<void> probe_lmdb() {
  LmdbProbe probe;
  return verdict_of_probe(probe.open(), "opens a database differently")
      .and_then([&] { return verdict_of_probe(probe.split_pages(), "splits pages differently"); })
      .and_then([&] { return verdict_of_probe(probe.move_pages(), "keeps changed pages differently"); });
}

}  // namespace flotilla::state
