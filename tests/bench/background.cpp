// The programs that background.py runs. docs/performance.md has the method.
//
//   background jobs DIRECTORY ROWS         times jobs and migrations beside other calls
//   background hold ADDRESSES LEASES       keeps leases alive until its input ends
//   background watch ADDRESSES PER_SECOND  writes and watches until its input ends
//
// With other arguments, it is a member.
#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstdio>
#include <functional>
#include <ranges>
#include <stdexcept>
#include <string>
#include <thread>
#include <vector>

#include <fmt/format.h>

#include <flotilla/client.hpp>
#include <flotilla/command_line.hpp>
#include <flotilla/flotilla.hpp>
#include <flotilla/model.hpp>
#include "runs.hpp"

namespace flotilla::bench {

struct Visit {
  int user = 0;
  std::string page;
};
struct RatedVisit {
  int user = 0;
  std::string page;
  int rating = 3;
};

namespace {

using namespace std::chrono_literals;
using Clock = std::chrono::steady_clock;
using Seconds = std::chrono::duration<double>;

constexpr auto visits = model::table<int, Visit>("visits");
constexpr auto rated_visits = model::table<int, RatedVisit>("visits", model::added<"rating">);
constexpr auto counters = model::table<int, std::int64_t>("counters");
constexpr Command<void(int, int)> fill{"fill", "first", "end"};
constexpr Command<void(int)> count{"count"};
constexpr Command<model::LeaseId()> grant{"grant"};
constexpr Command<void()> expire{"expire"};
constexpr model::Job<> purge{"purge"};

template <const auto& Visits>
Commands program() {
  Commands all;
  all.add(Visits, counters, model::leases).add(purge, model::removal([](WriteTxn& txn) { return Visits(txn).all(); }));
  all.add(fill, [](WriteTxn& txn, int first, int end) {
    for (int id = first; id < end; ++id) Visits(txn).put(id, {id % 1000, std::string(60, 'x')});
  });
  all.add(count, [](WriteTxn& txn, int key) { counters(txn).put(key, counters(txn).get(key).value_or(0) + 1); });
  all.add(grant, [](WriteTxn& txn) { return model::grant_lease(txn, 10s, expire()); });
  return all.add(expire, [](WriteTxn& /*txn*/) {});
}

struct Load {
  int callers = 0;
  Clock::duration interval = {};  ///< 0: each calls again at once
};
struct Measured {
  double seconds = 0;
  double rate = 0;
  double p99_ms = 0;
};

/// Runs `work` while the callers count.
Measured beside(Client& client, Load load, const std::function<void()>& work) {
  std::vector<std::vector<double>> latencies(load.callers);
  const Clock::time_point begun = Clock::now();
  {
    std::vector<std::jthread> callers;
    callers.reserve(latencies.size());
    for (std::vector<double>& own : latencies) {
      callers.emplace_back([&, key = static_cast<int>(callers.size())](const std::stop_token& stop) {
        for (Clock::time_point next = begun; !stop.stop_requested();
             std::this_thread::sleep_until(next += load.interval)) {
          const Clock::time_point sent = Clock::now();
          must(client.call(count, key));
          own.push_back(1000 * Seconds(Clock::now() - sent).count());
        }
      });
    }
    work();
  }
  const double seconds = Seconds(Clock::now() - begun).count();
  auto all = latencies | std::views::join | std::ranges::to<std::vector>();
  std::ranges::sort(all);
  return {seconds, static_cast<double>(all.size()) / seconds, all.empty() ? 0 : all[all.size() * 99 / 100]};
}

/// Removes or converts the rows of a new database. Returns the figures of the callers before and meanwhile.
std::pair<Measured, Measured> time_work(const std::string& parent, int rows, Load load, bool migrates) {
  const RunDirectory directory(parent);
  Options options{.data_dir = directory.path() / "data", .listen = "127.0.0.1:0", .bootstrap = true};
  {
    DB db = DB::open(options, program<visits>()).value();
    must(db.migrate());
    for (int first = 0; first < rows; first += 10'000) must(db.call(fill, first, std::min(rows, first + 10'000)));
    options.listen = db.status().listen;
  }
  options.auto_migrate = false;  // so that it begins with the measurement
  DB db = DB::open(options, migrates ? program<rated_visits>() : program<visits>()).value();
  Client client = Client::open({.addresses = {options.listen}}).value();
  must(client.call(count, 0));
  const Measured before = beside(client, load, [] { std::this_thread::sleep_for(2s); });
  return {before, beside(client, load, [&] {
            if (migrates) return must(db.migrate());
            db.call(purge).value();
            while (!db.read()->table("visits").empty()) std::this_thread::sleep_for(10ms);
          })};
}

