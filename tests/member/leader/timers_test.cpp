// Timers of a cluster: their commands run once, whatever happens to the leaders. Real members run in virtual time.
#include <doctest/doctest.h>

#include <map>

#include "flotilla/model.hpp"
#include "flotilla/testing.hpp"
#include "state/apply/timer_admin.hpp"

using namespace flotilla;
using namespace std::chrono_literals;

namespace {

std::uint64_t number(std::string_view text) {
  return std::stoull(std::string(text));
}

/// `plan` starts timers that are due within 20 seconds. Each notes how late it ran, and how often.
Commands timer_commands() {
  Commands commands;
  commands.add("plan", [](WriteTxn& txn, const Args& args) -> Result<Bytes> {
    for (std::uint64_t i = 0; i < number(args[0]); ++i) {
      const LogTime due = txn.time() + std::chrono::microseconds(txn.random() % 20'000'000);
      const std::string name = std::to_string(txn.index().value) + "/" + std::to_string(i);
      txn.schedule(due, "run", {name, std::to_string(due.time_since_epoch().count())});
    }
    return Bytes();
  });
  commands.add("run", [](WriteTxn& txn, const Args& args) -> Result<Bytes> {
    const auto due = LogTime(std::chrono::microseconds(std::stoll(std::string(args[1]))));
    if (txn.time() < due) txn.table("early").put(args[0], args[1]);
    if (!txn.table("late").insert(args[0], std::to_string((txn.time() - due).count()))) {
      txn.table("twice").put(args[0], args[1]);
    }
    return Bytes();
  });
  return commands;
}

std::uint64_t size(const testing::Cluster& cluster, std::size_t member, std::string_view table) {
  const auto txn = cluster.read(member);
  return txn ? txn->table(table).size() : 0;
}

/// How late the timers ran by the time of the log, in microseconds and in order.
std::vector<std::uint64_t> delays(const testing::Cluster& cluster) {
  std::vector<std::uint64_t> late;
  const auto txn = cluster.read(0).value();
  for (const auto& [name, microseconds] : txn.table("late").all()) late.push_back(number(microseconds));
  std::sort(late.begin(), late.end());
  return late;
}

}  // namespace

TEST_SUITE_BEGIN("member.timers");

namespace reordered {
struct Old {
  int from;
  int to;
};
struct New {
  int to;
  int from;
};

template <class Transfer>
Commands program() {
  static constexpr Command<void(Transfer)> transfer{"transfer"};
  Commands commands;
  commands.add(transfer,
               [](WriteTxn&, const Transfer&) -> Result<void> { return fail(Errc::command_failed, "closed"); });
  commands.add(Command<void()>{"plan"}, [](WriteTxn& txn) { txn.schedule_after(0s, transfer({1, 2})); });
  return commands;
}
}  // namespace reordered

TEST_CASE("a failed timer is not retried if its arguments have come to mean something else") {
  testing::Cluster cluster(reordered::program<reordered::Old>(), {.members = 1});
  REQUIRE(cluster.command(0, "plan", {}));
  REQUIRE(cluster.run_until([&] { return !cluster.status(0).failed_timers.empty(); }));
  cluster.close(0);
  cluster.set_program(0, reordered::program<reordered::New>());
  REQUIRE(cluster.start(0));
  REQUIRE(cluster.settle());
  const auto page = state::failed_timer_page(cluster.read(0).value(), "", "");
  const auto retried =
      cluster.command(0, state::failed_timers_command, {"retry", "0", encode_value(page.timers.at(0))});
  REQUIRE(!retried);
  CHECK(retried.error().message().find("since the timer failed") != std::string::npos);
  CHECK(cluster.status(0).failed_timers.size() == 1);
}

TEST_CASE("each timer runs once and not early, while members crash and lose each other") {
  for (std::uint64_t seed = 1; seed <= 2; ++seed) {
    CAPTURE(seed);
    testing::Cluster cluster(timer_commands(), {.seed = seed});
    std::uint64_t planned = 0;
    for (int i = 0; i < 20; ++i) {
      cluster.run_with_faults(1s);
      const std::size_t member = cluster.random() % cluster.size();
      cluster.command(member, "plan", {"50"}, [&](const Result<Bytes>& result) { planned += result ? 50 : 0; });
    }
    cluster.run_with_faults(10s);
    REQUIRE(cluster.settle());
    cluster.run_for(21s);
    const Result<void> agreed = cluster.settle();
    if (!agreed) FAIL(agreed.error().message());
    // A call whose outcome is unknown may have started its timers.
    CHECK(planned > 0);
    CHECK(size(cluster, 0, "late") >= planned);
    CHECK(size(cluster, 0, "late") % 50 == 0);
    CHECK(size(cluster, 0, "early") == 0);
    CHECK(size(cluster, 0, "twice") == 0);
  }
}

