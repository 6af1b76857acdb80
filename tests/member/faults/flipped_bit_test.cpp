// A bit of a value flips on the disk. The checksums keep it from being returned, and from spreading.
#include <fstream>

#include <doctest/doctest.h>

#include "flotilla/client.hpp"
#include "flotilla/standard.hpp"
#include "state/store.hpp"
#include "support/change_bytes.hpp"
#include "support/db_fixture.hpp"
#include "support/program.hpp"

using namespace flotilla;
using namespace flotilla::test;

namespace {

void put_balance(DB& db) {
  REQUIRE(db.command("put", {"alice", "balance 100"}).get());
}

void flip_balance(const std::filesystem::path& data_dir) {
  REQUIRE(change_bytes(data_dir / "state" / "data.mdb", "balance 100", "balance 900") > 0);
}

bool is_repaired(DB& db) {
  return db.status().snapshots_installed > 0 && !db.status().diverged && db.read();
}

bool has(const std::string& text, std::string_view part) {
  return text.find(part) != std::string::npos;
}

}  // namespace

TEST_SUITE_BEGIN("member.flipped_bit");

TEST_CASE("a value that has changed on the leader's disk does not spread by snapshot, and is repaired") {
  Cluster cluster(3, short_log);
  const std::size_t leader = cluster.leader();
  const std::size_t behind = cluster.follower();
  put_balance(cluster[leader]);
  const Index held = cluster[leader].status().last_index;
  cluster.stop(behind);
  eventually([&] {
    REQUIRE(cluster[leader].command("put", {"filler", std::string(20'000, 'f')}).get());
    return cluster[leader].status().first_index > held + 10;
  });
  REQUIRE(cluster[leader].checkpoint().get());
  flip_balance(cluster.options(leader).data_dir);
  cluster.start(behind);
  eventually([&] { return cluster[behind].status().snapshots_installed > 0; });
  CHECK(get(cluster[behind], "alice") == "balance 100");
  eventually([&] { return is_repaired(cluster[leader]); });
  CHECK(get(cluster[leader], "alice") == "balance 100");
}

TEST_CASE("a value that has changed on the disk does not get into a backup") {
  const TempDir directory;
  DB db = DB::open(test_options(directory / "data"), test_commands()).value();
  put_balance(db);
  flip_balance(directory / "data");
  const auto made = db.backup(directory / "backup", Consistency::local).get();
  REQUIRE_FALSE(made);
  CHECK(made.error() == Errc::damaged);
  CHECK(has(made.error().message(), "in table t"));
}

TEST_CASE("the damage that a backup finds counts even if a compaction has replaced the database meanwhile") {
  const TempDir directory;
  {
    DB db = DB::open(test_options(directory / "data"), test_commands()).value();
    put_balance(db);
  }
  const auto store = state::Store::open({.directory = directory / "data" / "state", .map_size = 64u << 20}, {}).value();
  REQUIRE(store->disk().compact_to(directory / "copy", 0));
  flip_balance(directory / "data");
  auto copy = store->open_compacted(directory / "copy").value();
  const auto change_over = [&] {
    if (copy) REQUIRE(store->adopt(*std::exchange(copy, nullptr), [] { return Result<void>(); }));
    return false;
  };
  CHECK_FALSE(store->disk().backup(directory / "backup", {}, 0, change_over));
  CHECK(store->disk().damage());
}

TEST_CASE("a compaction finds a value that has changed on the disk, and keeps the last sound checkpoint") {
  const TempDir directory;
  const Options options = test_options(directory / "data");
  {
    DB db = DB::open(options, test_commands()).value();
    REQUIRE(db.barrier().get());
    REQUIRE(db.checkpoint().get());
    put_balance(db);
    flip_balance(options.data_dir);
    const auto compacted = db.compact().get();
    REQUIRE_FALSE(compacted);
    CHECK(compacted.error() == Errc::damaged);
  }
  DB db = DB::open(options, test_commands()).value();
  CHECK(get(db, "alice") == "balance 100");
}

TEST_CASE("a comparison verifies the checksums of an only member") {
  Cluster cluster(1);
  put_balance(cluster[0]);
  const std::string compare = "compare --connect " + cluster.options(0).listen;
  eventually([&] { return cluster[0].status().members.at(0).address == cluster.options(0).listen; });
  CHECK(flotilla_program(compare).status == 0);
  flip_balance(cluster.options(0).data_dir);
  CHECK(has(flotilla_program(compare).output, "DAMAGED"));
  eventually([&] { return cluster[0].status().diverged.has_value(); });
  CHECK(cluster[0].command("put", {"bob", "1"}).get());
}

TEST_CASE("a sole voter does not start with a value that has changed on the disk, until a recovery accepts it") {
  const TempDir directory;
  Options options = test_options(directory / "data");
  options.listen = "127.0.0.1:0";
  options.bootstrap = true;
  {
    DB db = DB::open(options, test_commands()).value();
    put_balance(db);
  }
  flip_balance(options.data_dir);
  const auto refused = DB::open(options, test_commands());
  REQUIRE_FALSE(refused);
  CHECK(refused.error() == Errc::damaged);
  CHECK(has(refused.error().message(), "flotilla recover --salvage"));
  CHECK(has(flotilla_program("doctor " + options.data_dir.string()).output, "in table t"));

  const std::string recover = "recover --yes " + options.data_dir.string();
  CHECK(flotilla_program(recover).status == 1);
  CHECK_FALSE(DB::open(options, test_commands()));
  const Ran salvaged = flotilla_program(recover + " --salvage");
  REQUIRE_MESSAGE(salvaged.status == 0, salvaged.output);
  DB db = DB::open(options, test_commands()).value();
  CHECK(get(db, "alice") == "balance 900");
  Options joining = test_options(directory / "joining");
  joining.listen = "127.0.0.1:0";
  joining.bootstrap = false;
  joining.join = {db.status().listen};
  DB joined = DB::open(joining, test_commands()).value();
  CHECK(joined.get("t", "alice", Consistency::linearizable).value() == "balance 900");  // the log says 100
  put_balance(db);
  CHECK(db.backup(directory / "backup", Consistency::local).get());
}

TEST_CASE("a member that starts with a changed value repairs itself, even if it has the only complete log") {
  Cluster cluster(3);
  // If it also lacked earlier entries, it would need their records from member 1 (docs/design.md, "Outvoted members").
  REQUIRE(cluster[2].barrier().get());
  cluster.stop(2);
  put_balance(cluster[0]);
  REQUIRE(cluster[1].barrier().get());
  for (const std::size_t i : {0u, 1u}) cluster.stop(i);
  flip_balance(cluster.options(0).data_dir);
  CHECK(has(flotilla_program("doctor " + cluster.options(0).data_dir.string()).output, "Start the member"));
  const std::string both = cluster.options(0).data_dir.string() + " " + cluster.options(2).data_dir.string();
  CHECK(has(flotilla_program("recover --yes --salvage " + both).output, "Start them"));
  for (const std::size_t i : {0u, 2u}) cluster.start(i);
  eventually([&] { return is_repaired(cluster[0]); });
  for (const std::size_t i : {0u, 2u})
    CHECK(cluster[i].get("t", "alice", Consistency::linearizable).value() == "balance 100");
}

TEST_CASE("a member repairs itself after a backup or a comparison has found a changed value") {
  const TempDir directory;
  Cluster cluster(3);
  put_balance(cluster[0]);
  for (const std::size_t i : {1u, 2u}) {
    REQUIRE(cluster[i].barrier().get());
    flip_balance(cluster.options(i).data_dir);
  }
  CHECK_FALSE(cluster[1].backup(directory / "backup", Consistency::local).get());
  eventually([&] { return is_repaired(cluster[1]); });
  const Ran compared = flotilla_program("compare --connect " + cluster.options(0).listen);
  CHECK_MESSAGE(has(compared.output, "DAMAGED " + cluster.options(2).listen), compared.output);
  eventually([&] { return is_repaired(cluster[2]); });
}

TEST_CASE("if all voters have changed values, none serves them, and status and recover show the way out") {
  Cluster cluster(3);
  put_balance(cluster[0]);
  for (std::size_t i = 0; i < 3; ++i) REQUIRE(cluster[i].barrier().get());
  std::string directories;
  for (std::size_t i = 0; i < 3; ++i) {
    cluster.stop(i);
    flip_balance(cluster.options(i).data_dir);
    directories += " " + cluster.options(i).data_dir.string();
  }
  for (std::size_t i = 0; i < 3; ++i) {
    cluster.start(i);
    CHECK_FALSE(cluster[i].read());
    eventually([&] { return cluster[i].status().fenced; });
  }
  const Ran status = flotilla_program("status --connect " + cluster.options(0).listen);
  CHECK_MESSAGE(has(status.output, "UNAVAILABLE"), status.output);
  CHECK_MESSAGE(has(status.output, "recovery.md"), status.output);
  CHECK_MESSAGE(has(status.output, "reports damaged data"), status.output);
  for (std::size_t i = 0; i < 3; ++i) cluster.stop(i);
  const Ran salvaged = flotilla_program("recover --yes --salvage" + directories);
  CHECK_MESSAGE(salvaged.status == 0, salvaged.output);
}

TEST_CASE("a damaged member does not trim its log, which may be needed to rebuild the data") {
  Cluster cluster(2, [](Options& options) { options.segment_bytes = 64u << 10; });
  put_balance(cluster[0]);
  for (int i = 0; i < 30; ++i) REQUIRE(cluster[0].command("put", {"filler", std::string(20'000, 'f')}).get());
  REQUIRE(cluster[1].barrier().get());
  for (const std::size_t i : {0u, 1u}) {
    cluster.stop(i);
    flip_balance(cluster.options(i).data_dir);
    short_log(cluster.options(i));
  }
  for (const std::size_t i : {0u, 1u}) cluster.start(i);
  CHECK(cluster[cluster.leader()].status().first_index == Index{1});
}

TEST_CASE("an only voter that has found damage keeps its log, and finds the damage again although its file is large") {
  const TempDir directory;
  Options options = test_options(directory / "data");
  short_log(options);
  options.checkpoint_log_bytes = 10'000;  // each filler makes a checkpoint due
  options.verify_bytes_max = 0;
  {
    DB db = DB::open(options, test_commands()).value();
    put_balance(db);
    flip_balance(options.data_dir);
    REQUIRE_FALSE(db.backup(directory / "backup", Consistency::local).get());
    eventually([&] { return db.status().diverged.has_value(); });
    for (int i = 0; i < 30; ++i) REQUIRE(db.command("put", {"filler", std::string(20'000, 'f')}).get());
    const Index filled = db.status().last_index;
    eventually([&] { return db.status().checkpoint_index >= filled; });
    REQUIRE(db.command("put", {"bob", "1"}).get());  // a trim would have been before this write
    CHECK(db.status().first_index == Index{1});
    CHECK(db.compact().get().error() == Errc::damaged);
  }
  const auto refused = DB::open(options, test_commands());
  REQUIRE_FALSE(refused);
  CHECK(refused.error() == Errc::damaged);
  REQUIRE(flotilla_program("recover --yes --salvage " + options.data_dir.string()).status == 0);
  CHECK(DB::open(options, test_commands()));
  CHECK_FALSE(std::filesystem::exists(options.data_dir / "state" / "damaged"));
}

TEST_CASE("damage is remembered even if the database is closed at once") {
  const TempDir directory;
  Options options = test_options(directory / "data");
  options.verify_bytes_max = 0;
  options.heartbeat_interval = std::chrono::seconds(5);
  options.election_timeout = std::chrono::seconds(50);
  {
    DB db = DB::open(options, test_commands()).value();
    put_balance(db);
    REQUIRE(db.checkpoint().get());
    flip_balance(options.data_dir);
    REQUIRE_FALSE(db.backup(directory / "backup", Consistency::local).get());
    CHECK(std::filesystem::exists(options.data_dir / "state" / "damaged"));
    CHECK_FALSE(db.compact().get());  // before the next tick
  }
  CHECK_FALSE(DB::open(options, test_commands()));
}

TEST_CASE("known damage is not forgotten when a command clears its table") {
  const TempDir directory;
  Options options = test_options(directory / "data");
  options.checkpoint_log_bytes = 10'000;
  Commands commands = test_commands();
  commands.add("archive", [](WriteTxn& txn, const Args&) -> Result<Bytes> {
    txn.table("t").clear();
    return Bytes();
  });
  {
    DB db = DB::open(options, commands).value();
    put_balance(db);
    flip_balance(options.data_dir);
    REQUIRE_FALSE(db.backup(directory / "backup", Consistency::local).get());
    REQUIRE(db.command("archive", {}).get());
    CHECK_FALSE(db.backup(directory / "backup", Consistency::local).get());
    const Index archived = db.status().applied_index;
    REQUIRE(db.command("put", {"filler", std::string(20'000, 'f')}).get());  // makes a checkpoint due
    eventually([&] { return db.status().checkpoint_index >= archived; });
  }
  CHECK_FALSE(DB::open(options, commands));
  REQUIRE(flotilla_program("recover --yes --salvage " + options.data_dir.string()).status == 0);
  CHECK(DB::open(options, commands));
}

TEST_CASE("a damaged database keeps its last sound checkpoint when it is asked for a new one, or closed") {
  const TempDir directory;
  const Options options = test_options(directory / "data");
  {
    DB db = DB::open(options, test_commands()).value();
    REQUIRE(db.barrier().get());
    REQUIRE(db.checkpoint().get());  // the next one is not due for a while
    put_balance(db);
    flip_balance(options.data_dir);
    REQUIRE_FALSE(db.backup(directory / "backup", Consistency::local).get());
    const auto taken = db.checkpoint().get();
    CHECK((!taken && taken.error() == Errc::damaged));
  }
  DB db = DB::open(options, test_commands()).value();
  CHECK(get(db, "alice") == "balance 100");
}

TEST_CASE("a damaged database keeps its last sound checkpoint when it writes a deleted file again") {
  for (const std::string name : {"state", "state/checkpoint", "state/data.mdb"}) {
    CAPTURE(name);
    const TempDir directory;
    const Options options = test_options(directory / "data");
    {
      DB db = DB::open(options, test_commands()).value();
      REQUIRE(db.barrier().get());
      REQUIRE(db.checkpoint().get());
      put_balance(db);
      flip_balance(options.data_dir);
      REQUIRE_FALSE(db.backup(directory / "backup", Consistency::local).get());
      REQUIRE(std::filesystem::remove(options.data_dir / name));
      eventually([&] { return db.status().fault.has_value(); });
    }
    DB db = DB::open(options, test_commands()).value();
    CHECK(get(db, "alice") == "balance 100");
  }
}

TEST_CASE("a damaged database saves its newest commands if its file and its log are deleted") {
  const TempDir directory;
  const Options options = test_options(directory / "data");
  {
    DB db = DB::open(options, test_commands()).value();
    REQUIRE(db.barrier().get());
    REQUIRE(db.checkpoint().get());
    put_balance(db);
    REQUIRE(db.command("put", {"newest", "1"}).get());
    flip_balance(options.data_dir);
    REQUIRE_FALSE(db.backup(directory / "backup", Consistency::local).get());
    REQUIRE(std::filesystem::remove(options.data_dir / "state/data.mdb"));
    std::filesystem::rename(options.data_dir / "log", directory / "gone");
  }
  REQUIRE(flotilla_program("recover --yes --salvage " + options.data_dir.string()).status == 0);
  DB db = DB::open(options, test_commands()).value();
  CHECK(get(db, "newest") == "1");
}

TEST_CASE("a timer that has changed on the leader's disk does not run on the others") {
  std::string changed;
  SUBCASE("an argument") {
    changed = std::string("\13\0\0\0balance 900", 15);
  }
  SUBCASE("its length") {
    changed = std::string("\113\0\0\0balance 100", 15);
  }
  Cluster cluster(3, [](Options& options) { options.election_timeout = std::chrono::seconds(1); });
  const std::size_t leader = cluster.leader();
  const std::size_t follower = cluster.follower();
  for (std::size_t i = 0; i < 3; ++i) REQUIRE(cluster[i].command("time", {}).get());  // no session is registered later
  REQUIRE(cluster[leader].command("put_later", {"alice", "balance 100"}).get());
  REQUIRE(cluster[leader].checkpoint().get());
  const std::filesystem::path file = cluster.options(leader).data_dir / "state" / "data.mdb";
  REQUIRE(change_bytes(file, std::string("\13\0\0\0balance 100", 15), changed) > 0);
  eventually([&] { return get(cluster[follower], "alice") != "(none)"; });
  REQUIRE(get(cluster[follower], "alice") == "balance 100");
  eventually([&] { return is_repaired(cluster[leader]); });
}

TEST_CASE("a request id that has changed on the disk is found, and can be salvaged") {
  Cluster cluster(1);
  const Options& options = cluster.options(0);
  // A later entry would copy the page while it is being changed.
  eventually([&] { return !cluster[0].status().members.front().address.empty(); });
  REQUIRE(cluster[0].command("put", {"a", "1"}, {.request_id = "balance 100"}).get());
  REQUIRE(cluster[0].checkpoint().get());
  flip_balance(options.data_dir);
  SUBCASE("by a backup") {
    CHECK_FALSE(cluster[0].backup(cluster.path() / "backup", Consistency::local).get());
  }
  SUBCASE("by a comparison") {
    CHECK(has(flotilla_program("compare -c " + options.listen).output, "__flotilla"));
  }
  cluster.stop(0);
  CHECK_FALSE(DB::open(options, test_commands()));
  REQUIRE(flotilla_program("recover --yes --salvage " + options.data_dir.string()).status == 0);
  CHECK(DB::open(options, test_commands()));
}

TEST_CASE("a retry neither runs again nor returns a result that has changed on the disk") {
  const TempDir directory;
  Commands commands;
  commands.add("answer", [](WriteTxn&, const Args&) -> Result<Bytes> { return "balance 100"; });
  DB db = DB::open(test_options(directory / "data"), commands).value();
  REQUIRE(db.command("answer", {}, {.request_id = "first"}).get());
  flip_balance(directory / "data");
  const auto again = db.command("answer", {}, {.request_id = "first"}).get();
  REQUIRE_FALSE(again);
  CHECK(again.error().outcome() == Outcome::unknown);
  CHECK(db.status().fault.value() == Errc::damaged);
}

TEST_CASE("a request is not forgotten because its time of expiry has changed on the disk") {
  const TempDir directory;
  Options options = test_options(directory / "data");
  options.verify_bytes_max = 0;
  const Bytes first = DB::open(options, test_commands()).value().command("time", {}, {.request_id = "a"}).get().value();
  const std::string prefix("named/\0", 7);
  const char highest = static_cast<char>(std::stoull(first) >> 48);
  REQUIRE(change_bytes(options.data_dir / "state" / "data.mdb", prefix + highest, prefix + '\0') > 0);
  auto db = DB::open(options, test_commands());  // the first entry of a start may already meet the row
  if (db) CHECK_FALSE(db->command("time", {}, {.request_id = "a"}).get());
  CHECK(has((db ? db->status().fault.value() : db.error()).message(), "in table __flotilla"));
}

TEST_CASE("a timer whose key has changed on the disk does not go missing unnoticed") {
  for (const char* const changed : {"uimer/", "pimer/"}) {
    const TempDir directory;
    DB db = DB::open(test_options(directory / "data"), test_commands()).value();
    REQUIRE(db.command("put_later", {"alice", "1"}).get());
    REQUIRE(change_bytes(directory / "data" / "state" / "data.mdb", "timer/", changed) > 0);
    eventually([&] { return db.status().diverged.has_value(); });
  }
}

TEST_CASE("a command that meets a damaged value gives no vote, and succeeds once the member has repaired itself") {
  Cluster cluster(2);
  for (const std::size_t i : {0u, 1u}) put_balance(cluster[i]);
  std::size_t damaged = cluster.leader();
  SUBCASE("the leader") {}
  SUBCASE("a follower") {
    damaged = cluster.follower();
  }
  REQUIRE(cluster[damaged].barrier().get());
  REQUIRE(cluster[damaged].checkpoint().get());
  flip_balance(cluster.options(damaged).data_dir);
  const Result<Bytes> appended = cluster[damaged].command("append", {"alice", "0"}).get();
  REQUIRE_MESSAGE(appended, (appended ? "" : appended.error().message()));
  eventually([&] { return is_repaired(cluster[damaged]); });
  for (const std::size_t i : {0u, 1u}) {
    CHECK(cluster[i].get("t", "alice", Consistency::linearizable).value() == "balance 1000");
    CHECK(cluster[i].status().differing_commands.empty());
  }
}

TEST_CASE(
    "a read of a damaged value fails, a client gets the value from another member, and the member repairs itself") {
  Cluster cluster(3);
  put_balance(cluster[0]);
  REQUIRE(cluster[1].barrier().get());
  REQUIRE(cluster[1].checkpoint().get());
  Client client =
      Client::open({.addresses = {cluster.options(1).listen}, .log_sink = [](LogLevel, std::string_view) {}}).value();
  REQUIRE(client.get("t", "alice", Consistency::local).value() == "balance 100");
  const ReadTxn txn = cluster[1].read().value();
  flip_balance(cluster.options(1).data_dir);
  CHECK(client.get("t", "alice", Consistency::local).value() == "balance 100");
  CHECK_THROWS_AS(static_cast<void>(txn.table("t").get("alice")), ReadError);
  CHECK(txn.error().value() == Errc::damaged);
  eventually([&] { return is_repaired(cluster[1]); });
  CHECK(get(cluster[1], "alice") == "balance 100");
}

TEST_CASE("an only member names a damaged row and the way back, serves the other rows, and runs no command on it") {
  Cluster cluster(1);
  DB& db = cluster[0];
  put_balance(db);
  REQUIRE(db.command("put", {"bob", "1"}).get());
  REQUIRE(db.checkpoint().get());
  flip_balance(cluster.options(0).data_dir);
  Client client =
      Client::open({.addresses = cluster.addresses(), .log_sink = [](LogLevel, std::string_view) {}}).value();
  for (const auto& read : {db.get("t", "alice"), client.get("t", "alice")}) {
    REQUIRE_FALSE(read);
    CHECK(read.error() == Errc::damaged);
    CHECK(has(read.error().message(), "in table t at the key \"alice\""));
  }
  CHECK(get(db, "bob") == "1");
  eventually([&] { return db.status().diverged.has_value(); });
  CHECK(std::filesystem::exists(cluster.options(0).data_dir / "state" / "damaged"));
  CHECK_FALSE(db.command("append", {"alice", "0"}).get());
  for (const char* const words : {"at the key \"alice\"", "flotilla replay"})
    CHECK(has(db.status().fault.value().message(), words));
}

TEST_CASE("an only voter with a damaged result in its session does not start, but can be salvaged") {
  const TempDir directory;
  Options options = test_options(directory / "data");
  options.verify_bytes_max = 0;
  Commands commands;
  commands.add("answer", [](WriteTxn&, const Args&) -> Result<Bytes> { return "balance 100"; });
  REQUIRE(DB::open(options, commands).value().command("answer", {}).get());
  flip_balance(options.data_dir);
  CHECK_FALSE(DB::open(options, commands));
  REQUIRE(flotilla_program("recover --yes --salvage " + options.data_dir.string()).status == 0);
  CHECK(DB::open(options, commands));
}

TEST_CASE("a member does not start if the commands of another member have changed on its disk") {
  Cluster cluster(2);
  put_balance(cluster[0]);
  cluster.stop(0);
  REQUIRE(change_bytes(cluster.options(0).data_dir / "state" / "data.mdb", "put_later", "put_laser") > 0);
  cluster.options(0).verify_bytes_max = 0;
  const auto refused = DB::open(cluster.options(0), test_commands());
  REQUIRE_FALSE(refused);
  CHECK(refused.error() == Errc::damaged);
}

TEST_CASE("damage that a start has found is remembered") {
  Cluster cluster(3);
  put_balance(cluster[0]);
  REQUIRE(cluster[0].barrier().get());
  for (std::size_t i = 0; i < 3; ++i) cluster.stop(i);
  flip_balance(cluster.options(0).data_dir);
  cluster.start(0);
  cluster.stop(0);
  cluster.options(0).verify_bytes_max = 0;
  cluster.start(0);
  CHECK_FALSE(cluster[0].read());
}

TEST_CASE("an only voter whose snapshot was refused as damaged is repaired once a sound learner votes") {
  Cluster cluster(1);
  const TempDir directory;
  const auto open_learner = [&](const char* name) {
    Options options = test_options(directory / name);
    options.listen = "127.0.0.1:0";
    options.bootstrap = false;
    options.join = {cluster.options(0).listen};
    options.join_as_learner = true;
    return DB::open(options, test_commands()).value();
  };
  DB sound = open_learner("sound");
  put_balance(cluster[0]);
  REQUIRE(sound.barrier().get());
  flip_balance(cluster.options(0).data_dir);
  const DB refuses = open_learner("refuses");
  eventually([&] { return cluster[0].status().diverged.has_value(); });
  static_cast<void>(sound.promote(sound.status().node_id).get());  // the leader may be fenced before it answers
  eventually([&] { return is_repaired(cluster[0]); });
  CHECK(get(cluster[0], "alice") == "balance 100");
}

TEST_CASE("the data of an outvoted only voter is used only after a salvage") {
  const TempDir directory;
  const Options options = test_options(directory / "data");
  const std::string data = options.data_dir.string();
  {
    DB db = DB::open(options, test_commands()).value();
    put_balance(db);
  }
  std::ofstream(options.data_dir / "state" / "diverged").close();
  const auto refused = DB::open(options, test_commands());
  REQUIRE_FALSE(refused);
  CHECK(refused.error() == Errc::diverged);
  CHECK(has(flotilla_program("doctor " + data).output, "a start would fail"));
  CHECK(flotilla_program("recover --yes " + data).status == 1);
  REQUIRE(flotilla_program("recover --yes --salvage " + data).status == 0);
  CHECK(DB::open(options, test_commands()));
}

TEST_CASE("a member does not start if its list of members has changed on the disk") {
  Cluster cluster(2);
  cluster.stop(0);
  const std::filesystem::path file = cluster.options(0).data_dir / "state" / "data.mdb";
  REQUIRE(change_bytes(file, "127.0.0.1:", "127.0.0.3:") > 0);
  const auto refused = DB::open(cluster.options(0), test_commands());
  REQUIRE_FALSE(refused);
  CHECK(refused.error() == Errc::damaged);
}

TEST_CASE("a replay rebuilds a changed value from a complete log") {
  const TempDir directory;
  Options options = test_options(directory / "data");
  {
    DB db = DB::open(options, standard_commands()).value();
    REQUIRE(db.command("put", {"t", "alice", "balance 100"}).get());
  }
  flip_balance(options.data_dir);
  options.data_dir = directory / "new";
  const Ran ran = flotilla_program("replay " + (directory / "data").string() + " " + options.data_dir.string());
  REQUIRE_MESSAGE(ran.status == 0, ran.output);
  DB db = DB::open(options, standard_commands()).value();
  CHECK(get(db, "alice") == "balance 100");
}

TEST_CASE("a leader that reads a damaged record of its log saves its database") {
  Cluster cluster(3, [](Options& options) { options.log_cache_bytes = 64u << 10; });
  const std::size_t leader = cluster.leader();
  const std::size_t behind = cluster.follower();
  cluster.stop(behind);
  put_balance(cluster[leader]);
  for (int i = 0; i < 20; ++i) REQUIRE(cluster[leader].command("put", {"filler", std::string(20'000, 'f')}).get());
  const Index acknowledged = cluster[leader].read().value().index();
  const std::filesystem::path data = cluster.options(leader).data_dir;
  for (const auto& file : std::filesystem::directory_iterator(data / "log"))
    change_bytes(file, "balance 100", "balance 900");
  cluster.stop(3 - leader - behind);  // now no other member can lead
  cluster.start(behind);
  eventually([&] { return cluster[leader].status().fault.has_value(); });
  CHECK(has(cluster[leader].status().fault->message(), "cannot be read"));
  eventually([&] { return state::read_checkpoint(data / "state").value().index >= acknowledged; });
}

TEST_CASE("a recovery prefers a member whose values are sound") {
  Cluster cluster(5);
  put_balance(cluster[0]);
  for (const std::size_t i : {1u, 2u}) {  // in this order, the second log is at least as long as the first
    REQUIRE(cluster[i].barrier().get());
    cluster.stop(i);
  }
  for (const std::size_t i : {0u, 3u, 4u}) cluster.stop(i);
  flip_balance(cluster.options(1).data_dir);
  const std::string sound = cluster.options(2).data_dir.string();
  const Ran ran = flotilla_program("recover --yes " + cluster.options(1).data_dir.string() + " " + sound);
  CHECK_MESSAGE(has(ran.output, "Start the member of " + sound), ran.output);
}

TEST_SUITE_END();
