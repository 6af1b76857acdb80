// Databases as systems with other page sizes create them. LMDB takes the size from the file, so any system can use them.
#pragma once

#include <array>
#include <fstream>

#include "engine/lmdb/catalog.hpp"
#include "engine/lmdb/page.hpp"
#include "state/copies/content.hpp"
#include "state/rows/rows.hpp"
#include "state/support.hpp"

namespace state_test {

inline constexpr std::array<std::size_t, 3> page_sizes = {4096, 16384, 32768};

/// Opens a new LMDB environment without tables.
inline flotilla::state::lmdb::Env new_environment(const std::filesystem::path& directory, std::size_t page_bytes) {
  using flotilla::put_fixed;
  std::filesystem::create_directories(directory);
  std::ofstream file(directory / "data.mdb", std::ios::binary);
  for (std::uint64_t number = 0; number < 2; ++number) {
    std::string page(page_bytes, '\0');
    put_fixed(&page[0], number);
    put_fixed(&page[10], std::uint16_t{0x08});        // a meta page
    put_fixed(&page[16], std::uint32_t{0xbeefc0de});  // magic
    put_fixed(&page[20], std::uint32_t{1});           // version
    put_fixed(&page[40], static_cast<std::uint32_t>(page_bytes));
    put_fixed(&page[44], std::uint16_t{MDB_INTEGERKEY});
    put_fixed(&page[80], flotilla::state::no_page);   // root of the free pages
    put_fixed(&page[128], flotilla::state::no_page);  // root of the tables
    put_fixed(&page[136], std::uint64_t{1});          // last page
    file << page;
  }
  file.close();
  MDB_env* raw = nullptr;
  REQUIRE(mdb_env_create(&raw) == 0);
  flotilla::state::lmdb::Env env(raw);
  REQUIRE(mdb_env_set_maxdbs(raw, 4) == 0);
  REQUIRE(mdb_env_set_mapsize(raw, std::size_t{4} << 30) == 0);
  REQUIRE(mdb_env_open(raw, directory.c_str(), MDB_NOSYNC | MDB_NOTLS, 0600) == 0);
  return env;
}

/// For Rig: its store opens an empty database with pages of this size.
inline std::function<void(StoreOptions&)> with_pages(std::size_t page_bytes) {
  namespace state = flotilla::state;
  return [page_bytes](StoreOptions& options) {
    options.map_size = std::size_t{2} << 30;
    const auto env = new_environment(options.directory, page_bytes);
    MDB_txn* txn = nullptr;
    MDB_dbi reserved = 0;
    REQUIRE(mdb_txn_begin(env.get(), nullptr, 0, &txn) == 0);
    REQUIRE(mdb_dbi_open(txn, state::reserved_table, MDB_CREATE, &reserved) == 0);
    REQUIRE(state::Rows(txn, reserved).put(state::format_key, state::encode_format()) == 0);
    REQUIRE(state::Rows(txn, reserved).put(state::applied_key, state::encode(state::AppliedRow{})) == 0);
    REQUIRE(mdb_txn_commit(txn) == 0);
    const auto file = options.files->open(options.directory / "data.mdb", flotilla::files::FileSystem::Mode::read);
    const state::Checkpoint checkpoint{Index{}, Term{}, false, state::read_meta_page(*file.value()).value()};
    REQUIRE(state::write_checkpoint(options.directory, checkpoint, false));
  };
}

/// Opens the store again, which checks every page, row and checksum.
inline void check_sound(Rig& rig) {
  REQUIRE(rig.store().disk().checkpoint());
  rig.reopen();
  CHECK_FALSE(rig.store().disk().damage());
}

}  // namespace state_test
