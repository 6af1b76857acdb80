// Times the pass with which a new build verifies three indexes and a total, for two sizes. docs/performance.md has the
// method.
//
//   verification [--rows N] [--rounds N] [--directory DIR]
#include <chrono>
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <string>
#include <vector>

#include <fmt/format.h>

#include <flotilla/flotilla.hpp>
#include <flotilla/model.hpp>
#include "runs.hpp"
#include "tpcc/flags.hpp"

namespace flotilla::bench {

struct Payment {
  std::string reference;
  int account = 0;
  std::int64_t time = 0;
  std::int64_t cents = 0;
  std::string text;
};

namespace {

constexpr auto payments = model::table<int, Payment>(
    "payments", model::unique("by_reference", &Payment::reference), model::index("by_account", &Payment::account),
    model::index("by_time", &Payment::time), model::total("balance", &Payment::account).sum(&Payment::cents));
constexpr Command<void(int, int)> fill{"fill", "first", "count"};

void run_fill(WriteTxn& txn, int first, int end) {
  for (int id = first; id < end; ++id)
    payments(txn).put(id, {fmt::format("payment {:012}", id), id / 100, id, id % 997, std::string(70, 'x')});
}

/// A program that declares other tables counts as another build.
Commands program(bool is_edited) {
  Commands commands;
  commands.add(payments).add(fill, run_fill);
  return is_edited ? commands.add(model::dropped("unused")) : commands;
}

/// Returns the memory of this process without the pages of files.
double anonymous_mb() {
  std::ifstream status("/proc/self/status");
  std::string word;
  double kilobytes = 0;
  while (status >> word && word != "RssAnon:") {
  }
  return status >> kilobytes, kilobytes / 1024;
}

/// Returns the milliseconds of DB::open(). `peak_mb` gets the most memory that it has added at any report of progress.
double start_ms(Options options, bool is_edited, double& peak_mb) {
  const double before = anonymous_mb();
  options.log_sink = [&](LogLevel, std::string_view line) {
    if (line.find("has verified") != std::string_view::npos) peak_mb = std::max(peak_mb, anonymous_mb() - before);
  };
  const auto begun = std::chrono::steady_clock::now();
  DB db = DB::open(options, program(is_edited)).value();
  const std::chrono::duration<double, std::milli> time = std::chrono::steady_clock::now() - begun;
  must(db.call(fill, 0, 0));  // after this, the build is in the log
  return time.count();
}

void time_starts(tpcc::Flags flags) {
  constexpr int rows_per_call = 20'000;
  const int rows = flags.number("--rows", 1'000'000), rounds = flags.number("--rounds", 3);
  const RunDirectory directory(flags.text("--directory", std::filesystem::temp_directory_path()));
  flags.expect_no_more();
  // The check of the pages is left out, because it applies only to small files, and would hide the pass.
  const Options options{.data_dir = directory.path() / "data", .verify_bytes_max = 0, .log_sink = [](auto, auto) {}};
  bool is_edited = false;
  int filled = 0;
  fmt::print("    rows  new build, ms  same build, ms  pass per million, ms  memory, MB\n");
  for (const int size : {rows, 10 * rows}) {
    {
      DB db = DB::open(options, program(false)).value();
      must(db.migrate());
      for (; filled < size; filled = std::min(size, filled + rows_per_call))
        must(db.call(fill, filled, std::min(size, filled + rows_per_call)));
      is_edited = false;
    }
    std::vector<double> first, again;
    double peak_mb = 0;
    for (int round = 0; round < rounds; ++round) {
      is_edited = !is_edited;
      first.push_back(start_ms(options, is_edited, peak_mb));
      again.push_back(start_ms(options, is_edited, peak_mb));
    }
    fmt::print("{:>8} {:>14.0f} {:>15.0f} {:>21.0f} {:>11.1f}\n", size, median(first), median(again),
               (median(first) - median(again)) * 1e6 / size, peak_mb);
  }
}

}  // namespace
}  // namespace flotilla::bench

int main(int count, char** words) try {
  flotilla::bench::time_starts({count, words});
} catch (const std::exception& error) {
  fmt::print(stderr, "verification: {}\n", error.what());
  return 1;
}
