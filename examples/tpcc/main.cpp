// A member of a database that runs a workload derived from TPC-C on itself. It has no think times, so its figures are no
// TPC results. When its time is over, or at SIGTERM or SIGINT, it checks the consistency conditions and the indexes.
#include <atomic>
#include <chrono>
#include <csignal>
#include <cstdint>
#include <exception>
#include <future>
#include <iostream>
#include <random>
#include <set>
#include <stdexcept>
#include <string>
#include <thread>

#include <flotilla/flotilla.hpp>
#include <flotilla/model.hpp>
#include "flags.hpp"
#include "terminals.hpp"

namespace {

using namespace std::chrono_literals;
using flotilla::Errc;
using flotilla::Result;
using Clock = std::chrono::steady_clock;

constexpr const char* usage = R"(usage: tpcc --data DIR [FLAG VALUE]...
  --month 1|2            the version of the program (1)
  --seconds N            how long the workload runs (10)
  --in-flight N          how many transactions run at once (64)
  --warehouses N, --items N, --customers N
                         the size of a new database (2, 100000, and 3000 per district)
  --pause N              milliseconds between two transactions (0)
  --rows-per-second N    the pace of a migration beside the workload (adaptive)
  --listen HOST:PORT     the address of this member
  --cluster HOST:PORT    once for each member, this one included
)";

struct Settings {
  flotilla::Options options;
  tpcc::Program program;
  tpcc::Scale scale;
  std::chrono::seconds time;
  int in_flight;
  flotilla::model::Pace rows_per_second;
  std::chrono::milliseconds pause;
};

std::atomic<bool> stopping = false;

Settings settings_of(tpcc::Flags flags) {
  const int pace = flags.number("--rows-per-second", 0, 0);
  Settings settings{
      {.data_dir = flags.text("--data"), .listen = flags.text("--listen"), .cluster = flags.texts("--cluster")},
      flags.number("--month", 1, 1, 2) == 1 ? tpcc::month_one_program() : tpcc::month_two_program(),
      flags.scale(),
      std::chrono::seconds(flags.number("--seconds", 10, 0)),
      flags.number("--in-flight", 64, 1, 1000),
      pace == 0 ? flotilla::model::MigrateOptions::adaptive : static_cast<std::uint32_t>(pace),
      std::chrono::milliseconds(flags.number("--pause", 0, 0))};
  flags.expect_no_more();
  if (pace != 0) settings.options.auto_migrate = false;  // only migrate() can set a pace
  if (settings.options.data_dir.empty()) throw std::invalid_argument("--data is missing");
  return settings;
}

void say(const std::string& line) {
  std::cout << line + "\n" << std::flush;
}

void must(const Result<void>& done) {
  if (!done) throw std::runtime_error(done.error().message());
}

/// Tries until all voters run this month's program, and then until the steps are done.
Result<void> migrate(flotilla::DB& db, flotilla::model::Pace rows_per_second) {
  const auto show = [](const flotilla::Status::Step& step) {
    say(step.description() + ": " + std::to_string(step.rows_done) + " of " + std::to_string(step.rows_total));
  };
  while (!stopping) {
    Result<void> done = db.migrate({.rows_per_second = rows_per_second, .timeout = 2s, .progress = show});
    if (done || !(done.error() == Errc::unknown_command || tpcc::is_outage(done.error()))) return done;
  }
  return {};
}

void work(flotilla::DB& db, const Settings& settings) {
  const tpcc::Scale scale = tpcc::load(db, settings.scale).value();
  tpcc::Random random(std::random_device{}());
  const Clock::time_point begin = Clock::now();
  const auto goes_on = [&](std::int64_t) {
    std::this_thread::sleep_for(settings.pause);
    return !stopping && Clock::now() - begin < settings.time;
  };
  const tpcc::Tally tally =
      tpcc::run_terminals(db, settings.program, scale, random, settings.in_flight, goes_on).value();
  say(std::to_string(tally.done) + " transactions in " + std::to_string((Clock::now() - begin) / 1ms) + " ms, " +
      std::to_string(tally.rolled_back) + " of them rolled back; " + std::to_string(tally.unanswered) + " unanswered");
}

/// The workload needs the indexes of month one. All later steps run beside it.
void work_and_migrate(flotilla::DB& db, const Settings& settings) {
  const bool is_new = [&] {
    const flotilla::ReadTxn txn = db.read().value();
    return txn.table("scale").empty();
  }();
  auto migration = std::async(std::launch::async, [&] { return migrate(db, settings.rows_per_second); });
  const struct StopsAtEnd {
    ~StopsAtEnd() { stopping = true; }
  } stops_at_end;
  if (is_new) must(migration.get());
  if (!stopping) work(db, settings);
  stopping = true;
  if (!is_new) must(migration.get());
}

bool check(flotilla::DB& db, const tpcc::Program& program) {
  const flotilla::ReadTxn txn = db.read().value();
  must(flotilla::model::verify(txn, program.commands));
  const std::set<int> violated = program.violated_conditions(txn);
  for (const int condition : violated) say("condition " + std::to_string(condition) + " is violated");
  if (violated.empty()) say("the conditions hold, and the indexes match their rows");
  return violated.empty();
}

}  // namespace

int main(int count, char** words) try {
  const Settings settings = settings_of({count, words});
  for (const int number : {SIGTERM, SIGINT}) std::signal(number, [](int) { stopping = true; });
  std::signal(SIGPIPE, SIG_IGN);  // a member outlives the reader of its output
  flotilla::DB db = flotilla::DB::open(settings.options, settings.program.commands).value();
  say("ready " + (settings.options.listen.empty() ? "without a port" : db.status().listen));
  while (!stopping && !db.wait_ready(1, {.timeout = 1s})) {
    if (const auto fault = db.status().fault) must(flotilla::fail(*fault));
  }
  work_and_migrate(db, settings);
  for (const flotilla::Status::Step& step : db.status().steps) say("not yet done: " + step.description());
  const bool is_right = check(db, settings.program);
  must(db.close());
  return is_right ? 0 : 1;
} catch (const std::invalid_argument& wrong) {
  std::cerr << "tpcc: " << wrong.what() << "\n" << usage;
  return 2;
} catch (const std::exception& error) {
  std::cerr << "tpcc: " << error.what() << "\n";
  return 1;
}
