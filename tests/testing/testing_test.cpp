// Tests of what an application uses to test its own commands.
#include "flotilla/testing.hpp"

#include <doctest/doctest.h>

#include <atomic>
#include <chrono>
#include <ctime>
#include <string>

#include "flotilla/standard.hpp"

using namespace flotilla;
using namespace std::chrono_literals;
using testing::Cluster;
using testing::Scratch;

namespace {

bool mentions(const Error& error, std::string_view part) {
  return error.message().find(part) != std::string::npos;
}

Commands with(CommandFn run) {
  return Commands(standard_commands()).add("try", std::move(run));
}

/// A command that writes the number of times it has run in this process.
Commands counting() {
  return with([count = std::make_shared<int>(0)](WriteTxn& txn, const Args&) -> Result<Bytes> {
    txn.table("t").put("runs", std::to_string(++*count));
    return Bytes("done");
  });
}

}  // namespace

TEST_CASE("a scratch database runs commands and shows their writes") {
  Scratch scratch(standard_commands());
  CHECK(scratch.command("put", {"accounts", "alice", "90"}).has_value());
  CHECK(scratch.writes() == std::vector<Write>{{Write::Operation::put, "accounts", "alice", "90"}});
  CHECK(scratch.get("accounts", "alice") == "90");
  CHECK(scratch.get("accounts", "bob") == std::nullopt);
  CHECK(scratch.command("no such command", {}).error() == Errc::unknown_command);
  CHECK(scratch.writes().empty());
  const ReadTxn txn = scratch.read();
  CHECK(txn.table("accounts").size() == 1);
  CHECK(scratch.run_again().has_value());
}

TEST_CASE("a scratch database runs the newest version, and undoes what fails") {
  Commands commands;
  commands.add("set", [](WriteTxn&, const Args&) -> Result<Bytes> { return Bytes("old"); });
  commands.add("set", 2, [](WriteTxn& txn, const Args& args) -> Result<Bytes> {
    txn.table("t").put("k", args[0]);
    if (args[0] == "bad") return fail(Errc::command_failed, "refused");
    return Bytes("new");
  });
  Scratch scratch(commands);
  CHECK(scratch.command("set", {"good"}).value() == "new");
  CHECK(scratch.command("set", {"bad"}).error().message() == "refused");
  CHECK(scratch.writes().empty());
  CHECK(scratch.get("t", "k") == "good");
  CHECK(scratch.run_again().has_value());
}

TEST_CASE("the time of a scratch database passes only with its commands and on request") {
  Scratch scratch(with(
      [](WriteTxn& txn, const Args&) -> Result<Bytes> { return std::to_string(txn.time().time_since_epoch() / 1ms); }));
  const long first = std::stol(scratch.command("try", {}).value());
  REQUIRE(scratch.pass_time(24h));
  CHECK(std::stol(scratch.command("try", {}).value()) == first + 24 * 3'600'000 + 1);
}

TEST_CASE("a scratch database runs timers when their time has come, and tells why one failed") {
  Commands commands = standard_commands();
  commands.add("later", [](WriteTxn& txn, const Args& args) -> Result<Bytes> {
    return txn.schedule(txn.time() + 1h, args[0], {"t", "k", "v"});
  });
  commands.add("refuse",
               [](WriteTxn&, const Args&) -> Result<Bytes> { return fail(Errc::command_failed, "on purpose"); });
  Scratch scratch(commands);
  REQUIRE(scratch.command("later", {"put"}));
  REQUIRE(scratch.pass_time(59min));
  CHECK_FALSE(scratch.get("t", "k"));
  REQUIRE(scratch.pass_time(2min));
  CHECK(scratch.get("t", "k") == "v");
  CHECK(scratch.writes().size() == 1);
  REQUIRE(scratch.command("later", {"refuse"}));
  CHECK(scratch.pass_time(2h).error().message() == "a timer ran 'refuse': on purpose");
  REQUIRE(scratch.command("later", {"no such command"}));
  CHECK(scratch.pass_time(2h).error() == Errc::unknown_command);
  CHECK(scratch.run_again());
}

TEST_CASE("running again finds a command that is refused only the second time") {
  int runs = 0;
  Scratch scratch(with([&](WriteTxn& txn, const Args&) -> Result<Bytes> {
    txn.table("t").put("k", "v");
    if (runs++ > 0) txn.table("t").put("", "an empty key is not allowed");
    return Bytes("done");
  }));
  REQUIRE(scratch.command("try", {}));
  CHECK(scratch.run_again().error() == Errc::diverged);
}

