// Failures of LMDB that need a certain list of free pages, or very many changed pages.
#include "engine/lmdb/writes.hpp"

#include <fmt/format.h>

#include "engine/lmdb/probe.hpp"
#include "engine/pairs/direct_txn.hpp"
#include "state/page_sizes.hpp"

using namespace state_test;

namespace {

namespace lmdb = flotilla::state::lmdb;
using flotilla::state::commit_writes;
using flotilla::state::TableWriter;

MDB_dbi make_table(const lmdb::Txn& txn, const char* name, unsigned flags) {
  MDB_dbi dbi = 0;
  REQUIRE(mdb_dbi_open(txn.get(), name, MDB_CREATE | flags, &dbi) == 0);
  return dbi;
}

}  // namespace

TEST_SUITE_BEGIN("state.writes");

TEST_CASE("a commit that LMDB refuses for its list of free pages succeeds at the next attempt") {
  constexpr std::size_t page_bytes = 16384;
  const TempDir dir;
  const auto env = new_environment(dir.path(), page_bytes);
  MDB_dbi table = 0;
  // Returns how often the commit was refused.
  const auto change = [&](const std::function<int(const TableWriter&)>& write) {
    for (unsigned refusals = 0;; ++refusals) {
      REQUIRE(refusals < 2);
      auto txn = lmdb::Txn::begin_write(env.get()).value();
      table = make_table(txn, flotilla::state::reserved_table, 0);
      REQUIRE(write(TableWriter(txn.get(), table, TableKind::plain)) == 0);
      if (commit_writes(txn, table, refusals).value()) return refusals;
    }
  };
  const auto pages = [](std::size_t count) { return std::string(count * page_bytes - 16, 'x'); };
  // Each commit leaves a record of the pages that it has freed, and a reader keeps them from being used.
  change([&](const TableWriter& writer) {
    int code = writer.put("first", pages(1100));
    for (int number = 0; number < 16; ++number) code |= writer.put(std::to_string(number), pages(114));
    return code;
  });
  {
    const auto reader = lmdb::Txn::begin_read(env.get()).value();
    change([](const TableWriter& writer) { return writer.remove("first"); });
    for (int number = 0; number < 16; ++number) {
      change([&](const TableWriter& writer) { return writer.remove(std::to_string(number)); });
    }
    for (int number = 0; number < 17; ++number) change([](const TableWriter& writer) { return writer.put("k", "v"); });
  }
  // The first record was in a page of its own. What is left of it is too small for that, and too large for the list's page.
  const unsigned refusals = change([&](const TableWriter& writer) { return writer.put("new", pages(977)); });
  int patch = 0;
  mdb_version(nullptr, nullptr, &patch);
  CHECK(refusals == (patch < 30 ? 1 : 0));  // later versions split such a page by size
  const auto txn = lmdb::Txn::begin_read(env.get()).value();
  MDB_stat stat{};
  REQUIRE(mdb_stat(txn.get(), table, &stat) == 0);
  CHECK(stat.ms_entries == 2);
}

TEST_CASE("one transaction can change more pages of a key's values than LMDB keeps in memory") {
  const TempDir dir;
  const auto env = new_environment(dir.path(), 512);  // small pages reach that limit with little data
  auto txn = lmdb::Txn::begin_write(env.get()).value();
  const MDB_dbi reserved = make_table(txn, flotilla::state::reserved_table, 0);
  const MDB_dbi table = make_table(txn, "t", MDB_DUPSORT);
  flotilla::state::ChangedPages pages;
  const TableWriter writer(txn.get(), table, TableKind::sorted_duplicates, nullptr, &pages);
  constexpr std::uint64_t count = 70'000;
  int code = 0;
  for (std::uint64_t done = 0; done < count && code == 0; ++done)
    code = writer.put("key", fmt::format("{:0200}", done));
  REQUIRE(code == 0);
  MDB_stat stat{};
  REQUIRE(mdb_stat(txn.get(), table, &stat) == 0);
  CHECK(stat.ms_entries == count);
  CHECK(commit_writes(txn, reserved, 0).value());
}

TEST_CASE("one transaction can empty more pages than LMDB keeps in memory") {
  const TempDir dir;
  const auto env = new_environment(dir.path(), 512);
  auto first = lmdb::Txn::begin_write(env.get()).value();
  const MDB_dbi reserved = make_table(first, flotilla::state::reserved_table, 0);
  const MDB_dbi table = make_table(first, "t", 0);
  REQUIRE(first.commit() == 0);
  flotilla::state::DirectTxn txn(env.get(), reserved);
  const auto write = [&](bool removes, int number) {
    const std::string key = fmt::format("{:06}", number);
    const std::string value(220, 'v');
    return txn.write(table, TableKind::plain, flotilla::state::PairWrite::of(TableKind::plain, removes, {key, value}),
                     nullptr);
  };
  SUBCASE("without free pages") {}
  SUBCASE("with free pages") {
    for (int commits = 0; commits < 4; ++commits) {
      REQUIRE(txn.restart() == 0);
      REQUIRE(write(false, 0) == 0);
      REQUIRE(txn.try_commit(0) == 0);
    }
  }
  constexpr int count = 140'000;  // each gets a page
  int code = txn.restart();
  for (int number = 0; number < count && code == 0; ++number) code = write(false, number);
  for (int number = count - 1; number > 0 && code == 0; --number) code = write(true, number);
  REQUIRE(code == 0);
  REQUIRE(txn.try_commit(0) == 0);
  CHECK(lmdb::used_bytes(env.get()) / 512 < count + count / 10);  // hardly any scratch page has extended the file
  REQUIRE(txn.restart() == 0);
  std::uint64_t pairs = 0;
  REQUIRE(txn.count(table, pairs) == 0);
  CHECK(pairs == 1);
  REQUIRE(txn.count(lmdb::main_table, pairs) == 0);
  CHECK(pairs == 2);
}

TEST_CASE("this LMDB passes the probe for untested versions") {
  const auto probed = flotilla::state::probe_lmdb();
  CHECK((probed ? "" : probed.error().message()) == "");
}

TEST_SUITE_END();
