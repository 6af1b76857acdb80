// Runs the workload of examples/tpcc on SQLite, and on one member with hand-made or with declared indexes, the latter also with a write buffer.
// docs/performance.md has the method.
//
//   contest [--rounds N] [--milliseconds N] [--warehouses N] [--items N] [--customers N] [--directory DIR]
#include <algorithm>
#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <exception>
#include <stdexcept>
#include <string_view>
#include <vector>

#include <sys/resource.h>

#include <fmt/format.h>

#include "contender.hpp"
#include "runs.hpp"
#include "tpcc/flags.hpp"

namespace tpcc {
namespace {

using flotilla::bench::median;
using Clock = std::chrono::steady_clock;

constexpr std::array<std::string_view, 4> contender_names{"SQLite", "hand-made", "declared", "declared, buffer"};
using Contenders = std::array<std::unique_ptr<Contender>, contender_names.size()>;

/// Has one value for each round.
struct Figures {
  std::vector<double> rate, processor_us, disk_kib;
};

struct Usage {
  double processor_us;
  double disk_kib;
};

Usage usage_now() {
  rusage used{};
  ::getrusage(RUSAGE_SELF, &used);
  const auto microseconds = [](timeval time) { return static_cast<double>(time.tv_sec * 1'000'000 + time.tv_usec); };
  return {microseconds(used.ru_utime) + microseconds(used.ru_stime), static_cast<double>(used.ru_oublock) / 2};
}

/// Ends with a checkpoint, so that no work is left for the round of another contender.
void measure(Contender& contender, Random random, int in_flight, std::chrono::milliseconds time, Figures& figures) {
  const Usage before = usage_now();
  const Clock::time_point begin = Clock::now();
  const Tally tally =
      contender.run(random, in_flight, [&](std::int64_t begun) { return begun == 0 || Clock::now() - begin < time; });
  const std::chrono::duration<double> taken = Clock::now() - begin;
  if (tally.unanswered > 0) throw std::runtime_error("some transactions got no answer");
  contender.checkpoint();
  const Usage after = usage_now();
  const auto done = static_cast<double>(tally.done);
  figures.rate.push_back(done / taken.count());
  figures.processor_us.push_back((after.processor_us - before.processor_us) / done);
  figures.disk_kib.push_back((after.disk_kib - before.disk_kib) / done);
}

void compare_results(const Contenders& contenders) {
  std::vector<Tally> tallies;
  for (const auto& contender : contenders) {
    Random random(0);
    tallies.push_back(contender->run(random, 1, [](std::int64_t begun) { return begun < 2000; }));
    contender->checkpoint();
    if (tallies.back() != tallies.front())
      throw std::runtime_error(fmt::format("{} has other results than SQLite", contender_names.at(tallies.size() - 1)));
  }
  fmt::print("all give the same results for {} transactions\n", tallies.front().done);
}

void print_ratio(std::string_view name, const std::vector<double>& ours, const std::vector<double>& theirs) {
  std::vector<double> ratios;
  for (std::size_t round = 0; round < ours.size(); ++round) ratios.push_back(ours[round] / theirs[round]);
  const auto [low, high] = std::minmax_element(ratios.begin(), ratios.end());
  fmt::print("{:<37} {:.2f} (rounds: {:.2f} to {:.2f})\n", name, median(ratios), *low, *high);
}

void compare_speed(const Contenders& contenders, int in_flight, int rounds, std::chrono::milliseconds time) {
  std::array<Figures, contender_names.size()> figures;
  for (int round = 0; round < rounds; ++round) {
    for (std::size_t turn = 0; turn < contenders.size(); ++turn) {
      const std::size_t at = round % 2 == 0 ? turn : contenders.size() - 1 - turn;
      measure(*contenders.at(at), Random(1000 * std::uint64_t(round) + in_flight), in_flight, time, figures.at(at));
    }
  }
  fmt::print("\n{:2} in flight, medians   transactions/s   processor us each   disk KiB each\n", in_flight);
  for (std::size_t at = 0; at < figures.size(); ++at) {
    fmt::print("{:<22} {:>15.0f} {:>19.1f} {:>15.1f}\n", contender_names.at(at), median(figures.at(at).rate),
               median(figures.at(at).processor_us), median(figures.at(at).disk_kib));
  }
  print_ratio("rate, declared / SQLite", figures[2].rate, figures[0].rate);
  print_ratio("rate, buffer / SQLite", figures[3].rate, figures[0].rate);
  print_ratio("rate, declared / hand-made (>= 0.95)", figures[2].rate, figures[1].rate);
  print_ratio("processor, declared / hand-made", figures[2].processor_us, figures[1].processor_us);
  std::fflush(stdout);
}

void compare_all(Flags flags) {
  const Scale scale = flags.scale();
  const int rounds = flags.number("--rounds", 8);
  const std::chrono::milliseconds time(flags.number("--milliseconds", 3000));
  const std::string parent = flags.text("--directory", std::filesystem::temp_directory_path());
  flags.expect_no_more();
  const flotilla::bench::RunDirectory directory(parent);
  const Contenders contenders{on_sqlite(directory.path() / "sqlite", scale),
                              on_hand_made_indexes(directory.path() / "hand-made", scale),
                              on_declared_indexes(directory.path() / "declared", scale, 0),
                              on_declared_indexes(directory.path() / "buffer", scale, 64U << 20)};
  compare_results(contenders);
  for (const int in_flight : {1, 64}) compare_speed(contenders, in_flight, rounds, time);
  for (std::size_t at = 0; at < contenders.size(); ++at) {
    if (!contenders.at(at)->is_consistent())
      throw std::runtime_error(fmt::format("{} violates a consistency condition", contender_names.at(at)));
  }
  fmt::print("\nthe consistency conditions hold\n");
}

}  // namespace
}  // namespace tpcc

int main(int count, char** words) try { tpcc::compare_all({count, words}); } catch (const std::exception& error) {
  fmt::print(stderr, "contest: {}\n", error.what());
  return 1;
}
