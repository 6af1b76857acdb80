// Runs the workload of examples/tpcc on SQLite, and on one member with hand-made or with declared indexes.
// With `--compare references`, it measures what the foreign keys of TPC-C cost instead.
// docs/performance.md has the method.
//
//   contest [--compare indexes|references] [--rounds N] [--milliseconds N] [--warehouses N] [--items N] [--customers N] [--directory DIR]
#include <algorithm>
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

/// Has one value for each round.
struct Figures {
  std::vector<double> rate, processor_us, disk_kib;
};

struct Contest {
  struct Ratio {
    std::string_view name;
    std::size_t ours, theirs;
    std::vector<double> Figures::*figure = &Figures::rate;
  };
  std::vector<std::string_view> names;
  std::vector<std::shared_ptr<Contender>> contenders;
  std::vector<Ratio> ratios;
};

Contest contest_of(std::string_view compared, const std::filesystem::path& in, const Scale& scale) {
  if (compared == "indexes") {
    return {{"SQLite", "hand-made", "declared"},
            {on_sqlite(in / "sqlite", scale), on_hand_made_indexes(in / "hand-made", scale),
             on_declared_indexes(in / "declared", scale)},
            {{"rate, declared / SQLite", 2, 0},
             {"rate, declared / hand-made (>= 0.95)", 2, 1},
             {"processor, declared / hand-made", 2, 1, &Figures::processor_us}}};
  }
  if (compared != "references") throw std::invalid_argument("--compare takes indexes or references");
  return {{"SQLite, foreign keys", "none", "references"},
          {on_sqlite(in / "sqlite", scale, true), on_declared_indexes(in / "none", scale),
           on_declared_references(in / "references", scale)},
          {{"rate, references / none (>= 0.85)", 2, 1}, {"rate, references / SQLite", 2, 0}}};
}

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

void compare_results(const Contest& contest) {
  std::vector<Tally> tallies;
  for (const auto& contender : contest.contenders) {
    Random random(0);
    tallies.push_back(contender->run(random, 1, [](std::int64_t begun) { return begun < 2000; }));
    contender->checkpoint();
    if (tallies.back() != tallies.front())
      throw std::runtime_error(fmt::format("{} has other results than SQLite", contest.names.at(tallies.size() - 1)));
  }
  fmt::print("all give the same results for {} transactions\n", tallies.front().done);
}

void print_ratio(std::string_view name, const std::vector<double>& ours, const std::vector<double>& theirs) {
  std::vector<double> ratios;
  for (std::size_t round = 0; round < ours.size(); ++round) ratios.push_back(ours[round] / theirs[round]);
  const auto [low, high] = std::minmax_element(ratios.begin(), ratios.end());
  fmt::print("{:<37} {:.2f} (rounds: {:.2f} to {:.2f})\n", name, median(ratios), *low, *high);
}

void compare_speed(const Contest& contest, int in_flight, int rounds, std::chrono::milliseconds time) {
  const auto& contenders = contest.contenders;
  std::vector<Figures> figures(contenders.size());
  for (int round = 0; round < rounds; ++round) {
    for (std::size_t turn = 0; turn < contenders.size(); ++turn) {
      const std::size_t at = round % 2 == 0 ? turn : contenders.size() - 1 - turn;
      measure(*contenders.at(at), Random(1000 * std::uint64_t(round) + in_flight), in_flight, time, figures.at(at));
    }
  }
  fmt::print("\n{:2} in flight, medians   transactions/s   processor us each   disk KiB each\n", in_flight);
  for (std::size_t at = 0; at < figures.size(); ++at) {
    fmt::print("{:<22} {:>15.0f} {:>19.1f} {:>15.1f}\n", contest.names.at(at), median(figures.at(at).rate),
               median(figures.at(at).processor_us), median(figures.at(at).disk_kib));
  }
  for (const auto& [name, ours, theirs, figure] : contest.ratios)
    print_ratio(name, figures.at(ours).*figure, figures.at(theirs).*figure);
  std::fflush(stdout);
}

void compare_all(Flags flags) {
  const Scale scale = flags.scale();
  const int rounds = flags.number("--rounds", 8);
  const std::chrono::milliseconds time(flags.number("--milliseconds", 3000));
  const std::string parent = flags.text("--directory", std::filesystem::temp_directory_path());
  const std::string compared = flags.text("--compare", "indexes");
  flags.expect_no_more();
  const flotilla::bench::RunDirectory directory(parent);
  const Contest contest = contest_of(compared, directory.path(), scale);
  const auto& contenders = contest.contenders;
  compare_results(contest);
  for (const int in_flight : {1, 64}) compare_speed(contest, in_flight, rounds, time);
  for (std::size_t at = 0; at < contenders.size(); ++at) {
    if (!contenders.at(at)->is_consistent())
      throw std::runtime_error(fmt::format("{} violates a consistency condition", contest.names.at(at)));
  }
  fmt::print("\nthe consistency conditions hold\n");
}

}  // namespace
}  // namespace tpcc

int main(int count, char** words) try { tpcc::compare_all({count, words}); } catch (const std::exception& error) {
  fmt::print(stderr, "contest: {}\n", error.what());
  return 1;
}
