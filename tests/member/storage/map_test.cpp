// Databases that have reached Options::map_size.
#include <algorithm>
#include <atomic>

#include <doctest/doctest.h>

#include "flotilla/replay.hpp"
#include "state/store.hpp"
#include "support/db_fixture.hpp"

using namespace flotilla;
using namespace flotilla::test;

namespace {

using namespace std::chrono_literals;

/// The results of many concurrent puts: the keys that were stored, and the number of refused calls.
struct Filled {
  std::vector<std::string> keys;
  std::size_t refused = 0;
};

Filled fill(DB& db, std::string_view prefix, std::size_t count, std::size_t value_bytes) {
  const std::string value(value_bytes, 'v');
  std::vector<std::pair<std::string, std::future<Result<Bytes>>>> puts;
  for (std::size_t i = 0; i < count; ++i) {
    std::string key = std::string(prefix) + std::to_string(i);
    auto done = db.command("put", {key, value}, CallOptions{.timeout = 10min});
    puts.emplace_back(std::move(key), std::move(done));
  }
  Filled filled;
  for (auto& [key, put] : puts) {
    const auto done = put.get();
    if (done) {
      filled.keys.push_back(key);
    } else {
      INFO(done.error().message());
      CHECK(done.error() == Errc::map_full);
      ++filled.refused;
    }
  }
  return filled;
}

void check_holds(DB& db, const std::vector<std::string>& keys) {
  const ReadTxn txn = db.read().value();
  CHECK(txn.table("t").size() == keys.size());
  CHECK(std::all_of(keys.begin(), keys.end(), [&](const auto& key) { return txn.table("t").contains(key); }));
}

/// Removes half of the keys, and waits until a value of this size is accepted again. A member measures its free space
/// five times a second, so it may refuse such a value for a moment after the removal.
void make_room(DB& db, std::vector<std::string>& keys, std::size_t value_bytes) {
  const std::size_t kept = keys.size() / 2;
  for (std::size_t i = kept; i < keys.size(); ++i) {
    const auto removed = db.command("remove", {keys[i]}).get();
    if (!removed) FAIL(removed.error().message());
  }
  keys.resize(kept);
  const std::string value(value_bytes, 'v');
  eventually([&] { return db.command("put", {keys.front(), value}).get().has_value(); });
}

}  // namespace

TEST_SUITE_BEGIN("member.map");

TEST_CASE("a full map refuses all commands except removals, until there is free space or a larger map") {
  for (const std::size_t map_size : {1u << 20, 8u << 20}) {
    CAPTURE(map_size);
    const TempDir dir;
    Options options = test_options(dir / "data");
    options.map_size = map_size;
    std::optional<DB> db = DB::open(options, test_commands()).value();
    const std::size_t value_bytes = map_size / 250;
    std::vector<std::string> keys;
    for (int round = 0; round < 3; ++round) {
      CAPTURE(round);
      Filled filled = fill(*db, std::to_string(round) + "-", 600, value_bytes);
      CHECK(filled.refused > 0);
      CHECK_FALSE(filled.keys.empty());
      keys.insert(keys.end(), filled.keys.begin(), filled.keys.end());
      CHECK(keys.size() > 100);
      check_holds(*db, keys);
      CHECK_FALSE(db->status().fault);
      if (round == 0) {  // down to the last bytes
        filled = fill(*db, "small-", 3000, 100);
        CHECK(filled.refused > 0);
        keys.insert(keys.end(), filled.keys.begin(), filled.keys.end());
        eventually([&] { return db->status().refusing && *db->status().refusing == Errc::map_full; });
      }
      make_room(*db, keys, value_bytes);
    }
    const Filled last = fill(*db, "last-", 600, value_bytes);
    keys.insert(keys.end(), last.keys.begin(), last.keys.end());
    db.reset();
    db = DB::open(options, test_commands()).value();
    check_holds(*db, keys);
    CHECK(fill(*db, "more-", 10, value_bytes).refused == 10);
    db.reset();
    options.map_size *= 4;
    db = DB::open(options, test_commands()).value();
    CHECK(fill(*db, "more-", 10, value_bytes).refused == 0);
  }
}