TEST_CASE("running again finds a global variable, the clock and an address") {
  const auto difference = [](const Commands& commands) {
    Scratch scratch(commands);
    scratch.command("put", {"accounts", "alice", "90"}).value();
    for (int i = 0; i < 3; ++i) scratch.command("try", {"with", "words"}).value();
    const Result<void> same = scratch.run_again();
    REQUIRE(!same.has_value());
    CHECK(same.error() == Errc::diverged);
    CHECK(mentions(same.error(), "'try'"));
    CHECK(mentions(same.error(), "entry 3"));
    CHECK(mentions(same.error(), "\"with\", \"words\""));
    return same.error().message();
  };
  const std::string counted = difference(counting());
  CHECK(counted.find("the first run wrote \"1\" to key \"runs\" of table \"t\", and another run wrote \"4\"") !=
        std::string::npos);
  difference(with([](WriteTxn&, const Args&) -> Result<Bytes> { return std::to_string(std::time(nullptr)); }));
  difference(with([](WriteTxn&, const Args&) -> Result<Bytes> {
    static std::vector<std::unique_ptr<int>> kept;
    kept.push_back(std::make_unique<int>(1));
    return std::to_string(reinterpret_cast<std::uintptr_t>(kept.back().get()));
  }));
}

TEST_CASE("a simulated cluster runs commands in virtual time") {
  Cluster cluster(standard_commands());
  REQUIRE(cluster.leader());
  CHECK(cluster.command(1, "put", {"accounts", "alice", "90"}).has_value());
  CHECK(cluster.command(1, "put", {"accounts", "large", std::string(7u << 20, 'x')}).has_value());
  CHECK(cluster.get(1, "accounts", "alice").value() == "90");
  cluster.run_for(1h);
  for (std::size_t i = 0; i < cluster.size(); ++i) CHECK(cluster.get(i, "accounts", "alice").value() == "90");
  CHECK(cluster.now() > 1h);
}

TEST_CASE("faults end no acknowledged command, and the same seed does the same") {
  const Commands commands = with([](WriteTxn& txn, const Args&) -> Result<Bytes> {
    const int next = std::stoi(Bytes(txn.table("t").get("n").value_or("0"))) + 1;
    txn.table("t").put("n", std::to_string(next));
    return std::to_string(next);
  });
  const auto course = [&commands](std::uint64_t seed) {
    Cluster cluster(commands, {.seed = seed});
    std::string answers;
    int succeeded = 0;
    std::function<void()> client = [&] {
      cluster.command(cluster.random() % cluster.size(), "try", {}, [&](const Result<Bytes>& result) {
        succeeded += result.has_value() ? 1 : 0;
        answers += (result ? *result : result.error().message()) + " ";
      });
      if (cluster.now() < 30s) cluster.after(std::chrono::milliseconds(cluster.random() % 50), client);
    };
    client();
    cluster.run_with_faults(30s);
    const Result<void> settled = cluster.settle();
    REQUIRE_MESSAGE(settled.has_value(), settled.error().message());
    CHECK(succeeded > 100);
    CHECK(std::stoi(cluster.get(0, "t", "n").value().value()) >= succeeded);
    return answers;
  };
  const std::string first = course(1);
  CHECK(course(1) == first);
  CHECK(course(2) != first);
}

TEST_CASE("a cluster finds a command that does not do the same on all members") {
  Cluster cluster(counting());
  CHECK(cluster.command(0, "try", {}).error() == Errc::command_failed);
  const Result<void> settled = cluster.settle();
  REQUIRE(!settled.has_value());
  CHECK(settled.error() == Errc::diverged);
  CHECK(mentions(settled.error(), "'try'"));
  CHECK(mentions(settled.error(), "member "));
}

TEST_CASE("a member that could not run a command catches up with the right program") {
  const Commands complete = with([](WriteTxn&, const Args&) -> Result<Bytes> { return Bytes("done"); });
  Cluster cluster(complete);
  cluster.close(2);
  cluster.set_program(2, with([](WriteTxn&, const Args&) -> Result<Bytes> { throw StopMember("no plugin"); }));
  REQUIRE(cluster.start(2).has_value());
  REQUIRE(cluster.settle().has_value());
  CHECK(cluster.command(0, "try", {}).value() == "done");
  REQUIRE(cluster.run_until([&] { return cluster.status(2).fault.has_value(); }));
  cluster.close(2);
  cluster.set_program(2, complete);
  CHECK(cluster.settle().has_value());
}

TEST_CASE("members of a simulated cluster crash, lose their disks and get another program") {
  Cluster cluster(standard_commands(), {.members = 3, .seed = 5});
  cluster.command(0, "put", {"t", "k", "1"}).value();
  cluster.kill(2);
  CHECK(!cluster.is_running(2));
  CHECK(cluster.read(2).error() == Errc::closed);
  CHECK(cluster.command(2, "put", {"t", "k", "2"}).error() == Errc::closed);
  CHECK(cluster.command(0, "put", {"t", "k", "2"}).has_value());
  cluster.lose_disk(2);
  REQUIRE(cluster.start(2).has_value());
  REQUIRE(cluster.settle().has_value());
  CHECK(cluster.get(2, "t", "k").value() == "2");

  const std::size_t leader = *cluster.leader();
  cluster.isolate(leader);
  CHECK(cluster.run_until([&] { return cluster.leader() && !cluster.status(leader).leader; }));
  CHECK(cluster.command((leader + 1) % 3, "put", {"t", "k", "3"}).has_value());
  cluster.reconnect();
  REQUIRE(cluster.settle().has_value());

  const Commands next = with([](WriteTxn&, const Args&) -> Result<Bytes> { return Bytes("new"); });
  CHECK(cluster.command(0, "try", {}).error() == Errc::unknown_command);
  for (std::size_t i = 0; i < 3; ++i) {
    cluster.close(i);
    cluster.set_program(i, next);
    REQUIRE(cluster.start(i).has_value());
    REQUIRE(cluster.settle().has_value());
  }
  cluster.run_for(1s);  // until the last member has recorded its commands
  CHECK(cluster.command(0, "try", {}).value() == "new");
}

