// Compaction of a database that is in use.
#include <algorithm>
#include <atomic>

#include <doctest/doctest.h>

#include "member/storage/checkpoints.hpp"
#include "member/storage/compaction.hpp"
#include "support/confirmed.hpp"
#include "support/options.hpp"
#include "support/store_fixture.hpp"
#include "testing/files/memory_file.hpp"
#include "testing/sim_loop.hpp"

namespace compaction_test {

using namespace flotilla;
using namespace flotilla::test;

namespace {

using namespace std::chrono_literals;

Commands commands_with_clear() {
  Commands commands = test_commands();
  commands.add("clear", [](WriteTxn& txn, const Args&) -> Result<Bytes> {
    if (auto cleared = txn.table("bulk").clear(); !cleared) return fail(cleared.error());
    return Bytes();
  });
  commands.add("fill", [](WriteTxn& txn, const Args& args) -> Result<Bytes> {
    if (auto put = txn.table("bulk").put(args[0], std::string(4000, 'x')); !put) return fail(put.error());
    return Bytes();
  });
  return commands;
}

Options small_checkpoints(const std::filesystem::path& path) {
  Options options = test_options(path);
  options.segment_bytes = 64u << 10;
  options.checkpoint_log_bytes = 256u << 10;
  options.checkpoint_growth_bytes = 1u << 20;
  options.trailing_entries = 0;
  return options;
}

DB open(const Options& options) {
  auto db = DB::open(options, commands_with_clear());
  if (!db) FAIL(db.error().message());
  return std::move(*db);
}

/// Leaves several megabytes of unused pages in the database.
void fill_and_clear(DB& db) {
  std::vector<std::future<Result<Bytes>>> puts;
  const CallOptions no_deadline{.timeout = std::chrono::milliseconds::max()};
  for (int i = 0; i < 2000; ++i) puts.push_back(db.command("fill", {std::to_string(i)}, no_deadline));
  for (auto& put : puts) REQUIRE(put.get());
  REQUIRE(db.command("clear", {}).get());
}

std::uint64_t hash_of(DB& db) {
  return state::Store::content_hash(db.read().value()).value();
}

/// Number of databases in a data directory. A compaction must leave only the one in use.
std::ptrdiff_t databases_in(const std::filesystem::path& data) {
  const std::filesystem::directory_iterator files(data);
  return std::count_if(begin(files), end(files),
                       [](const auto& file) { return file.path().filename().string().starts_with("state."); });
}

/// Appends to its key until stop(), and counts the successful calls.
class Writer {
 public:
  Writer(DB& db, std::string key)
      : key_(std::move(key)), thread_([this, &db] {
          while (!stop_) {
            if (db.command("append", {key_, "x"}).get()) ++written_;
          }
        }) {}
  ~Writer() { stop(); }
  void stop() {
    stop_ = true;
    if (thread_.joinable()) thread_.join();
  }
  std::size_t written() const { return written_; }
  const std::string& key() const { return key_; }

