// Runs clusters whose program has mistakes, in simulated time. The usage text is in main().
#include <array>
#include <cstdio>
#include <stdexcept>
#include <string>
#include <string_view>

#include <fmt/format.h>

#include "base/assert.hpp"
#include "world.hpp"

namespace {

using flotilla::sim::answers::Counts;
using flotilla::sim::answers::World;

/// One seed in this many runs twice, and both runs must be the same.
constexpr std::uint64_t seeds_per_repetition = 20;
/// So many seeds must reach everything in `required`, because they would otherwise prove little.
constexpr std::uint64_t seeds_for_coverage = 40;
constexpr std::array required = {"crashed entries",
                                 "disputed entries",
                                 "events",
                                 "hangs",
                                 "held entries",
                                 "lost_disk",
                                 "outvoted calls",
                                 "reads",
                                 "refused reads",
                                 "successful calls",
                                 "retries",
                                 "snapshots",
                                 "checks of progress",
                                 "commands that kept crashing",
                                 "starts with a backlog on the disk",
                                 "suspensions that fail entries"};

/// World catches the exception and reports it.
[[noreturn]] void throw_broken(const char* expression, const char* file, int line) {
  throw std::logic_error(fmt::format("{}:{}: {}", file, line, expression));
}

/// Returns whether the seed passes.
bool run_seed(std::uint64_t seed, bool verbose, Counts& total, std::uint64_t& traces) {
  World world(seed, verbose);
  std::string failure = world.run();
  if (failure.empty() && seed % seeds_per_repetition == 0) {
    World again(seed, false);
    if (!again.run().empty() || again.trace() != world.trace()) failure = "a second run took a different course";
  }
  for (const auto& [what, count] : world.counts()) total[what] += count;
  traces += world.trace();
  if (failure.empty()) return true;
  fmt::print("seed {} FAILED: {}\n  {}\n  repeat it with: ./dev sim --answers --from {} --seeds 1 --verbose\n", seed,
             failure, world.plan(), seed);
  std::fflush(stdout);
  return false;
}

}  // namespace

int main(int count, char** values) {
  flotilla::set_assert_handler(throw_broken);
  std::uint64_t seeds = seeds_for_coverage;
  std::uint64_t from = 1;
  bool verbose = false;
  for (int i = 1; i < count; ++i) {
    const std::string_view name = values[i];
    if (name == "--verbose") {
      verbose = true;
    } else if ((name == "--seeds" || name == "--from") && i + 1 < count) {
      (name == "--seeds" ? seeds : from) = std::stoull(values[++i]);
    } else {
      fmt::print(stderr, "usage: answers_sim [--seeds N] [--from SEED] [--verbose]\n");
      return 2;
    }
  }
  Counts total;
  std::uint64_t failed = 0;
  std::uint64_t traces = 0;
  for (std::uint64_t seed = from; seed < from + seeds; ++seed)
    failed += run_seed(seed, verbose, total, traces) ? 0U : 1U;
  fmt::print("simulation of mistakes: {} seeds, {} failed, trace {:016x}\n", seeds, failed, traces);
  for (const auto& [what, times] : total) fmt::print("{:10} {}\n", times, what);
  for (const char* const what : required) {
    if (seeds < seeds_for_coverage || total[what] > 0) continue;
    fmt::print("FAILED: there were no {}\n", what);
    ++failed;
  }
  return failed == 0 ? 0 : 1;
}
