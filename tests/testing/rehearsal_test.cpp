// Scratch and Cluster reach the whole of a program: its queries, its transactions and its typed calls.
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <stdexcept>
#include <string>

#include <doctest/doctest.h>

#include "flotilla/model.hpp"
#include "flotilla/testing.hpp"

namespace flotilla::rehearsal_test {

using namespace std::chrono_literals;
using testing::Cluster;
using testing::Scratch;

const auto accounts = model::table<std::string, int>("accounts");
constexpr Command<int(std::string, int)> deposit{"deposit"};
constexpr model::Query<int(std::string)> balance{"balance"};
constexpr model::Query<std::string()> who{"who"};
constexpr model::Query<int()> broken{"broken"};
constexpr model::Query<int()> unregistered{"unregistered"};

Commands program() {
  Commands all;
  all.add(accounts).add(model::writable(accounts)).add(model::tokens);
  all.add(deposit, [](WriteTxn& txn, const std::string& name, int cents) {
    const int sum = accounts(txn).get(name).value_or(0) + cents;
    accounts(txn).put(name, sum);
    return sum;
  });
  all.add(balance, [](model::Reader txn, const std::string& name) { return accounts(txn).at(name); });
  all.add(who, [](model::Reader txn) { return std::string(txn.caller()); });
  all.add(broken, [](model::Reader) -> int { throw std::runtime_error("on purpose"); });
  return all;
}

int doubled(model::Transaction& txn) {
  const int cents = 2 * accounts(txn).at("ada");
  txn.put(accounts, "ada", cents);
  return cents;
}

TEST_CASE("a query gives the results and the errors that a member gives") {
  Scratch scratch(program());
  REQUIRE(scratch.call(deposit, "ada", 5));
  CHECK(scratch.query(balance, "ada") == 5);
  CHECK(model::error_as<model::Missing>(scratch.query(balance, "bob").error()));
  CHECK(scratch.query(broken).error() == Errc::command_failed);
  CHECK(scratch.query(unregistered).error() == Errc::unknown_command);
  CHECK(scratch.query("balance", {}).error() == Errc::invalid_argument);
}

TEST_CASE("queries and transactions have the caller of a Scratch") {
  Scratch scratch(program());
  REQUIRE(scratch.call(deposit, "ada", 5));
  scratch.set_caller("teller");
  CHECK(scratch.query(who) == "teller");
  CHECK(scratch.transact(doubled) == 10);
  scratch.set_caller("web:ada");
  CHECK(scratch.query(who) == "web:ada");
  scratch.set_caller(model::visitor);
  CHECK(scratch.query(who) == std::string(model::visitor));
  scratch.set_caller("");
  CHECK(scratch.query(who) == "");
}

TEST_CASE("a transaction in a Scratch runs again if a command has changed what it read") {
  Scratch scratch(program());
  REQUIRE(scratch.call(deposit, "ada", 5));
  int runs = 0;
  const auto result = scratch.transact([&](model::Transaction& txn) {
    const int cents = doubled(txn);
    if (++runs == 1) REQUIRE(scratch.call(deposit, "ada", 1));
    return cents;
  });
  CHECK(result == 12);
  CHECK(runs == 2);
  CHECK(scratch.query(balance, "ada") == 12);
  CHECK(scratch.run_again());
}

TEST_CASE("a member that is cut off answers a local query with its old data, and refuses a linearizable one") {
  Cluster cluster(program());
  REQUIRE(cluster.call(0, deposit, "ada", 5));
  const std::size_t leader = cluster.leader().value(), behind = (leader + 1) % cluster.size();
  const model::QueryOptions current{.consistency = Consistency::linearizable};
  CHECK(cluster.query(behind, balance("ada"), current) == 5);
  cluster.isolate(behind);
  REQUIRE(cluster.call(leader, deposit, "ada", 1));
  CHECK(cluster.query(behind, balance, "ada") == 5);
  CHECK_FALSE(cluster.query(behind, balance("ada"), current));
  cluster.reconnect();
  CHECK(cluster.query(behind, balance("ada"), {.at_least = cluster.read(leader)->index(), .timeout = 60s}) == 6);
  cluster.kill(behind);
  CHECK(cluster.query(behind, balance, "ada").error() == Errc::closed);
  CHECK(cluster.transact(behind, doubled).error() == Errc::closed);
}

TEST_CASE("a named transaction takes effect once, whichever member repeats it") {
  Cluster cluster(program());
  REQUIRE(cluster.call(0, deposit, "ada", 5));
  for (std::size_t member = 0; member < cluster.size(); ++member)
    CHECK(cluster.transact(member, "double", doubled, {.request_id = "first"}) == 10);
  REQUIRE(cluster.settle());
  CHECK(cluster.query(2, balance, "ada") == 10);
}

struct Counts {
  int acknowledged = 0;
  int begun = 0;
  int attempts = 0;
  int transactions = 0;
  int stored = 0;
  bool operator==(const Counts&) const = default;
};

Counts add_under_faults(std::uint64_t seed) {
  Cluster cluster(program(), {.seed = seed});
  Counts counts;
  REQUIRE(cluster.call(0, deposit, "ada", 0));
  const auto add = [&](model::Transaction& txn) {
    ++counts.attempts;
    txn.put(accounts, "ada", accounts(txn).at("ada") + 1);
  };
  const auto count = [&](const Result<int>& sum) { counts.acknowledged += sum ? 1 : 0; };
  for (int round = 0; round < 30; ++round, counts.begun += 2, ++counts.transactions) {
    cluster.command(cluster.random() % cluster.size(), deposit("ada", 1), count);
    counts.acknowledged += cluster.transact(cluster.random() % cluster.size(), add) ? 1 : 0;
    cluster.run_with_faults(1s);
  }
  REQUIRE(cluster.settle());
  counts.stored = cluster.query(0, balance, "ada").value();
  return counts;
}

TEST_CASE("transactions and typed calls lose no update under faults, and a seed repeats its run") {
  const Counts counts = add_under_faults(3);
  CHECK(counts.acknowledged > 10);
  CHECK(counts.stored >= counts.acknowledged);
  CHECK(counts.stored <= counts.begun);
  CHECK(counts.attempts > counts.transactions);
  CHECK(counts == add_under_faults(3));
}

}  // namespace flotilla::rehearsal_test
