#include "member/storage/checkpoints.hpp"

#include <doctest/doctest.h>

#include "member/apply/applier.hpp"
#include "member/storage/compaction.hpp"
#include "support/confirmed.hpp"
#include "support/options.hpp"
#include "support/store_fixture.hpp"
#include "testing/files/faulty_file.hpp"
#include "testing/sim_loop.hpp"

using namespace flotilla;
using flotilla::member::Checkpoints;

namespace {

using namespace std::chrono_literals;

/// With them, no checkpoint is due.
Options never() {
  Options options;
  options.checkpoint_log_bytes = options.checkpoint_growth_bytes = 1u << 30;
  options.checkpoint_interval = std::chrono::hours(24);
  return options;
}

/// A store and its checkpoints, with a tick every 100 ms.
class Rig {
 public:
  explicit Rig(Options limits) : limits_(std::move(limits)) {
    checkpoints_ = std::make_unique<Checkpoints>(
        loop_, loop_, loop_, *store_, limits_,
        Checkpoints::Events{.sync_log = {}, .failed = [this](const Error& error) { faults_.push_back(error); }});
  }

  void apply(std::size_t bytes, std::uint64_t log_bytes) {
    const std::uint64_t index = store_->applied_index().value + 1;
    const raft::Entry entry = test::command_entry(index, "put", {std::to_string(index), std::string(bytes, 'x')});
    REQUIRE(store_->apply({&entry, 1}));
    checkpoints_->applied(log_bytes);
  }
  /// Lets `time` pass and returns the index of the newest checkpoint.
  std::uint64_t after(Duration time) {
    for (Duration passed{}; passed < time; passed += 100ms) {
      checkpoints_->tick();
      scheduler_.run_for(100ms);
    }
    CHECK(checkpoints_->index() == store_->disk().last_checkpoint().index);
    return checkpoints_->index().value;
  }
  const std::vector<Error>& faults() const { return faults_; }
  files::FaultyFileSystem& files() { return files_; }

 private:
  const Options limits_;
  test::TempDir dir_;
  files::FaultyFileSystem files_{files::posix_file_system()};
  testing::SimScheduler scheduler_;
  testing::SimLoop loop_{scheduler_};
  std::unique_ptr<state::Store> store_ = test::open_store(dir_ / "state", files_);
  std::unique_ptr<Checkpoints> checkpoints_;
  std::vector<Error> faults_;
};

}  // namespace

TEST_SUITE_BEGIN("member.checkpoints");

TEST_CASE("a checkpoint that waits for the log or the journal does not keep a closed database open") {
  const test::TempDir dir;
  testing::SimScheduler scheduler;
  testing::SimLoop loop(scheduler);
  const auto store = test::open_store(dir / "state", files::posix_file_system());
  const raft::Entry entry = test::command_entry(1, "put", {"key", "value"});
  REQUIRE(store->apply({&entry, 1}));
  const Options options = never();
  std::function<void()> waiting;
  Checkpoints checkpoints(loop, loop, loop, *store, options,
                          {.sync_log = [&](std::function<void()> then) { waiting = std::move(then); }, .failed = {}});
  checkpoints.take([](const Result<void>&) {});
  scheduler.run_for(1s);
  REQUIRE(static_cast<bool>(waiting));
  checkpoints.stop(Error(Errc::shutting_down));
  store->close();
  CHECK_NOTHROW(test::open_store(dir / "state", files::posix_file_system()));
}

TEST_CASE("a checkpoint is made when the log has grown by checkpoint_log_bytes since the last one") {
  Options limits = never();
  limits.checkpoint_log_bytes = 1000;
  Rig rig(limits);
  rig.apply(10, 999);
  CHECK(rig.after(1min) == 0);
  rig.apply(10, 1);
  CHECK(rig.after(1s) == 2);
  rig.apply(10, 999);
  CHECK(rig.after(1min) == 2);
  rig.apply(10, 500);
  CHECK(rig.after(1s) == 4);
}

