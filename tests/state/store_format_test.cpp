// The rows that a store keeps for itself, as src/state/FORMAT.md describes them, and databases of other formats.
#include <doctest/doctest.h>

#include "base/codec.hpp"
#include "base/crc32c.hpp"
#include "state/store.hpp"
#include "state/support.hpp"

using namespace state_test;

TEST_SUITE_BEGIN("state.store");

TEST_CASE("the reserved table has the documented rows") {
  Rig rig;
  flotilla::raft::Configuration configuration;
  configuration.members = {{NodeId{1}, "a:1", true}};
  REQUIRE(rig.apply({entry_of(EntryType::configuration, 1, flotilla::raft::encode(configuration)),
                     session_entry(2, 0x0102, 3, 0x0405), command_entry(3, "put", {"t", "k", "v"}, {0x0405, 1}),
                     command_entry(4, "add", {"d", "k", "v"}, {0x0405, 2}, 2),
                     command_entry(5, "refuse", {}, {0x0405, 3}, 2),
                     command_entry(6, "write_and_throw", {"t", "k", "w"}, {0x0405, 4}, 2),
                     command_entry(7, "put", {"t", "k", "v"}, {}, 0, {"r1", 1000})}));
  rig.close();
  std::map<std::string, std::string> rows;
  const auto all = dump(rig.options().directory);
  for (const auto& [key, value] : all.at("__flotilla")) {
    const std::string bare = value.substr(0, value.size() - 4);
    CHECK(flotilla::get_fixed<std::uint32_t>(value.data() + bare.size()) == flotilla::crc32c(key + bare));
    rows[to_hex(key)] = to_hex(bare);
  }
  const auto key = [](std::string_view text, std::string_view id = {}) {
    return to_hex(std::string(text)) + std::string(id);
  };
  CHECK(rows.at(key("format")) == "09000000");
  CHECK(rows.at(key("applied")) ==
        "0700000000000000"
        "0100000000000000"
        "47420f0000000000"
        "0100000000000000"
        "3c2ad6f38eecc837");
  CHECK(rows.at(key("configuration")) == to_hex(flotilla::raft::encode(configuration)));
  CHECK(rows.at(key("table/t")) == "002b713111f6a859e0");
  CHECK(rows.at(key("table/d")) == "012b713111f6a859e0");
  CHECK(rows.at(key("node/", "0000000000000102")) ==
        "0300000000000000"
        "0504000000000000"
        "00000000");
  CHECK(rows.at(key("session/", "0000000000000405")) ==
        "0201000000000000"
        "0300000000000000"
        "0200000000000000"
        "03000000"
        "0200000000000000"
        "0000"
        "00000000"
        "0300000000000000"
        "2d00"
        "16000000" +
            to_hex("refused before writing") +
            "0400000000000000"
            "0b00"
            "00000000");
  CHECK(rows.at(key("named/", "00000000000f462f" + to_hex("r1"))) ==
        "2f460f0000000000"
        "0700000000000000"
        "b5971f6388dac05c"
        "0000"
        "0100000076");
  CHECK(rows.at(key("request index")).substr(16) == "0e800000000000000000000000");
  CHECK(rows.at(key("named log/", std::string(32, '0'))).substr(8) == "2f460f0000000000");
  CHECK(rows.size() == 10);
  CHECK(to_hex(all.at("t").at(0).second) == to_hex("v") + "108a378f");
  CHECK(all.at("d") == decltype(all)::mapped_type{{"k", "v"}});
  CHECK(all.at("__mirror:d") == all.at("d"));
  CHECK(all.size() == 4);
}

TEST_CASE("a database with another format, or made by another program, is refused") {
  const auto change = [](const std::filesystem::path& directory, const char* table, std::string key,
                         std::string value) {
    MDB_env* env = nullptr;
    MDB_txn* txn = nullptr;
    MDB_dbi dbi = 0;
    REQUIRE(mdb_env_create(&env) == 0);
    REQUIRE(mdb_env_set_maxdbs(env, 10) == 0);
    REQUIRE(mdb_env_open(env, directory.c_str(), MDB_NOSYNC, 0600) == 0);
    REQUIRE(mdb_txn_begin(env, nullptr, 0, &txn) == 0);
    REQUIRE(mdb_dbi_open(txn, table, MDB_CREATE, &dbi) == 0);
    MDB_val key_val{key.size(), key.data()};
    MDB_val value_val{value.size(), value.data()};
    REQUIRE(mdb_put(txn, dbi, &key_val, &value_val, 0) == 0);
    REQUIRE(mdb_txn_commit(txn) == 0);
    mdb_env_close(env);
  };
  const auto refused = [&](const char* table, const std::string& key, const std::string& value) {
    Rig rig;
    REQUIRE(rig.command("put", {"t", "k", "v"}));
    rig.close();
    std::string row = value;
    flotilla::Encoder(row).u32(flotilla::crc32c(key + value));
    change(rig.options().directory, table, key, row);
    accept_changes(rig.options().directory);
    auto opened = Store::open(rig.options(), test_commands());
    REQUIRE_FALSE(opened);
    return opened.error();
  };
  CHECK(refused("__flotilla", "format", std::string("\12\0\0\0", 4)) == Errc::version_unsupported);
  CHECK(refused("__flotilla", "applied", "short") == Errc::damaged);
  CHECK(refused("__flotilla", "configuration", "short") == Errc::damaged);
  CHECK(refused("__flotilla", "session/12345678", "short") == Errc::damaged);
  CHECK(refused("__flotilla", "node/12345678", "short") == Errc::damaged);
  CHECK(refused("__flotilla", "named/12345678order 1", "short") == Errc::damaged);
  CHECK(refused("__mirror:t", "k", "v") == Errc::damaged);
  CHECK(refused("__flotilla", "table/t", "\x05") == Errc::damaged);
  CHECK(refused("__flotilla", "table/t", "\x01") == Errc::damaged);
  CHECK(refused("__flotilla", "table/gone", std::string(1, '\0')) == Errc::damaged);
  CHECK(refused("stranger", "k", "v") == Errc::damaged);
  TempDir dir;
  std::filesystem::create_directories(dir.path() / "state");
  change(dir.path() / "state", "other", "k", "v");
  CHECK(Store::open(options_in(dir.path() / "state"), test_commands()).error() == Errc::damaged);
}

TEST_SUITE_END();
