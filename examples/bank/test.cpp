// Tests the bank's commands, first in a scratch database and then in a simulated cluster with faults.
#include <cstdlib>
#include <functional>
#include <iostream>

#include <flotilla/testing.hpp>

#include "bank.hpp"

using namespace bank;
using namespace std::chrono_literals;

void check(bool holds, std::string_view failure) {
  if (holds) return;
  std::cerr << failure << "\n";
  std::exit(1);
}

void check(const Result<void>& result) {
  if (!result) check(false, result.error().message());
}

void test_commands() {
  testing::Scratch scratch(commands());
  scratch.call(deposit, "alice", 100).value();
  const Result<Cents> left = scratch.call(transfer, "alice", "bob", 30);
  check(left.value() == 70, "the sender's balance is wrong");
  check(scratch.writes().size() == 2, "a transfer must write two rows");
  check(scratch.run_again());  // fails if a command behaves differently the second time
}

void test_cluster(std::uint64_t seed) {
  testing::Cluster cluster(commands(), {.members = 3, .seed = seed});
  cluster.call(0, deposit, "alice", 1000).value();

  Cents acknowledged = 0;
  std::function<void()> pay = [&] {
    const auto count = [&](const Result<Cents>& paid) { acknowledged += paid ? 1 : 0; };
    cluster.command(cluster.random() % cluster.size(), transfer("alice", "bob", 1), count);
    if (cluster.now() < 20s) cluster.after(50ms, pay);
  };
  pay();
  cluster.run_with_faults(30s);  // crashes, power loss, pauses and partitions, in virtual time
  check(cluster.settle());       // repairs the cluster and compares its members

  const ReadTxn txn = cluster.read(0).value();
  const Cents received = accounts(txn).get("bob").value();
  check(received >= acknowledged, "an acknowledged transfer was lost");
  check(received + accounts(txn).get("alice").value() == 1000, "money appeared or vanished");
}

int main() {
  test_commands();
  for (std::uint64_t seed = 1; seed <= 3; ++seed) test_cluster(seed);
  std::cout << "the books balance\n";
}
