// Limits for the allocations of the library per entry. Lower a limit when allocations are removed, and raise it only
// for a good reason.
#include <algorithm>
#include <array>
#include <atomic>
#include <limits>

#include <doctest/doctest.h>

#include <flotilla/flotilla.hpp>
#include <flotilla/standard.hpp>
#include "bench/allocation_counter.hpp"
#include "support/temp_dir.hpp"

namespace {

using namespace flotilla;

constexpr std::uint32_t batch = 64;

/// Must outlive the completions of the calls.
struct Pending {
  std::atomic<std::uint32_t> left = 0;
  std::atomic<bool> failed = false;
};

/// Calls `batch` puts and waits for all of them. They are called in the completion of a barrier, on the loop thread. So
/// the loop takes them in one turn, log and apply process them in one batch, and all rounds allocate equally.
void put_batch(DB& db, Pending& pending) {
  static constexpr std::array<char, 100> value{};
  pending.left = batch;
  db.barrier([&](const Result<Index>&) {
    const bench::CountAsCall counting;
    for (std::uint32_t i = 0; i < batch; ++i) {
      const char key[] = {'k', static_cast<char>(i)};
      db.command("put", {"t", {key, sizeof key}, {value.data(), value.size()}},
                 [&pending](const Result<Bytes>& result) {
                   if (!result) pending.failed = true;
                   if (--pending.left == 0) pending.left.notify_one();
                 });
    }
  });
  for (std::uint32_t now = pending.left; now != 0; now = pending.left) pending.left.wait(now);
}

/// These threads take over each other's steps, so only their sum is the same in each run.
std::uint64_t allocations_of_member() {
  std::uint64_t sum = 0;
  for (const auto& thread : bench::allocations())
    if (thread.name == "flotilla-loop" || thread.name == "flotilla-work") sum += thread.own.count;
  return sum;
}

}  // namespace

TEST_SUITE_BEGIN("bench.allocations");

TEST_CASE("the threads of a member stay below their limits of allocations per entry") {
  const test::TempDir dir;
  Options options;
  options.data_dir = dir / "data";
  DB db = DB::open(options, standard_commands()).value();
  Pending pending;
  for (int i = 0; i < 2000; ++i) put_batch(db, pending);
  // Periodic work allocates too, so a mean would depend on the speed of the machine.
  auto fewest = std::numeric_limits<std::uint64_t>::max();
  for (int i = 0; i < 500; ++i) {
    const std::uint64_t before = allocations_of_member();
    put_batch(db, pending);
    fewest = std::min(fewest, allocations_of_member() - before);
  }
  REQUIRE_FALSE(pending.failed);
  REQUIRE(fewest > 0);  // Renamed threads would not be counted at all.
  const double per_entry = static_cast<double>(fewest) / batch;
  MESSAGE(per_entry << " allocations for each entry");
  CHECK(per_entry <= 0.36);
}

TEST_CASE("a local read allocates nothing") {
  const test::TempDir dir;
  Options options;
  options.data_dir = dir / "data";
  DB db = DB::open(options, standard_commands()).value();
  REQUIRE(db.command("put", {"t", "k", "v"}).get());
  const auto reads = [&db] {
    bool found = true;
    for (int i = 0; i < 1000; ++i) {
      const ReadTxn txn = db.read().value();
      const ReadTxn another = db.read().value();
      found = txn.table("t").get("k") == "v" && another.index() >= txn.index() && found;
    }
    return found;
  };
  const auto allocated = [] {
    const bench::CountAsCall counting;
    std::uint64_t sum = 0;
    for (const auto& thread : bench::allocations()) sum += thread.in_calls.count;
    return sum;
  };
  REQUIRE(reads());
  const std::uint64_t before = allocated();
  const std::uint64_t own = allocated() - before;  // the allocations of allocated() itself
  {
    const bench::CountAsCall counting;
    CHECK(reads());
  }
  CHECK(allocated() - before - 2 * own == 0);
}

TEST_SUITE_END();