 private:
  std::string key_;
  std::atomic<bool> stop_ = false;
  std::atomic<std::size_t> written_ = 0;
  std::thread thread_;
};

}  // namespace

TEST_SUITE_BEGIN("member.compaction");

TEST_CASE("a compaction under load frees unused space, and no command is lost or takes effect twice") {
  const TempDir dir;
  const Options options = small_checkpoints(dir / "data");
  std::size_t counts[4] = {};
  {
    DB db = open(options);
    fill_and_clear(db);
    const std::uint64_t before = db.status().state_bytes;
    REQUIRE(before > 8'000'000);
    {
      Writer first(db, "0");
      Writer second(db, "1");
      const ReadTxn old = db.read().value();
      const std::string seen(old.table("t").get("0").value_or(""));
      for (int round = 0; round < 3; ++round) {
        const auto compacted = db.compact().get();
        if (!compacted) FAIL(compacted.error().message());
        // An open read transaction keeps its contents.
        CHECK(old.table("t").get("0").value_or("") == seen);
      }
      eventually([&, from = first.written()] { return first.written() > from + 100; });
      first.stop();
      second.stop();
      counts[0] = first.written();
      counts[1] = second.written();
    }
    REQUIRE(db.compact().get());
    CHECK(db.status().state_bytes < before / 4);
    CHECK(get(db, "0").size() == counts[0]);
    CHECK(get(db, "1").size() == counts[1]);
    eventually([&] { return !db.status().compacting; });
  }
  CHECK(std::filesystem::read_symlink(dir / "data" / "state") == "state.5");
  CHECK_FALSE(std::filesystem::exists(dir / "data" / "state.1"));
  DB db = open(options);
  CHECK(get(db, "0").size() == counts[0]);
  CHECK(get(db, "1").size() == counts[1]);
  REQUIRE(db.command("append", {"0", "x"}).get());
}

TEST_CASE("the log keeps the entries that a compaction needs, however many checkpoints are made during it") {
  const TempDir dir;
  Options options = small_checkpoints(dir / "data");
  options.checkpoint_log_bytes = 4u << 10;
  DB db = open(options);
  fill_and_clear(db);
  for (int round = 0; round < 5; ++round) {
    auto compacting = db.compact();
    std::vector<std::future<Result<Bytes>>> puts;
    for (int i = 0; i < 300; ++i) puts.push_back(db.command("fill", {std::to_string(i % 50)}));
    for (auto& put : puts) REQUIRE(put.get());
    const auto compacted = compacting.get();
    if (!compacted) FAIL(compacted.error().message());
  }
  const std::uint64_t hash = hash_of(db);
  REQUIRE(db.close());
  DB again = open(options);
  CHECK(hash_of(again) == hash);
}

TEST_CASE("a compaction completes although thousands of commands are always pending") {
  const TempDir dir;
  Options options = small_checkpoints(dir / "data");
  options.batch_entries_max = 64;
  options.map_size = 512u << 20;
  DB db = open(options);
  fill_and_clear(db);
  std::atomic<bool> stop = false;
  std::atomic<int> left = 0;
  std::thread writer([&] {
    for (int i = 0; !stop; ++i) {
      while (left > 4000) std::this_thread::yield();
      ++left;
      db.command("put", {std::to_string(i % 100), "x"}, Completion([&](const Result<Bytes>&) { --left; }));
    }
  });
  for (int round = 0; round < 3; ++round) {
    const auto compacted = db.compact().get();
    if (!compacted) FAIL_CHECK(compacted.error().message());
  }
  stop = true;
  writer.join();
  eventually([&] { return left == 0; });
}

TEST_CASE("a log that exceeds log_bytes_max because of its trailing entries aborts no compaction") {
  const TempDir dir;
  Options options = small_checkpoints(dir / "data");
  options.log_bytes_max = 1;
  options.trailing_entries = 1'000'000;
  DB db = open(options);
  fill_and_clear(db);
  for (const auto end = std::chrono::steady_clock::now() + 300ms; std::chrono::steady_clock::now() < end;) {
    REQUIRE(db.compact().get());
  }
}

TEST_CASE("a compaction fails if the log would exceed log_bytes_max, and the database continues") {
  const TempDir dir;
  Options options = small_checkpoints(dir / "data");
  options.log_bytes_max = 1;
  options.trailing_entries = 0;
  DB db = open(options);
  fill_and_clear(db);
  const std::uint64_t hash = hash_of(db);
  // The size of the log is checked once per tick.
  eventually([&] {
    const auto compacted = db.compact().get();
    if (!compacted) CHECK(compacted.error().message().find("Options::log_bytes_max") != std::string::npos);
    return !compacted;
  });
  CHECK(hash_of(db) == hash);
  REQUIRE(db.command("append", {"k", "x"}).get());
}

namespace {

raft::Entry put_entry(std::uint64_t index) {
  return command_entry(index, "put", {"k", std::to_string(index)});
}

/// A compaction in one thread and virtual time. The database has 40 entries, and so has the log, which is not synced.
struct Rig {
  explicit Rig(const Commands& commands = test_commands())
      : store(state::Store::open({.directory = directory.path(), .map_size = 16u << 20, .readers_max = 8}, commands)
                  .value()) {
    std::vector<raft::Entry> entries;
    for (std::uint64_t index = 1; index <= 40; ++index) entries.push_back(put_entry(index));
    log_writer.submit({1, raft::HardState{Term{1}, {}}, std::nullopt, {}, Index{}});
    scheduler.run_for(1s);  // a new term is always synced, and must not take the entries along
    log_writer.submit({.sequence = 2, .entries = entries, .commit_index = Index{40}});
    test::submit_confirmed(applier, entries);
    scheduler.run_for(1s);
    compaction.begin([this](Result<void> result) { done = std::move(result); });
  }
  /// Runs at most `steps` steps of the compaction. Returns whether it has ended.
  bool step(int steps) {
    for (int i = 0; i < steps && scheduler.step(); ++i) {
    }
    return done.has_value();
  }
  bool copied() const { return databases().size() > 1; }
  std::vector<std::string> databases() const {
    std::vector<std::string> names;
    for (const auto& entry : std::filesystem::directory_iterator(dir.path())) {
      if (entry.is_directory() && !entry.is_symlink()) names.push_back(entry.path().filename());
    }
    return names;
  }
  std::string database_in_use() const { return std::filesystem::read_symlink(dir.path() / "state").filename(); }

