// The time in the log after all clocks were ahead for one start. Three real members run in virtual time.
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include "support/temp_dir.hpp"
#include "testing/machine.hpp"

using namespace flotilla;
using namespace std::chrono_literals;

namespace {

struct AfterWrongStart {
  explicit AfterWrongStart(std::chrono::microseconds ahead) {
    commands.add("lock", [](WriteTxn& txn, const Args& args) -> Result<Bytes> {
      return txn.schedule(txn.time() + std::chrono::seconds(std::stoi(std::string(args[0]))), "unlock", {});
    });
    commands.add("unlock", [this](WriteTxn&, const Args&) -> Result<Bytes> {
      if (!unlocked) unlocked = scheduler.now();
      return Bytes();
    });
    for (const std::string host : {"10.0.0.1", "10.0.0.2", "10.0.0.3"}) {
      testing::MachineOptions options;
      options.host = host;
      options.data_dir = directory / host;
      options.cluster = {"10.0.0.1:7000", "10.0.0.2:7000", "10.0.0.3:7000"};
      options.clock_ahead = static_cast<std::uint64_t>(ahead.count());
      options.log_sink = [](LogLevel, std::string_view) {};
      all.push_back(std::make_unique<testing::Machine>(scheduler, network, options));
    }
    start_all();
    for (const auto& machine : all) {
      machine->kill();
      machine->options().clock_ahead = 0;
    }
    start_all();
  }
  void start_all() {
    for (const auto& machine : all) REQUIRE(machine->start(commands).has_value());
    scheduler.run_for(20s);
  }
  testing::Machine& leader() {
    for (const auto& machine : all) {
      if (machine->running() && machine->status().role == Role::leader) return *machine;
    }
    throw std::logic_error("no member leads");
  }
  /// Returns when the lock was taken.
  Duration lock(std::string_view seconds) {
    leader().member().command("lock", {&seconds, 1}, member::Done(Completion([](const Result<Bytes>&) {})), {});
    return scheduler.now();
  }
  Duration await_unlock() {
    REQUIRE(scheduler.run_until([this] { return unlocked.has_value(); }, 5min));
    return unlocked.value_or(Duration{});
  }

  test::TempDir directory;
  testing::SimScheduler scheduler{5};
  testing::SimNetwork network{scheduler};
  Commands commands;
  std::optional<Duration> unlocked;
  std::vector<std::unique_ptr<testing::Machine>> all;
};

}  // namespace

TEST_SUITE_BEGIN("member.time_ahead");

TEST_CASE("after a start with clocks an hour or a year ahead, a lock of 2 s lasts about 2 s") {
  for (const auto ahead : {1h, 365 * 24h}) {
    AfterWrongStart cluster(ahead);
    REQUIRE(cluster.leader().status().time_ahead > ahead - 1min);
    const Duration taken = cluster.lock("2");
    const Duration held = cluster.await_unlock() - taken;
    CHECK(held >= 2s);
    CHECK(held < 2300ms);
  }
}

TEST_CASE("the followers of an idle cluster know a time that is ahead, so the next leader goes on from there") {
  AfterWrongStart cluster(1h);
  const Duration taken = cluster.lock("90");
  cluster.scheduler.run_for(80s);
  cluster.leader().kill();
  const Duration held = cluster.await_unlock() - taken;
  CHECK(held >= 90s);
  CHECK(held < 106s);
}

TEST_CASE("a time that is ahead finds its way back, and an idle cluster then writes nothing") {
  AfterWrongStart cluster(1min);
  REQUIRE(cluster.leader().status().time_ahead > 30s);
  cluster.scheduler.run_for(10min);
  CHECK(cluster.leader().status().time_ahead == 0ms);
  const Index last = cluster.leader().status().last_index;
  cluster.scheduler.run_for(30s);
  CHECK(cluster.leader().status().last_index == last);
}

TEST_SUITE_END();