void time_jobs(const std::string& directory, int rows) {
  for (const int callers : {1, 8, 64}) {
    const auto [alone, shared] = time_work(directory, rows, {callers}, false);
    fmt::print(
        "{:>2} callers beside a job: {:.2f} of {:.0f} calls/s, {:.1f} times the p99 of {:.2f} ms; the job takes {:.1f} "
        "s\n",
        callers, shared.rate / alone.rate, alone.rate, shared.p99_ms / alone.p99_ms, alone.p99_ms, shared.seconds);
  }
  for (const bool migrates : {false, true}) {
    const double idle = time_work(directory, rows, {}, migrates).second.seconds;
    const Measured shared = time_work(directory, rows, {1, 20ms}, migrates).second;
    fmt::print("a {} beside 50 writes/s: {:.2f} of {:.0f} rows/s; the writes have a p99 of {:.1f} ms\n",
               migrates ? "migration" : "job", idle / shared.seconds, rows / idle, shared.p99_ms);
  }
}

Client connect(std::string_view addresses) {
  return Client::open({.addresses = addresses | std::views::split(',') | std::ranges::to<std::vector<std::string>>()})
      .value();
}

void say(const std::string& line) {
  fmt::print("{}\n", line);
  static_cast<void>(std::fflush(stdout));
}

void hold(Client client, std::size_t leases) {
  constexpr std::size_t threads = 64;
  std::vector<model::KeptLease> kept(leases);
  std::atomic<int> doubts = 0;
  {
    std::vector<std::jthread> granting;
    granting.reserve(threads);
    for (std::size_t first = 0; first < threads; ++first) {
      granting.emplace_back([&, first] {
        for (std::size_t at = first; at < leases; at += threads)
          kept[at] =
              client
                  .keep_alive(client.call(grant).value(),
                              [&](model::LeaseState state) { doubts += state == model::LeaseState::held ? 0 : 1; })
                  .value();
      });
    }
  }
  say("ready");
  static_cast<void>(std::getchar());
  say(fmt::format("{} held, {} doubts", std::ranges::count_if(kept, &model::KeptLease::is_held), doubts.load()));
  kept.clear();  // the handlers refer to `doubts`
}

void watch(Client client, int per_second) {
  constexpr int writers = 10;
  std::atomic<std::int64_t> written = 0;
  std::atomic<std::int64_t> heard = 0;
  std::atomic<int> resets = 0;
  std::atomic<int> wrong = 0;
  std::vector<std::int64_t> last(writers);
  const auto hear = [&](const model::Changes<int, std::int64_t>& changes) {
    resets += changes.reset ? 1 : 0;
    for (const auto& [key, value] : changes.rows) {
      const std::int64_t previous = std::exchange(last.at(key), value.value_or(0));
      wrong += value == previous + 1 ? 0 : 1;
      ++heard;
    }
  };
  must(client.migrate());
  const ClientSubscription subscription = model::subscribe(client, counters, hear, client.index()).value();
  {
    std::vector<std::jthread> writing;
    writing.reserve(writers);
    for (int key = 0; key < writers; ++key) {
      writing.emplace_back([&, key](const std::stop_token& stop) {
        for (auto next = Clock::now(); !stop.stop_requested(); ++written) {
          must(client.call_until_known(count(key)));
          std::this_thread::sleep_until(next += std::chrono::microseconds(writers * 1'000'000 / per_second));
        }
      });
    }
    say("ready");
    static_cast<void>(std::getchar());
  }
  for (int left = 100; left > 0 && heard < written; --left) std::this_thread::sleep_for(100ms);
  say(fmt::format("{} of {} changes heard, {} out of order, {} resets", heard.load(), written.load(), wrong.load(),
                  resets.load()));
}

}  // namespace
}  // namespace flotilla::bench

int main(int count, char** words) try {
  namespace bench = flotilla::bench;
  const std::string verb = count == 4 ? words[1] : "";
  if (verb == "jobs") {
    bench::time_jobs(words[2], std::stoi(words[3]));
  } else if (verb == "hold") {
    bench::hold(bench::connect(words[2]), std::stoul(words[3]));
  } else if (verb == "watch") {
    bench::watch(bench::connect(words[2]), std::stoi(words[3]));
  } else {
    return flotilla::run_command_line(count, words, bench::program<bench::visits>());
  }
} catch (const std::exception& error) {
  fmt::print(stderr, "background: {}\n", error.what());
  return 1;
}
