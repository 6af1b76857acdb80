// What is used after its command or read transaction has ended throws, or fails the command that runs.
#include <doctest/doctest.h>

#include <functional>
#include <optional>
#include <stdexcept>
#include <thread>

#include "state/support.hpp"

using namespace state_test;

TEST_SUITE_BEGIN("state.ended");

TEST_CASE("a table that a command kept cannot be used later, and a later command that tries it fails") {
  Rig rig;
  REQUIRE(rig.command("put", {"t", "k", "v"}));
  struct Kept {
    WriteTxn* txn;
    flotilla::WriteTable table;
    flotilla::Range walk;
  };
  std::optional<Kept> kept;
  const auto keep = [&](WriteTxn& txn) -> Result<Bytes> {
    auto table = txn.table("t");
    kept.emplace(Kept{&txn, table, table.all()});
    return Bytes();
  };
  const auto refuses_writes = [&] {
    CHECK_THROWS_AS(kept->table.put("k", "w"), std::logic_error);
    CHECK_THROWS_AS(static_cast<void>(kept->table.insert("l", "w")), std::logic_error);
    CHECK_THROWS_AS(kept->table.remove("k"), std::logic_error);
    CHECK_THROWS_AS(kept->table.remove("k", "v"), std::logic_error);
    CHECK_THROWS_AS(kept->table.clear(), std::logic_error);
  };
  const auto refuses_reads = [&] {
    CHECK_THROWS_AS(static_cast<void>(kept->table.get("k")), std::logic_error);
    CHECK_THROWS_AS(static_cast<void>(kept->table.contains("k")), std::logic_error);
    CHECK_THROWS_AS(static_cast<void>(kept->table.exists()), std::logic_error);
    CHECK_THROWS_AS(static_cast<void>(kept->table.size()), std::logic_error);
    CHECK_THROWS_AS(static_cast<void>(kept->table.all()), std::logic_error);
    CHECK_THROWS_AS(static_cast<void>(kept->walk.begin()), std::logic_error);
  };
  const auto refuses_transaction = [&] {
    CHECK_THROWS_AS(static_cast<void>(kept->txn->table("t")), std::logic_error);
    CHECK_THROWS_AS(static_cast<void>(kept->txn->duplicates_table("d")), std::logic_error);
    CHECK_THROWS_AS(static_cast<void>(kept->txn->time()), std::logic_error);
    CHECK_THROWS_AS(static_cast<void>(kept->txn->random()), std::logic_error);
    CHECK_THROWS_AS(static_cast<void>(kept->txn->index()), std::logic_error);
  };
  REQUIRE(rig.run(keep));
  refuses_writes();
  refuses_reads();
  refuses_transaction();

  // A later command fails even if it ignores the error, and even if it runs in the same LMDB transaction.
  const std::function<void()> misuses[] = {
      [&] { CHECK_THROWS(kept->table.put("k", "w")); },
      [&] { CHECK_THROWS(static_cast<void>(kept->table.get("k"))); },
      [&] { CHECK_THROWS(static_cast<void>(kept->walk.begin())); },
  };
  for (const auto& misuse : misuses) {
    int run = 0;
    rig.set_body([&](WriteTxn& txn) -> Result<Bytes> {
      if (run++ % 2 == 0) return keep(txn);
      CHECK(txn.table("t").put("k", "w"));
      misuse();
      return Bytes();
    });
    const std::uint64_t next = rig.next_index();
    const auto outcomes = rig.apply({command_entry(next, "body", {}), command_entry(next + 1, "body", {})}).value();
    CHECK(outcomes[0].result);
    CHECK(outcomes[1].result.error() == Errc::command_failed);
    CHECK(outcomes[1].result.error().message().find("after its") != std::string::npos);
  }
  CHECK(rig.table("t")->get("k") == "v");

  // Another thread cannot use them, even while the command runs.
  REQUIRE(rig.run([&](WriteTxn& txn) {
    auto result = keep(txn);
    std::thread([&] {
      refuses_writes();
      refuses_transaction();
      CHECK_THROWS_AS(static_cast<void>(kept->table.get("k")), std::logic_error);
    }).join();
    return result;
  }));
  CHECK(rig.table("t")->get("k") == "v");
}

