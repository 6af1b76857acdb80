// Damage must survive no write as sound data, and sorted duplicates must be checked although they have no room for a checksum.
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include "engine/lmdb/page.hpp"
#include "state/copies/content.hpp"
#include "state/support.hpp"
#include "state/txn/verification.hpp"
#include "support/change_bytes.hpp"

namespace state_test::checked_reads {

using flotilla::ReadError;
using Values = std::vector<std::string>;

/// Runs `test` with and without a write buffer.
void in_both_engines(const std::function<void(Rig&)>& test) {
  for (const std::size_t buffer_bytes : {0U, 1U << 20}) {
    CAPTURE(buffer_bytes);
    Rig rig(test_commands(), [&](StoreOptions& options) {
      options.buffer.bytes = buffer_bytes;
      options.verify_bytes_max = 0;
    });
    test(rig);
  }
}

void damage(Rig& rig, std::string_view from, std::string_view to) {
  REQUIRE(rig.store().disk().checkpoint());
  REQUIRE(flotilla::test::change_bytes(rig.data_file(), from, to) > 0);
}

/// Changes the bytes only where the table itself has them, and not in its mirror.
void damage_in_table(Rig& rig, std::string_view key, std::string_view value, char last_byte) {
  REQUIRE(rig.store().disk().checkpoint());
  const ReadTxn txn = rig.read();
  flotilla::Cursor cursor = txn.table("d").cursor();
  REQUIRE(cursor.find(key, value));
  const std::string_view map = rig.store().databases().get()->environment().map();
  std::fstream file(rig.data_file(), std::ios::in | std::ios::out | std::ios::binary);
  file.seekp(&cursor.value().back() - map.data()).put(last_byte);
}

Values values_of(Rig& rig, std::string_view key) {
  const ReadTxn txn = flotilla::detail::for_application(rig.store().read()).value();
  Values found;
  for (const auto [same, value] : txn.table("d").values(key)) found.emplace_back(value);
  return found;
}

bool is_sound(Rig& rig) {
  return flotilla::state::verify_tables(rig.read(), [] { return false; }).has_value();
}

TEST_SUITE_BEGIN("state.checked_reads");

TEST_CASE("duplicates of 511 bytes, and those that are prefixes of each other, keep their order and are checked") {
  in_both_engines([](Rig& rig) {
    const std::string key(511, 'k');
    Values values;
    for (const std::size_t size : {1U, 2U, 4U, 5U, 506U, 507U, 508U, 510U, 511U}) values.emplace_back(size, '\0');
    for (const std::size_t size : {1U, 5U, 507U, 511U}) values.emplace_back(size, '\xff');
    for (const std::string& value : values) REQUIRE(rig.command("add", {"d", key, value}));
    CHECK(values_of(rig, key) == values);
    rig.reopen();
    CHECK(values_of(rig, key) == values);
    REQUIRE(rig.run([&](WriteTxn& txn) {
      return Bytes(txn.duplicates_table("d").remove(key, values[5]) ? "" : "no");
    }) == "");
    values.erase(values.begin() + 5);
    CHECK(values_of(rig, key) == values);
    CHECK(is_sound(rig));
    damage_in_table(rig, key, values.back(), '\xfe');
    CHECK_THROWS_AS(values_of(rig, key), ReadError);
    CHECK(rig.store().disk().damage());
  });
}

TEST_CASE("a duplicate that has changed into its neighbor is not taken for that one") {
  in_both_engines([](Rig& rig) {
    for (const char* const value : {"4", "5"}) REQUIRE(rig.command("add", {"d", "k", value}));
    damage_in_table(rig, "k", "4", '5');
    const ReadTxn txn = flotilla::detail::for_application(rig.store().read()).value();
    CHECK_THROWS_AS(static_cast<void>(txn.table("d").get("k")), ReadError);
    const auto removed =
        rig.run([](WriteTxn& writing) { return Bytes(writing.duplicates_table("d").remove("k", "4") ? "1" : "0"); });
    CHECK(removed.error() == Errc::diverged);
  });
}

TEST_CASE("a salvage makes a table with duplicates and its mirror agree again") {
  Rig rig;
  for (const char* const value : {"4", "8"}) REQUIRE(rig.command("add", {"d", "k", value}));
  damage_in_table(rig, "k", "4", '5');
  rig.crash();
  rig.open();
  REQUIRE(rig.store().disk().damage());
  rig.crash();
  REQUIRE(Store::accept_damage(rig.options().directory, {"d"}, *rig.options().files));
  rig.open();
  CHECK_FALSE(rig.store().disk().damage());
  CHECK(values_of(rig, "k") == Values{"5", "8"});
}

TEST_CASE("undoing a command does not give a damaged value a new checksum") {
  in_both_engines([](Rig& rig) {
    REQUIRE(rig.command("put", {"t", "k", "balance 100"}));
    damage(rig, "balance 100", "balance 900");
    CHECK(rig.command("write_and_refuse", {"t", "k", "other"}).error() == Errc::not_found);
    const ReadTxn txn = rig.read();
    CHECK_FALSE(txn.table("t").get("k"));
    CHECK(txn.error());
  });
}

TEST_CASE("a write replaces a damaged value without reading it, but does not hide a damaged key") {
  in_both_engines([](Rig& rig) {
    REQUIRE(rig.command("put", {"t", "alice", "balance 100"}));
    damage(rig, "balance 100", "balance 900");
    REQUIRE(rig.command("put", {"t", "alice", "balance 200"}));
    CHECK(is_sound(rig));
    damage(rig, "alice", "alicd");
    REQUIRE(rig.command("put", {"t", "alicd", "balance 300"}));
    CHECK_FALSE(is_sound(rig));
  });
}

TEST_CASE("a command that catches the error of a damaged read still has no result") {
  in_both_engines([](Rig& rig) {
    REQUIRE(rig.command("put", {"t", "alice", "balance 100"}));
    damage(rig, "alice", "alicd");
    const std::uint64_t index = rig.next_index();
    const auto ran = rig.run([](WriteTxn& txn) {
      CHECK_THROWS_AS(txn.table("t").remove("alicd"), ReadError);
      return Bytes("done");
    });
    CHECK(ran.error() == Errc::diverged);
    CHECK(rig.next_index() == index);
    CHECK(rig.store().machine().votes().empty());
  });
}

TEST_CASE("a large value that an earlier read has verified is checked again") {
  in_both_engines([](Rig& rig) {
    REQUIRE(rig.command("put", {"t", "k", "balance 100" + std::string(100'000, '.')}));
    REQUIRE(rig.store().disk().checkpoint());
    const auto read = [](WriteTxn& txn) { return Bytes(txn.table("t").get("k").value_or("").substr(0, 11)); };
    CHECK(rig.run(read) == "balance 100");
    const ReadTxn txn = rig.read();
    CHECK(txn.table("t").get("k"));
    REQUIRE(flotilla::test::change_bytes(rig.data_file(), "balance 100", "balance 900") > 0);
    CHECK_FALSE(txn.table("t").get("k"));
    CHECK(rig.run(read).error() == Errc::diverged);
  });
}

TEST_CASE("a scan that damage leads to an intact pair of another place is refused") {
  in_both_engines([](Rig& rig) {
    for (const char* const key : {"a", "b", "c", "d", "e"}) REQUIRE(rig.command("put", {"t", key, "value"}));
    REQUIRE(rig.store().disk().checkpoint());
    const std::string_view map = rig.store().databases().get()->environment().map();
    const ReadTxn before = rig.read();
    const auto offset = before.table("t").get("a").value().data() - map.data();
    const auto positions =
        offset - offset % ::sysconf(_SC_PAGESIZE) + std::ptrdiff_t{flotilla::state::page_header_bytes};
    std::fstream file(rig.data_file(), std::ios::in | std::ios::out | std::ios::binary);
    file.seekp(positions + 2).write(map.data() + positions + 6, 2).flush();  // "d" takes the place of "b"
    for (const bool backward : {false, true}) {
      const auto in_range = [&](const flotilla::Table& table) {
        for (const auto [key, value] : backward ? table.all_backward() : table.all()) CHECK(value == "value");
      };
      const auto with_cursor = [&](const flotilla::Table& table) {
        flotilla::Cursor cursor = table.cursor();
        for (bool found = backward ? cursor.last() : cursor.first(); found;)
          found = backward ? cursor.previous() : cursor.next();
      };
      const auto read = [&](const auto& walk) {
        const ReadTxn txn = flotilla::detail::for_application(rig.store().read()).value();
        walk(txn.table("t"));
      };
      CHECK_THROWS_AS(read(in_range), ReadError);
      CHECK_THROWS_AS(read(with_cursor), ReadError);
    }
  });
}

TEST_CASE("a scan that ends before a damaged pair is not refused") {
  in_both_engines([](Rig& rig) {
    for (const char* const key : {"a", "b", "c", "d"})
      REQUIRE(rig.command("put", {"t", key, std::string("value ") + key}));
    damage(rig, "value d", "value e");
    const ReadTxn txn = flotilla::detail::for_application(rig.store().read()).value();
    std::string keys;
    for (const auto [key, value] : txn.table("t").range("a", "c")) keys += key;
    CHECK(keys == "ab");
    const auto scan = [&] {
      for (const auto [key, value] : txn.table("t").all()) keys += key;
    };
    CHECK_THROWS_AS(scan(), ReadError);
    CHECK(keys == "ababc");
  });
}

TEST_SUITE_END();

}  // namespace state_test::checked_reads
