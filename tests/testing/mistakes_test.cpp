// Tests of the programmer's mistakes that an application can simulate: commands that crash, read a clock, or were edited.
#include <doctest/doctest.h>

#include <chrono>
#include <cstdint>
#include <functional>
#include <set>
#include <stdexcept>
#include <string>

#include "flotilla/testing.hpp"

using namespace flotilla;
using namespace std::chrono_literals;
using testing::Cluster;

namespace {

bool mentions(const Error& error, std::string_view part) {
  return error.message().find(part) != std::string::npos;
}

/// The command `add` adds what `amount` returns to a sum, and returns the new sum.
Commands adding(std::function<std::int64_t(const Args&)> amount) {
  return Commands().add("add", [amount = std::move(amount)](WriteTxn& txn, const Args& args) -> Result<Bytes> {
    const std::string sum =
        std::to_string(std::stoll(std::string(txn.table("t").get("sum").value_or("0"))) + amount(args));
    txn.table("t").put("sum", sum);
    return sum;
  });
}

Commands adding(std::int64_t amount) {
  return adding([amount](const Args&) { return amount; });
}

Commands reading_the_clock() {
  return adding([](const Args&) { return std::int64_t{std::chrono::system_clock::to_time_t(Cluster::clock())}; });
}

/// Returns how many calls have succeeded.
int call_during_faults(Cluster& cluster) {
  int successes = 0;
  for (auto delay = 0ms; delay < 15s; delay += 250ms) {
    cluster.after(delay, [&] {
      cluster.command(cluster.random() % cluster.size(), "add", {},
                      [&](const Result<Bytes>& sum) { successes += sum ? 1 : 0; });
    });
  }
  cluster.run_with_faults(16s);
  const Result<void> settled = cluster.settle();
  REQUIRE_MESSAGE(settled.has_value(), settled.error().message());
  return successes;
}

}  // namespace

TEST_CASE("a call that crashes the members fails, and the supervisor brings them back") {
  const Commands crashing = adding([](const Args& args) {
    if (args[0] == "bad") Cluster::crash();
    return 1;
  });
  for (const std::size_t members : {1U, 3U}) {
    CAPTURE(members);
    Cluster cluster(crashing, {.members = members, .allow_differences = true});
    CHECK(cluster.command(0, "add", {"good"}).value() == "1");
    CHECK(cluster.command(0, "add", {"bad"}).error() == Errc::outcome_unknown);
    CHECK(!cluster.is_running(0));
    REQUIRE(cluster.settle().has_value());
    // A leader runs an entry at once, so its first crash may have taken the entry with it.
    if (cluster.command(0, "add", {"bad"}).error() == Errc::outcome_unknown) REQUIRE(cluster.settle().has_value());
    CHECK(cluster.command(0, "add", {"bad"}).error() == Errc::command_failed);
    CHECK(cluster.command(0, "add", {"good"}).value() == "2");

    for (std::size_t i = 0; i < members; ++i) {
      cluster.close(i);
      cluster.set_program(i, adding(1));
      REQUIRE(cluster.start(i).has_value());
      REQUIRE(cluster.settle().has_value());
    }
    CHECK(cluster.command(0, "add", {"bad"}).value() == "3");
  }
}

TEST_CASE("only a command of a cluster can crash it or read its clock") {
  CHECK_THROWS_AS(Cluster::crash(), std::logic_error);
  CHECK_THROWS_AS(Cluster::clock(), std::logic_error);
}

TEST_CASE("settle finds a command that reads the clock of its member") {
  Cluster cluster(reading_the_clock());
  cluster.command(0, "add", {}, {});
  CHECK(mentions(cluster.settle().error(), "did not do the same"));
}

TEST_CASE("answers survive edited builds and clocks") {
  int successes = 0;
  int decisions = 0;
  for (std::uint64_t seed = 1; seed <= 12; ++seed) {
    CAPTURE(seed);
    Cluster cluster(adding(1), {.seed = seed, .edits = {adding(2), reading_the_clock()}, .allow_differences = true});
    successes += call_during_faults(cluster);
    decisions += cluster.status(0).decision.empty() ? 0 : 1;
  }
  CHECK(successes > 0);
  CHECK(decisions > 0);
}

TEST_CASE("a caller on an edited member gets the result of the majority") {
  Cluster cluster(adding(1), {.allow_differences = true});
  const auto returning = [](const char* text) {
    return Commands().add("add", [text](WriteTxn&, const Args&) -> Result<Bytes> { return text; });
  };
  for (std::size_t i = 0; i < cluster.size(); ++i) {
    cluster.close(i);
    cluster.set_program(i, i == 0 ? adding(2) : returning("nothing"));
    REQUIRE(cluster.start(i).has_value());
    REQUIRE(cluster.settle().has_value());
  }
  CHECK(cluster.command(0, "add", {}).value() == "nothing");
  CHECK(cluster.settle().has_value());
}

TEST_CASE("faults make commands run that never count, which is no difference") {
  std::set<std::string> ran;
  const Commands noting = Commands().add("note", [&ran](WriteTxn& txn, const Args& args) -> Result<Bytes> {
    ran.emplace(args[0]);
    txn.table("t").put(args[0], "");
    return Bytes();
  });
  Cluster cluster(noting);
  for (auto delay = 0ms; delay < 30s; delay += 100ms) {
    cluster.after(delay, [&cluster, key = std::to_string(delay.count())] {
      cluster.command(cluster.random() % cluster.size(), "note", {key}, {}, {.timeout = 500ms});
    });
  }
  cluster.run_with_faults(31s);
  REQUIRE(cluster.settle().has_value());
  const ReadTxn txn = cluster.read(0).value();
  CHECK(txn.table("t").size() < ran.size());
}