TEST_CASE("a cursor cannot be used after its command or read transaction has ended") {
  Rig rig;
  REQUIRE(rig.command("put", {"t", "k", "v"}));
  std::optional<flotilla::Cursor> kept;
  REQUIRE(rig.run([&](WriteTxn& txn) -> Result<Bytes> {
    kept.emplace(txn.table("t").cursor());
    CHECK(kept->first());
    return Bytes();
  }));
  CHECK_FALSE(kept->valid());
  CHECK_THROWS_AS(kept->first(), std::logic_error);
  CHECK_THROWS_AS(kept->next(), std::logic_error);
  CHECK_THROWS_AS(static_cast<void>(kept->key()), std::logic_error);
  kept.reset();
  // The next command of the same batch cannot use it either, although it runs in the same LMDB transaction.
  rig.set_body([&](WriteTxn& txn) -> Result<Bytes> {
    if (!kept) {
      kept.emplace(txn.table("t").cursor());
      return kept->first() ? "first" : "none";
    }
    return kept->valid() || kept->first() ? "alive" : "ended";
  });
  const auto outcomes = rig.apply({command_entry(3, "body", {}), command_entry(4, "body", {})}).value();
  CHECK(outcomes[0].result.value() == "first");
  CHECK(outcomes[1].result.error() == Errc::command_failed);
  kept.reset();
  std::optional<ReadTxn> txn(rig.read());
  kept.emplace(txn->table("t").cursor());
  CHECK(kept->first());
  txn.reset();
  CHECK_FALSE(kept->valid());
  CHECK_THROWS_AS(kept->seek("a"), std::logic_error);
}

TEST_CASE("a table cannot be used after its read transaction has ended or was replaced") {
  Rig rig;
  REQUIRE(rig.command("put", {"t", "k", "v"}));
  std::optional<ReadTxn> txn(rig.read());
  const Table table = txn->table("t");
  const Table missing = txn->table("missing");
  auto walk = table.all();
  const auto refuses_reads = [&] {
    for (const Table& ended : {table, missing}) {
      CHECK_THROWS_AS(static_cast<void>(ended.get("k")), std::logic_error);
      CHECK_THROWS_AS(static_cast<void>(ended.contains("k")), std::logic_error);
      CHECK_THROWS_AS(static_cast<void>(ended.contains("k", "v")), std::logic_error);
      CHECK_THROWS_AS(static_cast<void>(ended.exists()), std::logic_error);
      CHECK_THROWS_AS(static_cast<void>(ended.size()), std::logic_error);
      CHECK_THROWS_AS(static_cast<void>(ended.all()), std::logic_error);
      CHECK_THROWS_AS(static_cast<void>(ended.cursor()), std::logic_error);
    }
    CHECK_THROWS_AS(static_cast<void>(walk.begin()), std::logic_error);
  };
  ReadTxn moved = std::move(*txn);
  CHECK(table.get("k") == "v");  // the transaction goes on in another object
  moved = rig.read();
  refuses_reads();
  // Many other transactions use the same memory.
  std::vector<ReadTxn> many;
  for (int i = 0; i < 50; ++i) many.push_back(rig.read());
  refuses_reads();
  many.clear();
  refuses_reads();
  const Table newest = moved.table("t");
  CHECK(newest.get("k") == "v");
  { const ReadTxn ended = std::move(moved); }
  rig.close();  // frees what belongs to the database
  refuses_reads();
  CHECK_THROWS_AS(static_cast<void>(newest.get("k")), std::logic_error);
}

TEST_CASE("a read transaction or a cursor that was moved from throws") {
  Rig rig;
  REQUIRE(rig.command("put", {"t", "k", "v"}));
  ReadTxn txn = rig.read();
  const ReadTxn other = std::move(txn);
  CHECK_THROWS_AS(static_cast<void>(txn.table("t")), std::logic_error);
  CHECK_THROWS_AS(static_cast<void>(txn.tables()), std::logic_error);
  CHECK_THROWS_AS(static_cast<void>(txn.index()), std::logic_error);
  CHECK_THROWS_AS(static_cast<void>(txn.error()), std::logic_error);
  auto cursor = other.table("t").cursor();
  REQUIRE(cursor.first());
  const auto moved = std::move(cursor);
  CHECK(moved.value() == "v");
  CHECK_FALSE(cursor.valid());
  CHECK_THROWS_AS(cursor.first(), std::logic_error);
  CHECK_THROWS_AS(cursor.next(), std::logic_error);
  CHECK_THROWS_AS(static_cast<void>(cursor.key()), std::logic_error);
}

TEST_SUITE_END();