TEST_CASE("members whose maps are full keep running and hold the same data") {
  Cluster cluster(3, [](Options& options) { options.map_size = 1u << 20; });
  std::vector<std::string> keys;
  for (int round = 0; round < 3; ++round) {
    CAPTURE(round);
    DB& through = cluster[static_cast<std::size_t>(round)];
    Filled filled = fill(through, std::to_string(round) + "-", 600, 4000);
    CHECK(filled.refused > 0);
    keys.insert(keys.end(), filled.keys.begin(), filled.keys.end());
    CHECK(keys.size() > 50);
    make_room(through, keys, 4000);
  }
  const Index last = cluster[0].barrier().get().value();
  for (std::size_t i = 0; i < cluster.size(); ++i) {
    CAPTURE(i);
    eventually([&] { return cluster[i].status().applied_index >= last; });
    CHECK_FALSE(cluster[i].status().fault);
    check_holds(cluster[i], keys);
  }
}

TEST_CASE("a follower whose map is full waits and reports it, and catches up when its map is enlarged") {
  constexpr std::size_t small = 1u << 20;
  std::size_t opened = 0;
  Cluster cluster(3, [&](Options& options) { options.map_size = opened++ == 2 ? small : 512u << 20; });
  // It must win no election, so that it is a follower when its map fills.
  eventually([&] { return cluster[2].barrier().get(); });
  cluster.stop(2);
  cluster.options(2).election_timeout = 10min;
  cluster.start(2);
  std::vector<std::string> keys;
  while (keys.size() * 1'000'000 < small + state::map_reserve(small)) {
    const std::string prefix = std::to_string(keys.size()) + "-";
    const Filled filled = fill(cluster[0], prefix, 10, 1'000'000);
    REQUIRE(filled.refused == 0);
    keys.insert(keys.end(), filled.keys.begin(), filled.keys.end());
  }
  eventually([&] { return cluster[2].status().refusing && *cluster[2].status().refusing == Errc::map_full; });
  const auto known_to_leader = [&, full = cluster.id(2)] {
    for (const MemberProgress& member : cluster[cluster.leader()].status().progress) {
      if (member.id == full) return member.short_of;
    }
    return std::optional<Errc>();
  };
  eventually([&] { return known_to_leader() == Errc::map_full; });
  CHECK_FALSE(cluster[2].status().fault);
  CHECK(get(cluster[2], keys.front()).size() == 1'000'000);
  REQUIRE(cluster[0].command("put", {"after", "1"}).get());
  keys.emplace_back("after");
  cluster.stop(2);
  cluster.options(2).map_size = 512u << 20;
  cluster.options(2).election_timeout = cluster.options(0).election_timeout;
  cluster.start(2);
  eventually([&] { return get(cluster[2], "after") == "1" && !known_to_leader(); });
  check_holds(cluster[2], keys);
}