TEST_CASE("a completion can stop a member, but must not let time pass") {
  Cluster cluster(standard_commands());
  cluster.command(0, "put", {"t", "k", "1"}, [&](const Result<Bytes>&) { cluster.kill(0); });
  cluster.run_for(1s);
  CHECK(!cluster.is_running(0));
  cluster.command(1, "put", {"t", "k", "1"}, [&](const Result<Bytes>&) { cluster.run_for(1s); });
  CHECK_THROWS_AS(cluster.run_for(1s), std::logic_error);
  cluster.after(1s, [&] { cluster.run_for(1s); });
  CHECK_THROWS_AS(cluster.run_for(2s), std::logic_error);
  CHECK_THROWS_AS(cluster.kill(3), std::logic_error);
  REQUIRE(cluster.settle().has_value());
}

TEST_CASE("running again finds a command that keeps state in its captures") {
  Scratch scratch(with([runs = 0](WriteTxn&, const Args&) mutable -> Result<Bytes> { return std::to_string(++runs); }));
  REQUIRE(scratch.command("try", {}));
  CHECK_FALSE(scratch.run_again().has_value());
}

TEST_CASE("what a completion or a handler throws reaches the test") {
  Cluster cluster(standard_commands());
  cluster.command(0, "put", {"t", "k", "1"}, [](const Result<Bytes>&) { throw std::range_error("a failed check"); });
  CHECK_THROWS_AS(cluster.run_for(1s), std::range_error);
  CHECK_NOTHROW(cluster.run_for(1s));
  const Subscription feed = cluster.subscribe(1, {}, [](const News&) { throw std::range_error("a failed check"); });
  CHECK_THROWS_AS(cluster.run_for(1s), std::range_error);
}

TEST_CASE("the outcome of a command is unknown if its simulated member ends first") {
  Cluster cluster(standard_commands());
  cluster.pause(0, 1s);
  cluster.after(500ms, [&] { cluster.kill(0); });
  CHECK(cluster.command(0, "put", {"t", "k", "1"}).error() == Errc::outcome_unknown);
}

TEST_CASE("a call ends if its simulated member restarts within one task") {
  Cluster cluster(standard_commands());
  cluster.pause(0, 1s);
  cluster.after(500ms, [&] {
    cluster.kill(0);
    REQUIRE(cluster.start(0));
  });
  CHECK(cluster.command(0, "put", {"t", "k", "1"}).error() == Errc::outcome_unknown);
}

TEST_CASE("settle() waits for commands that were just called") {
  Cluster cluster(counting());
  cluster.command(0, "try", {}, {});
  CHECK_FALSE(cluster.settle().has_value());
}

TEST_CASE("no repair of an earlier fault follows settle()") {
  for (std::uint64_t seed = 1; seed <= 5; ++seed) {
    Cluster cluster(standard_commands(), {.seed = seed});
    cluster.run_with_faults(3s);
    REQUIRE(cluster.settle());
    for (std::size_t i = 0; i < 3; ++i) cluster.kill(i);
    cluster.run_for(5s);
    for (std::size_t i = 0; i < 3; ++i) CHECK_FALSE(cluster.is_running(i));
  }
}

TEST_CASE("running again finds a timer whose arguments differ") {
  Scratch scratch(with([runs = 0](WriteTxn& txn, const Args&) mutable -> Result<Bytes> {
    return txn.schedule(txn.time() + 1h, "put", {"t", "k", std::to_string(++runs)});
  }));
  REQUIRE(scratch.command("try", {}));
  const auto again = scratch.run_again();
  REQUIRE_FALSE(again.has_value());
  CHECK(mentions(again.error(), "other arguments"));
}

TEST_CASE("invalid commands and options are refused") {
  CHECK_THROWS_AS(Scratch(Commands().add("", nullptr)), std::runtime_error);
  CHECK_THROWS_AS(Cluster(Commands().add("", nullptr)), std::runtime_error);
  CHECK_THROWS_AS(Cluster(standard_commands(), {.members = 0}), std::runtime_error);
  testing::ClusterOptions options;
  options.options.heartbeat_interval = 0ms;
  CHECK_THROWS_AS(Cluster(standard_commands(), options), std::runtime_error);
}
