// Clients of members, which check all answers that they get.
//
//   clients --seed S --threads N --problems FILE HOST:PORT...
//
// Each client calls one member after the other, and changes the member now and then. Registers, lists, counters and banks
// are used for some seconds only. Then all calls on them are judged, and new ones take their place. At the end, all are
// read again.
//
// Lines on standard input:
//   report   prints what happened so far; see Totals
//   end      ends all clients, judges the rest, and prints the last report. All members must be reachable.
#include <chrono>
#include <cstdint>
#include <cstdio>
#include <iostream>
#include <string>
#include <thread>
#include <vector>

#include <fmt/format.h>

#include "client.hpp"
#include "pipelined.hpp"

using namespace std::chrono_literals;
using namespace chaos;

namespace {

void judge(World& world, Client& reader, Epoch& epoch) {
  for (Object& object : epoch.objects) {
    if (!reader.read_at_last(object)) continue;
    const Object::Judgement judgement = object.judge();
    if (judgement.verdict == Verdict::broken) {
      world.problems.add(fmt::format("{} {} is not linearizable. {}", object.table, object.key, judgement.explanation));
    }
    ++(judgement.verdict == Verdict::undecided ? world.totals.undecided : world.totals.judged);
  }
}

/// What the last reads say without any search: each request counted once, and no money came or went.
void check_sums(World& world) {
  std::int64_t counted = 0;
  for (const auto& epoch : world.epochs.all()) {
    for (const Object& object : epoch->objects) {
      if (object.table == "counter") counted += object.seen;
      if (object.table != "bank") continue;
      std::int64_t money = 0;
      for (State rest = object.seen; rest != 0; rest /= 1000) money += rest % 1000;
      if (money != 500) world.problems.add(fmt::format("bank {} has {} instead of 500", object.key, money));
    }
  }
  if (counted != world.added) world.problems.add(fmt::format("{} requests added {}", world.added.load(), counted));
}

void report(World& world) {
  const Totals& totals = world.totals;
  fmt::print("ok={} refused={} unknown={} judged={} undecided={} problems={} gap={}\n", totals.ok.load(),
             totals.refused.load(), totals.unknown.load(), totals.judged.load(), totals.undecided.load(),
             world.problems.count(), world.gap.take().count());
  std::fflush(stdout);
}

}  // namespace

int main(int count, char** words) {
  if (count < 8) return 2;
  const std::uint64_t seed = std::stoull(words[2]);
  World world{.mux = flotilla::StreamMux::open({}).value(),
              .members = std::vector<flotilla::Address>(words + 7, words + count),
              .problems = Problems(words[6])};
  std::vector<std::thread> clients;
  for (std::uint64_t one = 1; one <= std::stoull(words[4]); ++one) {
    clients.emplace_back([&world, seed, one] { Client(world, 1000 * seed + one).run(one % 6 == 0); });
  }
  clients.emplace_back([&world, seed] { run_pipelined_client(world, seed); });
  Client reader(world, seed);
  std::thread judging([&] {
    while (!world.is_ending) {
      while (const auto epoch = world.epochs.take_unused(false)) judge(world, reader, *epoch);
      std::this_thread::sleep_for(100ms);
    }
  });
  for (std::string line; std::getline(std::cin, line) && line != "end";) report(world);

  world.is_ending = true;
  for (std::thread& client : clients) client.join();
  judging.join();
  while (const auto epoch = world.epochs.take_unused(true)) judge(world, reader, *epoch);
  for (const auto& epoch : world.epochs.all()) judge(world, reader, *epoch);
  check_sums(world);
  report(world);
}