  /// The copy gets four entries at once.
  static Options small_slices() {
    Options options = test::batch_limits(1, 1u << 20);
    options.disk_reserve_bytes = 0;
    return options;
  }

  TempDir dir;
  files::MemoryFileSystem files;
  log::LogOptions log_options{.directory = "log", .prepare_ahead = false, .sync_each_group = false};
  std::unique_ptr<log::Log> log = log::Log::open(files, log_options).value();
  state::Directory directory = state::Directory::create(dir.path(), true).value();
  const std::unique_ptr<state::Store> store;
  testing::SimScheduler scheduler;
  testing::SimLoop loop{scheduler};
  testing::SimLoop worker{scheduler};
  const Options options = test::batch_limits(16, 1u << 20);
  member::Calls calls{1, options};
  member::LogWriter log_writer{loop, loop, *log, {.durable = [](std::uint64_t) {}, .full = {}, .failed = {}}};
  member::Applier applier{worker, worker,  *store,
                          calls,  options, {.applied = [](const auto&) {}, .full = {}, .failed = {}}};
  const Options compaction_options = small_slices();
  member::Compaction compaction{{.loop = loop,
                                 .apply = worker,
                                 .bulk = loop,
                                 .checkpoint = loop,
                                 .log_writer = log_writer,
                                 .applier = applier,
                                 .store = *store,
                                 .directory = directory},
                                compaction_options,
                                {.sync_log = [this](auto then) { log_writer.sync(std::move(then)); },
                                 .failed = [](const Error& error) { FAIL(error.message()); },
                                 .reserve = [this]() -> Result<std::uint64_t> {
                                   if (is_out_of_memory) throw std::bad_alloc();
                                   return 0;
                                 }}};
  std::optional<Result<void>> done;
  bool is_out_of_memory = false;
};

}  // namespace

TEST_CASE("a compacted copy is used only after the log is synced up to it (E9)") {
  Rig rig;
  rig.scheduler.run_for(1s);
  REQUIRE(rig.done);
  REQUIRE(*rig.done);
  CHECK(rig.store->disk().last_checkpoint().index == Index{40});
  rig.files.crash([] { return false; });
  rig.log = log::Log::open(rig.files, rig.log_options).value();
  CHECK(rig.log->last_index() == Index{40});
}

TEST_CASE("a compaction ends although more and more commands are applied whenever it waits for the loop") {
  Rig rig;
  std::uint64_t last = 40;
  for (std::size_t turns = 0; !rig.done;) {
    REQUIRE(rig.scheduler.step());
    if (rig.scheduler.last_actor() != &rig.loop) continue;
    REQUIRE(++turns < 50);
    std::vector<raft::Entry> entries;
    while (entries.size() < 10 + turns) entries.push_back(put_entry(++last));
    const log::Log::Write write{std::nullopt, entries, Index{last}};
    REQUIRE(rig.log->append({&write, 1}));
    test::submit_confirmed(rig.applier, std::move(entries));
    rig.scheduler.pause(&rig.loop, rig.scheduler.now() + 1ms);  // until the apply thread is idle
  }
  CHECK(*rig.done);
  rig.scheduler.run_for(1s);
  CHECK(rig.store->read().value().table("t").get("k") == std::to_string(last));
}

TEST_CASE("a snapshot that is installed during a compaction is kept, and later entries are applied") {
  bool ended = false;
  for (int steps = 0; !ended; ++steps) {
    CAPTURE(steps);
    Rig rig;
    ended = rig.step(steps);
    // Like an installed snapshot, this adds an entry that the log does not have.
    REQUIRE(rig.store->apply(std::vector{put_entry(41)}));
    rig.applier.rewind({});
    rig.scheduler.run_for(1s);
    REQUIRE(rig.done);
    if (!*rig.done) CHECK(rig.done->error() == Errc::stopped);
    CHECK(rig.store->applied_index() == Index{41});
    test::submit_confirmed(rig.applier, {put_entry(42)});
    rig.scheduler.run_for(1s);
    CHECK(rig.store->applied_index() == Index{42});
    CHECK(rig.store->read().value().table("t").get("k") == "42");
    CHECK(rig.databases() == std::vector{rig.database_in_use()});
  }
}

TEST_CASE("a copy in which a command had a different effect is not used, so a compaction changes nothing (P8)") {
  int calls = 0;
  Commands commands = test_commands();
  commands.add("count_calls", [&calls](WriteTxn& txn, const Args&) -> Result<Bytes> {
    static_cast<void>(txn.table("t").put("calls", std::to_string(++calls)));
    return Bytes();
  });
  Rig rig(commands);
  while (!rig.copied()) REQUIRE_FALSE(rig.step(1));
  const std::vector<raft::Entry> more{command_entry(41, "count_calls", {})};
  rig.log_writer.submit({.sequence = 3, .entries = more, .commit_index = Index{41}});
  test::submit_confirmed(rig.applier, more);
  rig.scheduler.run_for(1s);
  REQUIRE(rig.done);
  REQUIRE_FALSE(*rig.done);
  CHECK(rig.done->error() == Errc::diverged);
  CHECK(calls == 2);
  CHECK(rig.store->read().value().table("t").get("calls") == "1");
}

TEST_CASE("a compaction that runs out of memory fails, but does not stop the member") {
  Rig rig;
  rig.is_out_of_memory = true;
  REQUIRE(rig.step(1000));
  CHECK(rig.done->error() == Errc::disk_full);
  CHECK(rig.databases().size() == 1);
}

TEST_CASE("a compaction does not hide damage that is found while it runs") {
  Rig rig;
  while (!rig.copied()) REQUIRE_FALSE(rig.step(1));
  rig.store->disk().record_damage(Error(Errc::damaged, "a wrong checksum"));
  rig.scheduler.run_for(1s);
  REQUIRE(rig.done);
  REQUIRE_FALSE(*rig.done);
  CHECK(rig.done->error() == Errc::damaged);
  CHECK(rig.store->disk().damage());
}

TEST_CASE("a compaction that is aborted at any step leaves exactly one database") {
  bool ended = false;
  for (int steps = 0; !ended; ++steps) {
    CAPTURE(steps);
    Rig rig;
    ended = rig.step(steps);
    const std::optional<Index> needed = rig.compaction.first_needed();
    rig.compaction.abort(Error(Errc::stopped, "enough"));
    CHECK(rig.compaction.first_needed() == needed);  // apply may still switch to the copy
    rig.scheduler.run_for(1s);
    CHECK_FALSE(rig.compaction.first_needed());
    REQUIRE(rig.done);
    CHECK(rig.done->has_value() == ended);
    CHECK(rig.databases() == std::vector{rig.database_in_use()});
    test::submit_confirmed(rig.applier, {put_entry(41)});
    rig.scheduler.run_for(1s);
    CHECK(rig.store->read().value().table("t").get("k") == "41");
  }
}

TEST_CASE("a late checkpoint of the replaced database does not allow the log to be trimmed (G16)") {
  const TempDir dir;
  auto directory = state::Directory::create(dir.path(), false).value();
  const auto store = open_store(directory.path());
  testing::SimScheduler scheduler;
  testing::SimLoop loop(scheduler);
  Options limits;
  limits.checkpoint_log_bytes = 1;
  limits.checkpoint_growth_bytes = 1u << 30;
  limits.checkpoint_interval = std::chrono::hours(1);
  member::Checkpoints checkpoints(loop, loop, loop, *store, limits,
                                  {.sync_log = {}, .failed = [](const Error& error) { FAIL(error.message()); }});
  REQUIRE(store->apply(std::vector{put_entry(1)}));
  REQUIRE(store->disk().compact_to(directory.compacted(1), 0));
  const auto staged = directory.stage(directory.compacted(1)).value();
  const auto copy = store->open_compacted(staged.path).value();
  REQUIRE(store->apply(std::vector{put_entry(2)}));
  REQUIRE(copy->apply(std::vector{put_entry(2)}));
  checkpoints.applied(100);
  checkpoints.tick();
  while (store->disk().last_checkpoint().index != Index{2}) REQUIRE(scheduler.step());
  // The checkpoint is made, but the loop does not know it yet.
  REQUIRE(store->adopt(*copy, [&] { return directory.publish(staged); }));
  scheduler.run_for(1s);
  CHECK(checkpoints.index() == Index{1});
  CHECK(store->disk().last_checkpoint().index == Index{1});
}

TEST_CASE("if a full disk prevents the switch to the compacted copy, the old database continues and a retry succeeds") {
  const TempDir dir;
  auto directory = state::Directory::create(dir.path(), false).value();
  const auto store = open_store(directory.path());
  REQUIRE(store->apply(std::vector{put_entry(1)}));
  REQUIRE(store->disk().compact_to(directory.compacted(1), 0));
  const auto staged = directory.stage(directory.compacted(1)).value();
  const auto copy = store->open_compacted(staged.path).value();
  const auto refused = store->adopt(*copy, [] { return fail(Errc::disk_full, "no link"); });
  REQUIRE_FALSE(refused);
  CHECK(refused.error() == Errc::disk_full);
  REQUIRE(store->apply(std::vector{put_entry(2)}));
  REQUIRE(copy->apply(std::vector{put_entry(2)}));
  REQUIRE(store->adopt(*copy, [&] { return directory.publish(staged); }));
  CHECK(store->read().value().table("t").get("k") == "2");
}

TEST_CASE("a compaction is refused while another one runs or if there is not enough disk space") {
  const TempDir dir;
  Options options = small_checkpoints(dir / "data");
  {
    DB db = open(options);
    fill_and_clear(db);
    auto first = db.compact();
    auto second = db.compact();
    CHECK(first.get());
    const auto refused = second.get();
    REQUIRE_FALSE(refused);
    CHECK(refused.error() == Errc::in_use);
  }
  const auto free = std::filesystem::space(dir.path()).available;
  options.disk_reserve_bytes = free - (free >> 3) + (std::uint64_t{1} << 40);
  DB db = open(options);
  const std::uint64_t hash = hash_of(db);
  const auto refused = db.compact().get();
  REQUIRE_FALSE(refused);
  CHECK(refused.error() == Errc::disk_full);
  CHECK(hash_of(db) == hash);
  CHECK_FALSE(std::filesystem::exists(dir / "data" / "state.compact-1.tmp"));
}

TEST_CASE("a database that is closed during a compaction loses nothing") {
  const TempDir dir;
  const Options options = small_checkpoints(dir / "data");
  for (int round = 0; round < 12; ++round) {
    CAPTURE(round);
    DB db = open(options);
    if (round == 0) fill_and_clear(db);
    REQUIRE(db.command("append", {"k", "x"}).get());
    auto compacting = db.compact();
    std::this_thread::sleep_for(std::chrono::milliseconds(round));
    REQUIRE(db.close());
    const auto result = compacting.get();
    if (!result) CHECK((result.error() == Errc::shutting_down || result.error() == Errc::stopped));
    CHECK(databases_in(dir / "data") == 1);
  }
  DB db = open(options);
  CHECK(get(db, "k") == std::string(12, 'x'));
  CHECK(databases_in(dir / "data") == 1);
}

TEST_CASE("a database that an old read transaction made too large accepts commands after a compaction (G7)") {
  const TempDir dir;
  Options options = small_checkpoints(dir / "data");
  options.state_bytes_max = 6u << 20;
  DB db = open(options);
  REQUIRE(db.command("fill", {"0"}).get());
  {
    const ReadTxn old = db.read().value();
    CHECK(db.status().pinned_bytes < 1u << 20);
    // Overwrites one key again and again. Without the read transaction, the file would stay small.
    eventually([&] {
      const auto done = db.command("fill", {"0"}).get();
      if (!done) CHECK(done.error() == Errc::map_full);
      return !done;
    });
    CHECK(db.status().pinned_bytes > 4u << 20);
    CHECK(db.status().pinned_bytes < db.status().state_bytes);
    eventually([&] { return db.status().refusing.has_value(); });
    CHECK(db.status().refusing->message().find("DB::compact()") != std::string::npos);
    REQUIRE(db.compact().get());
    CHECK(db.status().pinned_bytes > 4u << 20);  // the replaced file
    CHECK(old.table("bulk").get("0"));
  }
  CHECK(db.status().pinned_bytes == 0);
  eventually([&] { return !db.status().refusing; });
  REQUIRE(db.command("fill", {"0"}).get());
}

TEST_CASE("all members can compact their databases under load, and have the same contents afterwards") {
  Cluster cluster(3, [](Options& options) { options.checkpoint_log_bytes = 64u << 10; });
  Writer writer(cluster[cluster.leader()], "k");
  for (std::size_t i = 0; i < 3; ++i) {
    const auto compacted = cluster[i].compact().get();
    if (!compacted) FAIL(compacted.error().message());
  }
  eventually([&, from = writer.written()] { return writer.written() > from + 50; });
  writer.stop();
  for (std::size_t i = 0; i < 3; ++i) {
    eventually([&] { return get(cluster[i], "k").size() >= writer.written(); });
    CHECK(hash_of(cluster[i]) == hash_of(cluster[0]));
  }
}

TEST_SUITE_END();

}  // namespace compaction_test
