// Members read ahead differently, so a command's reads must count exactly as it has seen them.
#include <doctest/doctest.h>

#include <functional>
#include <string>

#include "state/support.hpp"

using namespace state_test;

namespace read_budget_test {

using flotilla::ReadBudget;
using Reads = std::function<void(WriteTxn&)>;

constexpr std::uint64_t search = ReadBudget::rows_per_search;
constexpr std::uint64_t pair_bytes = 4 + 10;

/// Runs the reads on a table with the keys 1000 to 1099.
Result<Bytes> run_with(const ReadBudget& budget, const Reads& reads, std::uint8_t rules_version = 1) {
  Commands commands;
  commands.add("fill", [](WriteTxn& txn, const Args&) {
    for (int key = 1000; key < 1100; ++key) txn.table("t").put(std::to_string(key), "0123456789");
    return Bytes();
  });
  commands.add("read", [reads](WriteTxn& txn, const Args&) {
    txn.table("marks").put("begun", "");
    reads(txn);
    return Bytes();
  });
  Rig rig(commands.read_budget("read", budget));
  REQUIRE(rig.command("fill", {}));
  Entry entry = command_entry(rig.next_index(), "read", {});
  entry.rules_version = rules_version;
  auto result = rig.apply({entry}).value().at(0).result;
  CHECK(rig.read().table("marks").contains("begun") == result.has_value());
  return result;
}

void check_cost(std::uint64_t rows, std::uint64_t bytes, const Reads& reads) {
  CHECK(run_with({rows, bytes}, reads));
  for (const ReadBudget& less : {ReadBudget{rows - 1, bytes}, ReadBudget{rows, bytes - 1}}) {
    const auto refused = run_with(less, reads);
    REQUIRE_FALSE(refused);
    CHECK(refused.error() == Errc::command_failed);
    CHECK(
        refused.error().message().contains("the command read had no effect, because it has read more than its budget"));
  }
}

TEST_CASE("a loop counts the rows that it has reached, however far its range has read ahead") {
  for (const std::uint64_t count : {1U, 5U, 6U, 23U, 100U}) {
    for (const bool writes : {false, true}) {
      CAPTURE(count);
      check_cost(search + count - 1, count * pair_bytes, [&](WriteTxn& txn) {
        std::uint64_t seen = 0;
        for (const auto& [key, value] : txn.table("t").all()) {
          if (++seen == count) break;
          if (writes && seen % 9 == 0) txn.table("marks").put(key, value);
        }
      });
    }
  }
}

TEST_CASE("the row after a range does not count") {
  for (const std::uint64_t count : {2U, 40U}) {
    check_cost(search + count - 1, count * pair_bytes, [&](WriteTxn& txn) {
      for ([[maybe_unused]] const auto& pair : txn.table("t").range("1000", std::to_string(1000 + count))) continue;
    });
  }
}

TEST_CASE("searches and the steps of a cursor count") {
  check_cost(5 * search + 1, 3 * pair_bytes, [](WriteTxn& txn) {
    const auto table = txn.table("t");
    CHECK(table.get("1001"));
    CHECK_FALSE(table.get("none"));
    auto cursor = table.cursor();
    cursor.last();
    cursor.previous();
    static_cast<void>(table.contains("1001"));
    static_cast<void>(table.size());
  });
}

TEST_CASE("an endless walk fails, also if the command catches the exception") {
  const auto walk = [](WriteTxn& txn) {
    try {
      while (txn.table("t").contains("1000")) continue;
    } catch (const std::exception&) {
      txn.table("marks").put("caught", "");
    }
  };
  CHECK(run_with({.rows = 1000}, walk).error().message().contains("budget of 1000 rows"));
}

TEST_CASE("an entry of an earlier release has no budget") {
  CHECK(run_with(
      {.rows = 1}, [](WriteTxn& txn) { CHECK(txn.table("t").get("1000")); }, 0));
}

TEST_CASE("a budget needs its command") {
  CHECK(Commands().read_budget("misspelled", {}).check().error().message().contains("'misspelled'"));
}

}  // namespace read_budget_test