TEST_CASE("a command gets the pages that the one before it has freed") {
  const TempDir dir;
  Options options = test_options(dir / "data");
  options.map_size = 48u << 20;
  options.command_timeout = 60s;
  Commands commands;
  // With its reserve, the map has room for two copies of these values, but not for three.
  commands.add_removing("rewrite", [](WriteTxn& txn, const Args& args) -> Result<Bytes> {
    const std::string value(16'000, args[0].at(0));
    for (int key = 0; key < 2'500; ++key) txn.table("t").put(std::to_string(key), value);
    return Bytes();
  });
  DB db = DB::open(options, commands).value();
  // A replay runs two of these in one transaction, so only the fifth needs pages that an earlier one has freed.
  for (const std::string_view letter : {"a", "b", "c", "d", "e"}) {
    const auto done = db.command("rewrite", {letter}).get();
    if (!done) FAIL(done.error().message());
  }
  // A start runs the entries of the log in the same way as a replay.
  REQUIRE(db.close());
  ReplayOptions again{.member_dir = options.data_dir, .new_dir = dir / "again", .map_size = options.map_size};
  std::filesystem::remove(options.data_dir / "state");
  const auto replayed = replay(again, commands);
  if (!replayed) FAIL(replayed.error().message());
}

TEST_CASE("a caller whose command has waited for space is not refused the next one, even if the loop is behind") {
  const TempDir dir;
  Options options = test_options(dir / "data");
  options.map_size = 48u << 20;
  options.command_timeout = 60s;
  std::atomic<bool> has_fitted = false, loop_is_held = false, may_finish = false, loop_may_go_on = false;
  Commands commands;
  commands.add_removing("nothing", [](WriteTxn&, const Args&) -> Result<Bytes> { return Bytes(); });
  commands.add_removing("rewrite", [&](WriteTxn& txn, const Args& args) -> Result<Bytes> {
    const std::string value(16'000, args[0].at(0));
    for (int key = 0; key < 2'500; ++key) {
      if (!txn.table("t").put(std::to_string(key), value)) return Bytes();
    }
    has_fitted = args[0] == "c";
    if (has_fitted) may_finish.wait(false);
    return Bytes();
  });
  DB db = DB::open(options, commands).value();
  REQUIRE(db.command("rewrite", {"a"}).get());
  std::optional<ReadTxn> reader = db.read().value();  // keeps the first copy, so the third does not fit
  REQUIRE(db.command("rewrite", {"b"}).get());
  auto waiting = db.command("rewrite", {"c"});
  eventually([&] { return db.status().unwritten == Unwritten::database; });
  reader.reset();
  eventually([&] { return has_fitted.load(); });
  // The loop completes a refused call, so this holds it up. The barrier then queues its next turn.
  db.command("nothing", {}, [&](Result<Bytes> refused) {
    loop_is_held = !refused;
    loop_may_go_on.wait(false);
  });
  eventually([&] { return loop_is_held.load(); });
  auto barrier = db.barrier();
  may_finish = true;
  may_finish.notify_all();
  CHECK(waiting.get());
  auto next = db.command("nothing", {});
  loop_may_go_on = true;
  loop_may_go_on.notify_all();
  const auto done = next.get();
  if (!done) FAIL(done.error().message());
}

TEST_CASE("large values fit into a database whose free pages are scattered") {
  const TempDir dir;
  Options options = test_options(dir / "data");
  options.map_size = 96u << 20;
  Commands commands = test_commands();
  commands.add("scatter", [](WriteTxn& txn, const Args&) -> Result<Bytes> {
    for (int key = 0; key < 23'000; ++key) txn.table("t").put(std::to_string(key), std::string(3500, 'v'));
    return Bytes();
  });
  commands.add_removing("thin", [](WriteTxn& txn, const Args&) -> Result<Bytes> {
    for (int key = 0; key < 23'000; ++key) {
      if (key % 16 != 0) txn.table("t").remove(std::to_string(key));
    }
    return Bytes();
  });
  DB db = DB::open(options, commands).value();
  REQUIRE(db.command("scatter", {}).get());
  REQUIRE(db.command("thin", {}).get());
  const std::string value(1u << 20, 'v');
  eventually([&] { return db.command("put", {"large", value}).get().has_value(); });  // once the room is measured
  const CallOptions before_idle_compaction{.timeout = 9s};
  for (int key = 0; key < 80; ++key) {
    const auto done = db.command("put", {std::to_string(key) + "-large", value}, before_idle_compaction).get();
    if (!done) FAIL(done.error().message());
  }
}

TEST_CASE("a member starts even if the commands in its log need more than the reserve of its map") {
  const TempDir dir;
  Options options = test_options(dir / "data");
  options.map_size = 1u << 20;
  Commands commands = test_commands();
  commands.add("swell", [](WriteTxn& txn, const Args&) -> Result<Bytes> {
    for (const std::string_view key : {"a", "b"}) txn.table("t").put(key, std::string(40u << 20, 'v'));
    return Bytes();
  });
  std::optional<DB> db = DB::open(options, commands).value();
  const auto waiting = db->command("swell", {});
  eventually([&] { return db->status().unwritten == Unwritten::database; });
  for (int start = 0; start < 2; ++start) {
    db.reset();
    db = DB::open(options, commands).value();
    check_holds(*db, {"a", "b"});
    CHECK(db->command("put", {"c", "v"}).get().error() == Errc::map_full);
  }
  for (const std::string_view key : {"a", "b"}) REQUIRE(db->command("remove", {key}).get());
  eventually([&] { return db->command("put", {"c", "v"}).get().has_value(); });
}

TEST_CASE("a member that has refused a snapshot as too large gets a smaller one after data was removed") {
  Cluster cluster(3, [](Options& options) {
    short_log(options);
    options.map_size = 512u << 20;
  });
  cluster.stop(2);
  cluster.options(2).map_size = 1u << 20;
  std::vector<std::string> keys = fill(cluster[0], "", 70, 1u << 20).keys;
  REQUIRE(keys.size() == 70);
  for (std::size_t i = 0; i < 2; ++i) {
    const Index last = cluster[i].barrier().get().value();
    eventually([&] { return cluster[i].command("put", {"k", "v"}).get() && cluster[i].status().first_index > last; });
  }
  cluster.start(2);
  eventually([&] {
    return std::ranges::any_of(cluster[cluster.leader()].status().progress, [](const MemberProgress& member) {
      return member.snapshot_failure.find("Options::map_size") != std::string::npos;
    });
  });
  for (const std::string& key : keys) REQUIRE(cluster[0].command("remove", {key}).get());
  eventually([&] { return get(cluster[2], "k") == "v"; });
}

TEST_SUITE_END();
