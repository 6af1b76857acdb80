#include <algorithm>
#include <array>
#include <chrono>
#include <map>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "base/printable.hpp"
#include "cli/common/connection.hpp"
#include "cli/common/report.hpp"
#include "cli/common/table.hpp"
#include "cli/online/status.hpp"

namespace flotilla::cli {
namespace {

constexpr auto top_details =
    R"(The durations are means of the last second. The leader has all stages, and followers have those of the log and of apply:
  queue       from the call of a command until the member takes it
  log_wait    a write of the log waits for the previous one
  log_write   writing a block of the log
  log_sync    making it durable. This is the speed of the disk
  quorum      until a majority has the entries. This is the speed of the network and of the other disks
  apply_wait  committed entries wait for the previous ones
  apply       running the commands
  completion  giving the results to the callers
  command     the whole way, from the call until the result

Below them are the commands, queries and HTTP routes that took the most time in that second. All members run each command, so
it has the figures of the member that ran it most often. Those of queries and routes are sums over the members.

Ctrl-C ends it.

Exit status: 64 wrong usage.)";

struct TopWords : Surveying {
  ConnectionWords connection;
};

constexpr std::chrono::seconds top_interval{1};

constexpr std::array stages{std::pair("queue", &Metrics::queue),         std::pair("log_wait", &Metrics::log_wait),
                            std::pair("log_write", &Metrics::log_write), std::pair("log_sync", &Metrics::log_sync),
                            std::pair("quorum", &Metrics::quorum),       std::pair("apply_wait", &Metrics::apply_wait),
                            std::pair("apply", &Metrics::apply),         std::pair("completion", &Metrics::completion),
                            std::pair("command", &Metrics::command)};

/// What the members did between two surveys.
class Activity {
 public:
  Activity(const std::map<Address, Metrics>& before, const std::map<Address, Metrics>& now, double seconds)
      : seconds_(seconds) {
    for (const auto& [address, metrics] : now) {
      const auto old = before.find(address);
      const bool same_run = old != before.end() && old->second.logged_entries <= metrics.logged_entries;
      if (same_run) members_.emplace(address, std::pair(old->second, metrics));
    }
  }

  std::string text() const {
    std::vector<Table::Column> columns{{"last second"}};
    for (const auto& [address, both] : members_) columns.push_back({address, true});
    Table table(std::move(columns));
    add_row(table, "commands",
            [&](const Metrics& before, const Metrics& now) { return rate(before.command.count, now.command.count); });
    add_row(table, "entries applied", [&](const Metrics& before, const Metrics& now) {
      return rate(before.applied_entries, now.applied_entries);
    });
    for (const auto& [name, stage] : stages) {
      add_row(table, name,
              [stage = stage](const Metrics& before, const Metrics& now) { return mean(before.*stage, now.*stage); });
    }
    return table.text("  ") + busiest_calls();
  }

 private:
  struct Work {
    std::uint64_t count = 0;
    std::uint64_t failures = 0;
    std::chrono::nanoseconds time{0};
  };
  using KindAndName = std::pair<std::string, std::string>;

  std::map<KindAndName, Work> work_of_calls() const {
    std::map<KindAndName, Work> all;
    for (const auto& [address, both] : members_) {
      std::map<KindAndName, Work> earlier;
      for (const auto& one : both.first.calls)
        earlier[{one.kind, one.name}] = {one.time.count, one.failures, one.time.sum};
      for (const auto& one : both.second.calls) {
        const Work& old = earlier[{one.kind, one.name}];
        if (one.time.count <= old.count || one.failures < old.failures) continue;
        const Work here{one.time.count - old.count, one.failures - old.failures, one.time.sum - old.time};
        Work& work = all[{one.kind, one.name}];
        if (one.kind != "command")
          work = {work.count + here.count, work.failures + here.failures, work.time + here.time};
        if (one.kind == "command" && here.count > work.count) work = here;
      }
    }
    return all;
  }
  std::string busiest_calls() const {
    constexpr std::size_t shown_max = 10;
    const auto all = work_of_calls();
    std::vector<std::pair<KindAndName, Work>> busiest(all.begin(), all.end());
    std::ranges::stable_sort(busiest, std::greater(), [](const auto& one) { return one.second.time; });
    busiest.resize(std::min(busiest.size(), shown_max));
    Table table({{"kind"}, {"name"}, {"calls", true}, {"failures", true}, {"mean", true}});
    for (const auto& [key, work] : busiest) {
      table.add({printable(key.first), printable(key.second), rate(0, work.count), rate(0, work.failures),
                 duration_text(work.time / static_cast<std::int64_t>(work.count))});
    }
    return table.empty() ? "" : "\n" + table.text("  ");
  }
  template <class Value>
  void add_row(Table& table, std::string name, Value value) const {
    std::vector<std::string> row{std::move(name)};
    for (const auto& [address, both] : members_) row.push_back(value(both.first, both.second));
    table.add(std::move(row));
  }
  std::string rate(std::uint64_t before, std::uint64_t now) const {
    return fmt::format("{:.0f}/s", static_cast<double>(now - before) / seconds_);
  }
  static std::string mean(const Distribution& before, const Distribution& now) {
    if (now.count <= before.count) return "-";
    return duration_text((now.sum - before.sum) / static_cast<std::int64_t>(now.count - before.count));
  }

  double seconds_;
  std::map<Address, std::pair<Metrics, Metrics>> members_;
};

int run_top(const TopWords& words) {
  Survey survey(client_options(words.connection));
  std::map<Address, Metrics> before = survey.ask().metrics;
  for (auto asked = std::chrono::steady_clock::now(); std::ferror(stdout) == 0;) {
    std::this_thread::sleep_until(asked + top_interval);
    const Survey::Result now = survey.ask();
    const auto later = std::chrono::steady_clock::now();
    const Activity activity(before, now.metrics, std::chrono::duration<double>(later - asked).count());
    show(status_text(now) + "\n" + activity.text(), true);
    before = now.metrics;
    asked = later;
  }
  return Exit::output_failed;
}

}  // namespace

void add_top(Program& program) {
  auto [verb, words] = program.add<TopWords>(
      "top", "show the status each second, with rates and the time that each stage of a write takes", top_details,
      run_top);
  add_connection(verb, words.connection);
}

}  // namespace flotilla::cli
