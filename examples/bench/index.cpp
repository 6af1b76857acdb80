// Measures what the build of an index costs other commands on the same table. docs/performance.md has the method.
//
//   index [--rows N] [--stops N] [--milliseconds N] [--rows-per-second N] [--directory DIR]
#include <algorithm>
#include <array>
#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <cstdio>
#include <exception>
#include <future>
#include <mutex>
#include <string>
#include <string_view>
#include <thread>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include <flotilla/flotilla.hpp>
#include <flotilla/model.hpp>
#include "histogram.hpp"
#include "random.hpp"
#include "runs.hpp"
#include "tpcc/flags.hpp"

namespace flotilla::bench {

struct Account {
  std::uint64_t score;  ///< random
  std::int64_t visits;
  std::string name;
};

namespace {

using namespace std::chrono_literals;
using Clock = std::chrono::steady_clock;
using Seconds = std::chrono::duration<double>;

constexpr auto by_score = model::index("by_score", &Account::score);
constexpr auto plain_accounts = model::table<std::int64_t, Account>("account");
constexpr auto indexed_accounts = model::table<std::int64_t, Account>("account", by_score);
constexpr Command<void(std::int64_t, std::int64_t)> fill{"fill"};
constexpr Command<void(std::int64_t)> visit{"visit"};
constexpr std::array flights{1, 64};

template <class Accounts>
Commands commands_for(const Accounts& accounts) {
  Commands commands;
  commands.add(accounts).add(fill, [&accounts](WriteTxn& txn, std::int64_t from, std::int64_t to) {
    auto rows = accounts(txn);
    for (std::int64_t id = from; id < to; ++id) rows.put(id, {Random(id).next(), 0, fmt::format("name-{:019}", id)});
  });
  return commands.add(visit, [&accounts](WriteTxn& txn, std::int64_t id) {
    accounts(txn).update(id, [](Account& row) { ++row.visits; });
  });
}

struct Settings {
  explicit Settings(tpcc::Flags flags)
      : rows(flags.number("--rows", 10'000'000, 1, 2'000'000'000)),
        stops(flags.number("--stops", 5)),
        window(flags.number("--milliseconds", 3000)),
        pace(flags.number("--rows-per-second", static_cast<int>(model::MigrateOptions().rows_per_second))),
        directory(flags.text("--directory", std::filesystem::temp_directory_path())) {
    flags.expect_no_more();
  }

  std::int64_t rows;
  int stops;
  std::chrono::milliseconds window;
  std::uint32_t pace;
  std::filesystem::path directory;
};

struct Window {
  double rate = 0;
  double p99 = 0;  ///< in microseconds
  double rows_per_second = 0;
};

/// Updates random rows. The completion of each command issues the next one.
class ClosedLoop {
 public:
  ClosedLoop(DB& db, const Settings& settings) : db_(db), settings_(settings) {}

  Window run(int in_flight) {
    const Clock::time_point begin = Clock::now();
    end_ = begin + settings_.window;
    running_ = in_flight;
    for (int caller = 0; caller < in_flight; ++caller) issue(Random(begin.time_since_epoch().count() + caller).next());
    std::unique_lock lock(mutex_);
    ended_.wait(lock, [this] { return running_ == 0; });
    must(outcome_);
    return {static_cast<double>(latencies_.count()) / Seconds(Clock::now() - begin).count(),
            Seconds(latencies_.percentile(0.99)).count() * 1e6};
  }

 private:
  void issue(std::uint64_t seed) {
    const auto id = static_cast<std::int64_t>(seed % settings_.rows);
    db_.command(visit(id), [this, seed, begin = Clock::now()](const Result<void>& result) {
      const Clock::time_point now = Clock::now();
      latencies_.add(now - begin);
      if (result && now < end_) return issue(Random(seed).next());
      const std::lock_guard lock(mutex_);
      if (!result) outcome_ = result;
      if (--running_ == 0) ended_.notify_one();
    });
  }

  DB& db_;
  const Settings& settings_;
  Clock::time_point end_;
  Histogram latencies_;
  std::mutex mutex_;
  std::condition_variable ended_;
  int running_ = 0;
  Result<void> outcome_;
};

double median_of(const std::vector<Window>& windows, double Window::*figure) {
  std::vector<double> values;
  for (const Window& window : windows) values.push_back(window.*figure);
  return median(values);
}

class Benchmark {
 public:
  Benchmark(DB& db, const Settings& settings) : db_(db), settings_(settings) {}

  void run() {
    measure_without_step(&Windows::before);
    const std::uint64_t memory_at_start = db_.status().memory_bytes;
    const Clock::time_point begin = Clock::now();
    set_pace(settings_.pace);
    for (int stop = 0; stop < settings_.stops; ++stop) {
      build_alone(settings_.rows * (2 * stop + 1) / (2 * std::int64_t{settings_.stops}));
      measure_beside_step(stop % 2 == 0);
    }
    build_alone(settings_.rows);
    must(db_.migrate());
    const double whole = Seconds(Clock::now() - begin).count();
    const std::uint64_t memory_at_end = db_.status().memory_bytes;
    measure_without_step(&Windows::after);

    for (std::size_t at = 0; at < flights.size(); ++at) print(flights.at(at), windows_.at(at));
    fmt::print("\nthe whole build: {:.1f} s, of which {:.1f} s alone, at {:.0f} rows/s\n", whole, alone_.count(),
               static_cast<double>(rows_alone_) / alone_.count());
    fmt::print("anonymous memory in MiB: {} at the start, {} in the middle, {} at the end, {} at most\n",
               memory_at_start >> 20, memory_in_middle_ >> 20, memory_at_end >> 20, memory_max_ >> 20);
    const ReadTxn txn = db_.read().value();
    if (std::cmp_not_equal(indexed_accounts(txn).by(by_score).count(), settings_.rows))
      throw std::runtime_error("the index does not have one key for each row");
  }

 private:
  struct Windows {
    std::vector<Window> before, after, held, building;
    std::vector<Window> ratios;  ///< of each window in `building` to its neighbour in `held`
  };

  /// Requires: the step has begun. Returns all rows if it is done.
  std::int64_t progress() {
    const Status status = db_.status();
    if (!status.steps.empty() && status.steps.front().state == Status::Step::State::failed)
      throw std::runtime_error(status.steps.front().failure);
    const auto rows = status.steps.empty() ? settings_.rows : static_cast<std::int64_t>(status.steps.front().rows_done);
    memory_max_ = std::max(memory_max_, status.memory_bytes);
    if (memory_in_middle_ == 0 && 2 * rows >= settings_.rows) memory_in_middle_ = status.memory_bytes;
    return rows;
  }

  /// Begins the step, or changes the pace of the one that runs.
  void set_pace(std::uint32_t rows_per_second) {
    const Result<void> done = db_.migrate({.rows_per_second = rows_per_second, .timeout = 0ms});
    if (!done && done.error() != Errc::timeout) must(done);
  }

  void build_alone(std::int64_t until) {
    const Clock::time_point begin = Clock::now();
    const std::int64_t from = progress();
    while (progress() < until) std::this_thread::sleep_for(10ms);
    rows_alone_ += progress() - from;
    alone_ += Clock::now() - begin;
  }

  void measure_without_step(std::vector<Window> Windows::*into) {
    for (int round = 0; round < 3; ++round) {
      for (std::size_t at = 0; at < flights.size(); ++at)
        (windows_.at(at).*into).push_back(ClosedLoop(db_, settings_).run(flights.at(at)));
    }
  }

  Window window_at(std::uint32_t pace, int in_flight) {
    set_pace(pace);
    const Clock::time_point begin = Clock::now();
    const std::int64_t from = progress();
    Window window = ClosedLoop(db_, settings_).run(in_flight);
    window.rows_per_second = static_cast<double>(progress() - from) / Seconds(Clock::now() - begin).count();
    return window;
  }

  /// A step cannot be paused, so it is held at one row per second.
  void measure_beside_step(bool is_held_first) {
    // Otherwise the first window would pay for writing what the build has done alone. The load keeps the step held.
    set_pace(1);
    std::future<Result<void>> written = db_.checkpoint();
    while (written.wait_for(0s) != std::future_status::ready) ClosedLoop(db_, settings_).run(1);
    must(written.get());
    for (std::size_t at = 0; at < flights.size(); ++at) {
      Window held = window_at(is_held_first ? 1 : settings_.pace, flights.at(at));
      Window building = window_at(is_held_first ? settings_.pace : 1, flights.at(at));
      if (!is_held_first) std::swap(held, building);
      const std::int64_t rows = progress();
      if (rows >= settings_.rows) return;  // the step has ended inside a window
      Windows& windows = windows_.at(at);
      windows.held.push_back(held);
      windows.building.push_back(building);
      windows.ratios.push_back({building.rate / held.rate, building.p99 / held.p99});
      fmt::print("at {:2} %, {:2} in flight: {:.0f}/s, p99 {:.0f} us held; {:.0f}/s, p99 {:.0f} us building\n",
                 100 * rows / settings_.rows, flights.at(at), held.rate, held.p99, building.rate, building.p99);
      std::fflush(stdout);
    }
    set_pace(settings_.pace);
  }

  static void print(int in_flight, const Windows& windows) {
    if (windows.building.empty()) throw std::runtime_error("the build ended too soon: give more --rows");
    fmt::print("\n{:2} in flight, medians   commands/s   p99 in us   rows/s of the build\n", in_flight);
    const auto line = [](std::string_view name, const std::vector<Window>& some) {
      fmt::print("{:<22} {:>11.0f} {:>11.0f} {:>21.0f}\n", name, median_of(some, &Window::rate),
                 median_of(some, &Window::p99), median_of(some, &Window::rows_per_second));
    };
    line("before the build", windows.before);
    line("build held", windows.held);
    line("building", windows.building);
    line("after the build", windows.after);
    const auto to_before = [&](double Window::*figure) {
      return median_of(windows.building, figure) / median_of(windows.before, figure);
    };
    fmt::print("building / held        {:>11.2f} {:>11.2f}\n", median_of(windows.ratios, &Window::rate),
               median_of(windows.ratios, &Window::p99));
    fmt::print("building / before      {:>11.2f} {:>11.2f}\n", to_before(&Window::rate), to_before(&Window::p99));
    fmt::print("target                     >= 0.70     <= 2.00\n");
  }

  DB& db_;
  const Settings& settings_;
  std::array<Windows, flights.size()> windows_;
  Seconds alone_{0};
  std::int64_t rows_alone_ = 0;
  std::uint64_t memory_in_middle_ = 0;
  std::uint64_t memory_max_ = 0;
};

void fill_table(const Options& options, std::int64_t rows) {
  constexpr std::int64_t at_once = 50'000;
  DB db = DB::open(options, commands_for(plain_accounts)).value();
  must(db.migrate());
  for (std::int64_t from = 0; from < rows; from += at_once)
    must(db.call_until_known(fill(from, std::min(from + at_once, rows))));
  must(db.close());
}

void run_benchmark(const Settings& settings) {
  const RunDirectory directory(settings.directory);
  // The other commands would fill a larger cache of the log, which would hide what the build needs.
  const Options options{.data_dir = directory.path(), .log_cache_bytes = 1U << 20};
  fill_table(options, settings.rows);
  DB db = DB::open(options, commands_for(indexed_accounts)).value();
  must(db.wait_ready());
  fmt::print("{} rows in {} MiB\n", settings.rows, db.status().state_bytes >> 20);
  Benchmark(db, settings).run();
}

}  // namespace
}  // namespace flotilla::bench

int main(int count, char** words) try {
  flotilla::bench::run_benchmark(flotilla::bench::Settings({count, words}));
} catch (const std::exception& error) {
  fmt::print(stderr, "index: {}\n", error.what());
  return 1;
}