TEST_CASE("while the cluster is well, a timer is a few milliseconds late") {
  testing::Cluster cluster(timer_commands());
  REQUIRE(cluster.command(0, "plan", {"1000"}));
  cluster.run_for(21s);
  const std::vector<std::uint64_t> late = delays(cluster);
  REQUIRE(late.size() == 1000);
  CHECK(late[990] < 10'000);
}

TEST_CASE("timers enter the log in time, and once, while no majority answers for a moment") {
  testing::Cluster cluster(timer_commands());
  REQUIRE(cluster.command(0, "plan", {"1000"}));
  const std::size_t leader = cluster.leader().value();
  const Index before = cluster.status(leader).last_index;
  for (int second = 0; second < 21; ++second) {
    for (std::size_t member = 0; member < cluster.size(); ++member) {
      if (member != leader) cluster.pause(member, 300ms);
    }
    cluster.run_for(1s);
  }
  const std::vector<std::uint64_t> late = delays(cluster);
  REQUIRE(late.size() == 1000);
  CHECK(late[990] < 30'000);  // a tick has 20 ms
  CHECK(cluster.leader() == leader);
  CHECK(cluster.status(leader).last_index - before < 1050);
}

TEST_CASE("timers wait for a voter that lacks their command, and others run meanwhile") {
  Commands old = timer_commands();
  Commands current = timer_commands();
  current.add("new", [](WriteTxn& txn, const Args&) -> Result<Bytes> {
    txn.table("new").put(std::to_string(txn.index().value), "");
    return Bytes();
  });
  const auto both = [](WriteTxn& txn, const Args&) -> Result<Bytes> {
    for (int i = 0; i < 1100; ++i) txn.schedule(txn.time(), "new", {});
    txn.schedule(txn.time(), "run", {"x", "0"});
    return Bytes();
  };
  old.add("both", both);
  current.add("both", both);
  testing::Cluster cluster(old);
  REQUIRE(cluster.command(0, "both", {}));
  cluster.run_for(5s);
  CHECK(size(cluster, 0, "late") == 1);
  CHECK(cluster.status(*cluster.leader()).timers_overdue > 4s);
  for (std::size_t member = 0; member < cluster.size(); ++member) {
    CHECK(size(cluster, 0, "new") == 0);
    cluster.close(member);
    cluster.set_program(member, current);
    REQUIRE(cluster.start(member));
    REQUIRE(cluster.run_until([&] { return cluster.leader().has_value(); }));
    cluster.run_for(2s);
  }
  CHECK(size(cluster, 0, "new") == 1100);
  CHECK(cluster.status(*cluster.leader()).timers_overdue == 0s);
}

TEST_CASE("timers stop waiting for a voter that got their command, although other timers leave no pause") {
  Commands old = timer_commands();
  old.add("crowd", [](WriteTxn& txn, const Args&) -> Result<Bytes> {
    txn.schedule(txn.time() + 50ms, "new", {});
    for (int i = 0; i < 15'000; ++i) txn.schedule(txn.time() + i * 200us, "run", {std::to_string(i), "0"});
    return Bytes();
  });
  Commands current = old;
  current.add("new", [](WriteTxn& txn, const Args&) -> Result<Bytes> {
    txn.table("new").put("ran", "");
    return Bytes();
  });
  testing::Cluster cluster(current);
  const std::size_t leader = cluster.leader().value();
  const auto restart_follower = [&](const Commands& program) {
    cluster.close((leader + 1) % 3);
    cluster.set_program((leader + 1) % 3, program);
    REQUIRE(cluster.start((leader + 1) % 3));
  };
  restart_follower(old);
  cluster.run_for(2s);
  REQUIRE(cluster.command(leader, "crowd", {}));
  cluster.run_for(300ms);
  REQUIRE(size(cluster, leader, "new") == 0);
  restart_follower(current);
  cluster.run_for(2s);
  REQUIRE(size(cluster, leader, "late") < 15'000);
  CHECK(size(cluster, leader, "new") == 1);
}

TEST_CASE("an idle leader runs a waiting timer as soon as the last voter has its command") {
  Commands old;
  old.add("soon",
          [](WriteTxn& txn, const Args&) -> Result<Bytes> { return txn.schedule(txn.time(), "new", {"timer"}); });
  Commands current = old;
  current.add("new", [](WriteTxn& txn, const Args& args) -> Result<Bytes> {
    txn.table(args[0]).put("ran", "");
    return Bytes();
  });
  // A busy leader tries again once a second, which can be in time for only one of these.
  for (const auto waited : {2000ms, 2500ms}) {
    CAPTURE(waited.count());
    testing::Cluster cluster(current);
    const std::size_t leader = cluster.leader().value();
    const auto restart_follower = [&](const Commands& program) {
      cluster.close((leader + 1) % 3);
      cluster.set_program((leader + 1) % 3, program);
      REQUIRE(cluster.start((leader + 1) % 3));
    };
    restart_follower(old);
    cluster.run_for(2s);
    REQUIRE(cluster.command(leader, "soon", {}));
    cluster.run_for(waited);
    REQUIRE(size(cluster, leader, "timer") == 0);
    restart_follower(current);
    for (int calls = 0; !cluster.command(leader, "new", {"call"}); ++calls) {
      REQUIRE(calls < 1000);
      cluster.run_for(10ms);
    }
    cluster.run_for(200ms);
    CHECK(size(cluster, leader, "timer") == 1);
  }
}

TEST_CASE("a leader that is elected again runs a timer whose entry it has lost") {
  const auto soon = [](WriteTxn& txn, const Args&) -> Result<Bytes> {
    txn.schedule(txn.time() + 200ms, "run", {"x", "0"});
    return Bytes();
  };
  Commands current = timer_commands();
  Commands old;
  current.add("soon", soon);
  old.add("soon", soon);
  testing::Cluster cluster(current);
  const std::size_t first = cluster.leader().value();
  const std::size_t others[] = {(first + 1) % 3, (first + 2) % 3};
  REQUIRE(cluster.command(first, "soon", {}));
  const Index appended = cluster.status(first).last_index + 101;
  cluster.isolate(first);
  // These entries are lost as well, so the log will not reach the index of the timer's entry again.
  for (int i = 0; i < 100; ++i) cluster.command(first, "plan", {"0"}, {}, {.timeout = 1s});
  // The next leader must not run the timer, so the other members lack its command for a while.
  const auto restart = [&](std::size_t member, const Commands& program) {
    cluster.kill(member);
    cluster.set_program(member, program);
    REQUIRE(cluster.start(member));
  };
  for (const std::size_t member : others) restart(member, old);
  cluster.run_for(10s);
  REQUIRE(cluster.status(first).last_index == appended);
  cluster.reconnect();
  cluster.run_for(5s);
  REQUIRE(cluster.status(first).last_index < appended);
  for (int elections = 0; cluster.leader() != first; ++elections) {
    REQUIRE(elections < 20);
    cluster.pause(cluster.leader().value(), 4s);
    cluster.run_for(5s);
  }
  REQUIRE(size(cluster, first, "late") == 0);
  for (const std::size_t member : others) {
    restart(member, current);
    cluster.run_for(2s);
  }
  CHECK(cluster.leader() == first);
  CHECK(size(cluster, first, "late") == 1);
}

TEST_CASE("a timer in the past does not wait for the end of a long backlog") {
  Commands commands = timer_commands();
  commands.add("crowd", [](WriteTxn& txn, const Args&) -> Result<Bytes> {
    txn.schedule(txn.time() - 1s, "hurry", {});
    for (int i = 0; i < 10'000; ++i) txn.schedule(txn.time(), "run", {std::to_string(i), "0"});
    return Bytes();
  });
  commands.add("hurry",
               [](WriteTxn& txn, const Args&) -> Result<Bytes> { return txn.schedule(txn.time() - 1s, "count", {}); });
  commands.add("count", [](WriteTxn& txn, const Args&) -> Result<Bytes> {
    if (txn.table("late").size() < 5000) txn.table("in time").put("ran", "");
    return Bytes();
  });
  testing::Cluster cluster(commands);
  cluster.run_for(2s);
  REQUIRE(cluster.command(0, "crowd", {}));
  cluster.run_for(3s);
  CHECK(size(cluster, 0, "in time") == 1);
}

TEST_CASE("an idle member that is alone ticks once per second, and its timers still run on time") {
  testing::Cluster cluster(timer_commands(), {.members = 1});
  const auto ticks_in = [&](std::chrono::milliseconds span) {
    int ticks = 0;
    for (const auto end = cluster.now() + span; cluster.now() < end;) {
      const auto before = cluster.status(0).leader_known_for;
      cluster.run_for(5ms);
      ticks += cluster.status(0).leader_known_for != before;
    }
    return ticks;
  };
  cluster.run_for(2s);
  CHECK(ticks_in(10s) <= 11);
  for (int i = 0; i < 10; ++i) {
    REQUIRE(cluster.command(0, "plan", {"1"}));
    CHECK(ticks_in(200ms) >= 9);
    cluster.run_for(23s);
  }
  REQUIRE(delays(cluster).size() == 10);
  CHECK(delays(cluster).back() < 10'000);
}

TEST_SUITE_END();