TEST_CASE("a checkpoint is made when the database file has grown by checkpoint_growth_bytes since the last one") {
  Options limits = never();
  limits.checkpoint_growth_bytes = 1u << 20;
  Rig rig(limits);
  rig.apply(900'000, 1);
  CHECK(rig.after(1min) == 0);
  rig.apply(300'000, 1);
  CHECK(rig.after(1s) == 2);
  rig.apply(10'000, 1);
  CHECK(rig.after(1min) == 2);
}

TEST_CASE("a checkpoint is made after the interval if anything was applied since the last one") {
  Options limits = never();
  limits.checkpoint_interval = 30s;
  Rig rig(limits);
  CHECK(rig.after(1min) == 0);
  rig.apply(10, 1);
  CHECK(rig.after(1s) == 1);
  rig.apply(10, 1);
  CHECK(rig.after(20s) == 1);
  CHECK(rig.after(20s) == 2);
}

TEST_CASE("a checkpoint that cannot be written stops the member, and the previous checkpoint stays valid (E6)") {
  Options limits = never();
  limits.checkpoint_log_bytes = 1;
  Rig rig(limits);
  rig.apply(10, 1);
  CHECK(rig.after(1s) == 1);
  CHECK(rig.faults().empty());
  rig.files().set_fault({.at = 0, .from_then_on = true});
  rig.apply(10, 1);
  CHECK(rig.after(1s) == 1);
  REQUIRE_FALSE(rig.faults().empty());
  CHECK(rig.faults().front() == Errc::io_error);
}

namespace {

/// A store whose apply and checkpoints run on separate executors, as in a member, with a tick every 20 ms.
class Busy {
 public:
  explicit Busy(std::uint64_t growth_bytes, const state::buffer::Limits& buffer = {})
      : store_(state::Store::open({.directory = dir_ / "state", .map_size = 1u << 30, .sync = false, .buffer = buffer},
                                  test::test_commands())
                   .value()) {
    options_.checkpoint_growth_bytes = growth_bytes;
    options_.batch_entries_max = 16;
    options_.batch_bytes_max = 1u << 20;
    const auto failed = [](const Error& error) { FAIL(error.message()); };
    checkpoints_ = std::make_unique<Checkpoints>(loop_, apply_, writer_, *store_, options_,
                                                 Checkpoints::Events{.sync_log = {}, .failed = failed});
    applier_ = std::make_unique<member::Applier>(
        loop_, apply_, *store_, calls_, options_,
        member::Applier::Events{
            .applied = [this](const auto& report) { checkpoints_->applied(counts_log ? report.bytes : 0); },
            .full = [](const std::optional<Error>& why) { CHECK_FALSE(why); },
            .failed = failed,
            .hold_back = [this] { return checkpoints_->holds_back_apply(); }});
  }

  bool counts_log = false;
  std::uint64_t stride = 1;  ///< between two keys
  /// Submits `count` entries. Each replaces one of `keys` values with a value of `bytes` bytes.
  void submit(std::uint64_t count, std::size_t bytes, std::uint64_t keys) {
    const std::string value(bytes, 'x');
    std::vector<raft::Entry> entries;
    for (; count > 0; --count) {
      ++last_;
      entries.push_back(test::command_entry(last_, "put", {std::to_string(last_ * stride % keys), value}));
      entries.back().time = static_cast<std::uint64_t>(scheduler_.now() / 1us);
    }
    test::submit_confirmed(*applier_, std::move(entries));
  }
  void run_for(Duration time) {
    for (Duration passed{}; passed < time; passed += 20ms) {
      checkpoints_->tick();
      if (applier_->held_back()) applier_->retry();
      scheduler_.run_for(20ms);
    }
  }
  /// Begins a checkpoint and pauses the disk, so that it is not finished during `time`.
  void stall_disk(Duration time) {
    scheduler_.pause(&writer_, scheduler_.now() + time);
    submit(1, 1, 1);
    checkpoints_->hasten();
    run_for(100ms);
  }
  void pause_disk(Duration time) { scheduler_.pause(&writer_, scheduler_.now() + time); }
  Status status() const {
    Status status;
    checkpoints_->report(status);
    return status;
  }
  bool done() const { return store_->applied_index() == Index{last_}; }
  state::Store& store() { return *store_; }

 private:
  test::TempDir dir_;
  testing::SimScheduler scheduler_;
  testing::SimLoop loop_{scheduler_};
  testing::SimLoop apply_{scheduler_};
  testing::SimLoop writer_{scheduler_};
  Options options_ = never();
  member::Calls calls_{1, options_};
  std::unique_ptr<state::Store> store_;
  std::unique_ptr<Checkpoints> checkpoints_;
  std::unique_ptr<member::Applier> applier_;
  std::uint64_t last_ = 0;
};

}  // namespace

TEST_CASE("apply pauses while a slow checkpoint lets the database file grow, and continues afterwards") {
  constexpr std::uint64_t growth = 1u << 20;
  Busy busy(growth);
  for (int round = 0; round < 3; ++round) {
    CAPTURE(round);
    busy.stall_disk(1min);
    busy.submit(1000, 10'000, 10);
    busy.run_for(50s);
    CHECK_FALSE(busy.done());
    CHECK(busy.store().disk().file_bytes() < 5 * growth);
    busy.run_for(2min);
    CHECK(busy.done());
    CHECK(busy.store().disk().file_bytes() < 5 * growth);
  }
}

TEST_CASE("a full write buffer gets a checkpoint, and apply is never more than two layers ahead of the last one") {
  Busy busy(512u << 20, {256u << 10});
  for (const std::uint64_t burst : {300, 1000}) {
    busy.pause_disk(10s);
    busy.submit(burst, 1000, 10);
    busy.run_for(1s);
    busy.submit(1000, 1000, 10);
    busy.run_for(5s);
    CHECK(busy.store().applied_index() - busy.status().checkpoint_index < 2 * 256);
    CHECK(busy.status().buffered_bytes > 256u << 10);
    busy.run_for(10s);
    CHECK(busy.done());
  }
}

TEST_CASE("an automatic buffer is flushed soon after the last command, and needs a checkpoint only if it is large") {
  for (const int ticks : {3, 100}) {
    CAPTURE(ticks);
    Busy busy(512u << 20, {.bytes = 64u << 20, .automatic = {{[] { return std::uint64_t{1} << 32; }, 256u << 10}}});
    busy.stride = 7919;
    for (int tick = 0; tick < ticks; ++tick) {
      busy.submit(100, 100, 100'000);
      busy.run_for(20ms);
    }
    REQUIRE(busy.status().buffered_bytes > 0);
    const Index before = busy.status().checkpoint_index;
    busy.run_for(200ms);
    CHECK(busy.status().buffered_bytes == 0);
    CHECK((busy.status().checkpoint_index > before) == (ticks == 100));
  }
}

TEST_CASE("an automatic buffer that scans do not want is emptied by the checkpoint thread, not by a command") {
  Busy busy(512u << 20, {.bytes = 64u << 20, .automatic = {{[] { return std::uint64_t{1} << 32; }, 256u << 10}}});
  busy.stride = 7919;
  const auto write_for = [&](int ticks, int scans) {
    for (int tick = 0; tick < ticks; ++tick) {
      busy.submit(100, 100, 100'000);
      busy.run_for(20ms);
      const ReadTxn txn = busy.store().read().value();
      for (int scan = 0; scan < scans; ++scan) REQUIRE(std::ranges::distance(txn.table("t").all()) > 0);
    }
  };
  write_for(60, 0);
  const std::uint64_t buffered = busy.status().buffered_bytes;
  REQUIRE(buffered > 500'000);
  busy.pause_disk(1s);
  write_for(20, 2);
  CHECK(busy.store().disk().buffer_usage().is_retiring);
  CHECK(busy.status().buffered_bytes > buffered);
  write_for(60, 2);
  CHECK(busy.done());
  CHECK(busy.store().disk().buffer_usage().layer_bytes == 0);
}

TEST_CASE("the file of a small database stays small when its rows are overwritten many times") {
  Busy busy(512u << 20);
  for (int round = 0; round < 20; ++round) {
    busy.submit(5000, 100, 100);
    busy.run_for(1s);
    REQUIRE(busy.done());
  }
  CHECK(busy.store().disk().file_bytes() < 14'000'000);
}

TEST_CASE("a checkpoint is a copy only if more pages were replaced than the database has") {
  Busy busy(512u << 20);
  const auto is_copy_after = [&](std::uint64_t entries) {
    busy.submit(entries, 100, 100);
    busy.run_for(1s);
    busy.stall_disk(0s);
    return busy.store().disk().last_checkpoint().copy != 0;
  };
  CHECK_FALSE(is_copy_after(10));
  CHECK(is_copy_after(50'000));
  CHECK(is_copy_after(5000));  // although no page was kept from being reused
  CHECK_FALSE(is_copy_after(10));
}

TEST_CASE("an idle member compacts a database file that is nearly all free, but not again soon afterwards") {
  test::TempDir dir;
  testing::SimScheduler scheduler;
  testing::SimLoop loop{scheduler};
  const auto store = test::open_store(dir / "state");
  const Options usual;
  member::IdleCompaction compaction(loop, *store, usual);
  std::uint64_t index = 0;
  const auto apply = [&](std::string_view command, std::vector<std::string_view> args) {
    const raft::Entry entry = test::command_entry(++index, command, args);
    REQUIRE(store->apply({&entry, 1}));
  };
  const auto due_within = [&](Duration time) {
    bool due = false;
    for (const Duration end = loop.now() + time; loop.now() < end; scheduler.run_for(1s))
      due = due || compaction.due({});
    return due;
  };
  CHECK_FALSE(due_within(1min));
  apply("put", {"large", std::string(40u << 20, 'x')});
  CHECK_FALSE(due_within(1min));  // the file is full
  apply("remove", {"large"});
  for (int second = 0; second < 20; ++second) {
    for (int i = 0; i < 1100; ++i) apply("put", {"k", "v"});
    CHECK_FALSE(due_within(1s));  // the member is busy
  }
  CHECK(due_within(1min));
  CHECK_FALSE(due_within(5min));
}

TEST_CASE("a member whose file has just grown is not idle, even if it has applied few entries") {
  test::TempDir dir;
  testing::SimScheduler scheduler;
  testing::SimLoop loop{scheduler};
  const auto store = test::open_store(dir / "state");
  const Options usual;
  member::IdleCompaction compaction(loop, *store, usual);
  for (const raft::Entry& entry : {test::command_entry(1, "put", {"large", std::string(40U << 20U, 'x')}),
                                   test::command_entry(2, "remove", {"large"})})
    REQUIRE(store->apply({&entry, 1}));
  CHECK_FALSE(compaction.due({}));
  scheduler.run_for(11s);
  CHECK(compaction.due({}));
}

TEST_CASE("a member whose map is smaller than map_size compacts before the database outgrows it") {
  test::TempDir dir;
  testing::SimScheduler scheduler;
  testing::SimLoop loop{scheduler};
  const state::StoreOptions small{.directory = dir / "state", .map_size = 1u << 20, .sync = false};
  const auto store = state::Store::open(small, test::test_commands()).value();
  const Options larger;
  const Options same{.map_size = store->disk().map_bytes()};
  for (std::uint64_t index = 1; store->disk().file_bytes() <= store->disk().map_bytes() / 2; ++index) {
    CHECK_FALSE(member::IdleCompaction(loop, *store, larger).due({}));
    const raft::Entry entry = test::command_entry(index, "put", {std::to_string(index), std::string(8u << 20, 'x')});
    REQUIRE(store->apply({&entry, 1}));
  }
  CHECK(member::IdleCompaction(loop, *store, larger).due({}));
  CHECK_FALSE(member::IdleCompaction(loop, *store, same).due({}));
}

TEST_CASE("a checkpoint counts only after the log is synced up to its index (E9)") {
  test::TempDir dir;
  testing::SimScheduler scheduler;
  testing::SimLoop loop{scheduler};
  const auto store = test::open_store(dir / "state");
  std::vector<std::function<void()>> waiting;
  Options limits = never();
  limits.checkpoint_log_bytes = 1;
  Checkpoints checkpoints(
      loop, loop, loop, *store, limits,
      Checkpoints::Events{.sync_log = [&](std::function<void()> then) { waiting.push_back(std::move(then)); },
                          .failed = [](const Error&) {}});
  const raft::Entry entry{.term = Term{1}, .index = Index{1}, .type = raft::EntryType::noop};
  REQUIRE(store->apply({&entry, 1}));
  checkpoints.applied(10);
  checkpoints.tick();
  scheduler.run_for(1s);
  CHECK(store->disk().last_checkpoint().index == Index{0});
  REQUIRE(waiting.size() == 1);
  waiting[0]();
  scheduler.run_for(1s);
  CHECK(store->disk().last_checkpoint().index == Index{1});
}

TEST_CASE("a requested checkpoint includes everything applied so far, even if another one is running") {
  test::TempDir dir;
  testing::SimScheduler scheduler;
  testing::SimLoop loop{scheduler};
  const auto store = test::open_store(dir / "state");
  std::vector<std::function<void()>> syncs;
  const Options limits = never();
  Checkpoints checkpoints(
      loop, loop, loop, *store, limits,
      Checkpoints::Events{.sync_log = [&](std::function<void()> then) { syncs.push_back(std::move(then)); },
                          .failed = [](const Error&) {}});
  std::vector<std::optional<Result<void>>> results(3);
  // Applies an entry and asks for a checkpoint, which then waits for the log.
  const auto request = [&](std::uint64_t index) {
    const raft::Entry entry{.term = Term{1}, .index = Index{index}, .type = raft::EntryType::noop};
    REQUIRE(store->apply({&entry, 1}));
    checkpoints.take([&results, index](Result<void> result) { results[index - 1] = std::move(result); });
    scheduler.run_for(1s);
  };
  const auto sync = [&](std::size_t count) {
    REQUIRE(syncs.size() == count);
    syncs.back()();
    scheduler.run_for(1s);
    checkpoints.tick();
    scheduler.run_for(1s);
  };
  request(1);
  request(2);
  sync(1);
  CHECK(results[0]);
  CHECK_FALSE(results[1]);
  sync(2);
  REQUIRE(results[1]);
  CHECK(*results[1]);
  CHECK(store->disk().last_checkpoint().index == Index{2});
  request(3);
  checkpoints.stop(Error(Errc::shutting_down));
  REQUIRE(results[2]);
  CHECK(results[2]->error() == Errc::shutting_down);
}

TEST_CASE("a hastened checkpoint makes the pages available that the last command has freed") {
  const test::TempDir dir;
  Commands commands;
  // With its reserve, the map has room for two copies of these values, but not for three.
  commands.add_removing("rewrite", [](WriteTxn& txn, const Args& args) -> Result<Bytes> {
    const std::string value(16'000, args[0].at(0));
    for (int key = 0; key < 2'500; ++key) txn.table("t").put(std::to_string(key), value);
    return Bytes();
  });
  const auto store =
      state::Store::open({.directory = dir / "state", .map_size = 48u << 20, .sync = false}, commands).value();
  const auto rewrite = [&](std::string_view letter) {
    const raft::Entry entry = test::command_entry(store->applied_index().value + 1, "rewrite", {letter});
    return store->apply({&entry, 1});
  };
  testing::SimScheduler scheduler;
  testing::SimLoop loop{scheduler};
  const Options limits = never();
  Checkpoints checkpoints(loop, loop, loop, *store, limits,
                          {.sync_log = {}, .failed = [](const Error& error) { FAIL(error.message()); }});
  REQUIRE(rewrite("a"));
  REQUIRE(rewrite("b"));
  REQUIRE(rewrite("c").error() == Errc::map_full);
  checkpoints.hasten();
  checkpoints.tick();
  scheduler.run_for(1s);
  CHECK(rewrite("c"));
}

TEST_CASE("a database grows less between two checkpoints if its disk has little room") {
  const test::TempDir dir;
  const auto store = test::open_store(dir / "state", files::posix_file_system());
  const raft::Entry entry = test::command_entry(1, "put", {"k", std::string(4u << 20, 'x')});
  REQUIRE(store->apply({&entry, 1}));
  Options options;
  options.disk_reserve_bytes = 1;
  CHECK(store->disk().growth_allowed(options) >= 8u << 20);
  options.disk_reserve_bytes = std::size_t{1} << 60;
  CHECK(store->disk().growth_allowed(options) == 4u << 20);
}

TEST_SUITE_END();
