#include "cli/online/status.hpp"

#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <thread>

#include <fmt/format.h>

#include "cli/common/connection.hpp"
#include "cli/common/report.hpp"
#include "cli/common/table.hpp"
#include "cli/common/values.hpp"
#include "client/json.hpp"

namespace flotilla::cli {
namespace {

constexpr auto status_details =
    R"(The program asks every member itself, or through a member in -c if it cannot reach one. A member is `behind` by the committed entries that it still has to apply. `sync
p99` is the time that its disk needs to make a write durable; 1 in 100 takes longer.

Some faults show late. A member notices a failed disk only when it uses it, so an idle one may be healthy until the next
command. It takes 10 seconds to report a follower that answers, but stores no new entries. For 10 seconds after a
follower starts, failed connections between it and other followers are not reported, so use --wait after a restart.

It also shows the steps of `flotilla migrate` that run or are pending. Only a failed one, or an index that differs from its rows,
makes the cluster degraded.

--wait ends when all members are up, connected and ready, and have applied the commands up to that moment, and no change
of the voters is unfinished. It may print earlier states before the final one. It waits for a member that has yet to join only if -c names it and it answers.

JSON has the names condition, summary, voters, working, needed, may_fail, cluster_id, leader, problems and notes (what, next, kind, member), steps and members. Each
member has address, node_id, voter, works, behind, and status and metrics as in flotilla/status.hpp and
flotilla/metrics.hpp. What is not known is null.

Exit status: 0 healthy; 1 degraded; 2 unavailable; 3 --wait has given up; 64 wrong usage.)";

struct StatusWords : Surveying {
  ConnectionWords connection;
  bool watch = false;
  bool wait = false;
  Seconds timeout{120};
  bool json = false;
};

constexpr std::chrono::seconds watch_interval{1};
constexpr unsigned rounds_per_report = 15;
constexpr int exit_gave_up = 3;

const Metrics* metrics_of(const Survey::Result& survey, const MemberHealth& member) {
  const auto found = survey.metrics.find(member.info.address);
  return member.status && found != survey.metrics.end() ? &found->second : nullptr;
}

std::string journal_table(const Survey::Result& survey) {
  Table table({{"journal of"}, {"restores the entries"}, {"behind", true}, {"size", true}});
  for (const MemberHealth& member : survey.health.members) {
    if (!member.status || !member.status->journal) continue;
    const Status::Journal& journal = *member.status->journal;
    table.add({member.info.address,
               journal.first_index ? fmt::format("{} to {}", journal.first_index.value, journal.last_index.value)
                                   : "none yet",
               journal.behind.count() == 0 ? "0" : duration_text(journal.behind), size_of(journal.bytes)});
  }
  return table.empty() ? "" : "\n" + table.text("  ");
}

std::string member_table(const Survey::Result& survey) {
  Table table({{"member"},
               {"role"},
               {"behind", true},
               {"sync p99", true},
               {"disk free", true},
               {"database", true},
               {"release"}});
  for (const MemberHealth& member : survey.health.members) {
    const Metrics* metrics = metrics_of(survey, member);
    std::vector<std::string> row{member.info.address, std::string(role_of(member))};
    row.push_back(member.behind ? fmt::to_string(*member.behind) : "-");
    row.push_back(metrics == nullptr || metrics->log_sync.recent_count == 0 ? "-"
                                                                            : duration_text(metrics->log_sync.p99));

    row.push_back(member.status ? size_of(member.status->free_disk_bytes) : "-");
    row.push_back(member.status ? size_of(member.status->state_bytes) : "-");
    if (member.status && member.status->buffered_bytes > 0)
      row.back() += " + " + size_of(member.status->buffered_bytes) + " buffered";
    row.push_back(member.status ? member.status->release : "-");
    table.add(std::move(row));
  }
  return table.text("  ") + journal_table(survey);
}

/// What the callers of all members did in the last second.
std::string activity(const Survey::Result& survey) {
  const auto per_second = [](std::uint64_t count, const Recent& recent) {
    return static_cast<double>(count) * 1000 / static_cast<double>(std::max<std::int64_t>(recent.time.count(), 1));
  };
  double commands = 0;
  double reads = 0;
  std::chrono::nanoseconds p99{0};
  for (const auto& [address, metrics] : survey.metrics) {
    const Recent& recent = metrics.last_second;
    commands += per_second(recent.commands, recent);
    reads += per_second(recent.reads, recent);
    p99 = std::max(p99, recent.p99);
  }
  std::uint64_t clients = 0;
  for (const MemberHealth& member : survey.health.members) {
    if (!member.status) continue;
    const Connections& connections = member.status->connections;
    clients += connections.open - std::min(connections.open, connections.members);
  }
  const std::string latency = commands > 0 ? ", p99 " + duration_text(p99) : "";
  return fmt::format("  {:.0f} commands/s{}; {:.0f} reads/s; clients: {}\n", commands, latency, reads, clients);
}

/// How long the leader has led, or an empty text if it has not answered.
std::string reign(const Health& health) {
  for (const MemberHealth& member : health.members) {
    if (member.status && member.info.id == health.leader->id) {
      return " for " + duration_text(member.status->leader_known_for);
    }
  }
  return "";
}

std::string json_of(const Survey::Result& survey) {
  using client::to_json;
  const auto member = [&](const MemberHealth& one) {
    const Metrics* metrics = metrics_of(survey, one);
    return object({{"address", json_text(one.info.address)},
                   {"node_id", to_json(one.info.id)},
                   {"voter", json(one.info.voter)},
                   {"works", json(one.works)},
                   {"behind", to_json(one.behind)},
                   {"status", to_json(one.status)},
                   {"metrics", metrics == nullptr ? "null" : to_json(*metrics)}});
  };
  const auto problem = [](const Problem& one) {
    return object({{"what", json_text(one.what)},
                   {"next", json_text(one.next)},
                   {"kind", json_text(one.kind)},
                   {"member", one.member.empty() ? "null" : json_text(one.member)}});
  };
  const Health& health = survey.health;
  return object({{"condition", json_text(to_string(health.condition))},
                 {"summary", json_text(summary(health))},
                 {"voters", json(std::uint64_t{health.voters})},
                 {"working", json(std::uint64_t{health.working})},
                 {"needed", json(std::uint64_t{health.needed})},
                 {"may_fail", json(std::uint64_t{health.may_fail})},
                 {"cluster_id", health.cluster_id ? json_text(health.cluster_id.text()) : "null"},
                 {"leader", to_json(health.leader)},
                 {"problems", list(health.problems, problem)},
                 {"notes", list(health.notes, problem)},
                 {"steps", to_json(health.steps)},
                 {"members", list(health.members, member)}}) +
         "\n";
}

/// Voters that cannot reach each other could elect no leader if the leader were restarted next.
bool misses(const MemberHealth& member, const MemberHealth& other) {
  return member.info.voter && other.info.voter && member.works && other.works &&
         std::ranges::count(member.status->unreachable, other.info.id) > 0;
}

/// Whether all members work, and none is far behind. A disk that fills up does not matter here.
bool all_work(const Health& health) {
  return health.condition != Condition::unavailable && !unfinished_change(health.members) && health.newcomers.empty() &&
         std::all_of(health.members.begin(), health.members.end(), [&health](const MemberHealth& member) {
           constexpr std::uint64_t behind_max = 10'000;
           if (!member.works || member.info.joining || member.behind.value_or(0) > behind_max) return false;
           // Right after a restart, the leader still remembers the member's last run, so ask the member itself.
           const Status& status = *member.status;
           const auto is_missed = [&](const MemberHealth& other) { return misses(member, other); };
           return status.not_ready.empty() && !status.fenced && status.leader && !status.cannot_forward &&
                  std::ranges::none_of(health.members, is_missed) &&
                  std::count(status.unreachable.begin(), status.unreachable.end(), status.leader->id) == 0;
         });
}

int give_up(double seconds, const Health& health) {
  print(stderr, wrapped(fmt::format("After {} s, not all members work and have all data.{} If a member is still "
                                    "connecting or catching up, repeat this with a longer --timeout.",
                                    seconds, health.problems.empty() ? "" : " The status above says what is missing."),
                        ""));
  for (const Address& address : health.newcomers) print(stderr, fmt::format("{} has not joined.\n", address));
  for (const MemberHealth& member : health.members) {
    const auto missed = std::ranges::find_if(health.members, [&](const auto& other) { return misses(member, other); });
    if (missed == health.members.end()) continue;
    print(stderr, wrapped(fmt::format("{} is not connected to {}. Do not restart another member until it is.",
                                      member.info.address, missed->info.address),
                          ""));
    break;
  }
  return exit_gave_up;
}

int run_status(const StatusWords& words) {
  Survey survey(client_options(words.connection));
  const auto deadline = std::chrono::steady_clock::now() + words.timeout;
  CatchingUp catching_up;
  for (unsigned round = 0;; ++round) {
    const Survey::Result result = survey.ask();
    const bool waits = words.wait && !catching_up.is_complete(result.health);
    const bool again = words.watch || waits;
    const bool gives_up = waits && words.timeout.count() != 0 && std::chrono::steady_clock::now() >= deadline;
    // A terminal shows each status in place of the one before. A file or pipe would keep them all.
    const bool shows_progress = !words.json && (::isatty(STDOUT_FILENO) != 0 || round % rounds_per_report == 0);
    if (shows_progress || words.watch || !waits || gives_up)
      show(words.json ? json_of(result) : status_text(result), again);
    if (!again) return static_cast<int>(result.health.condition);
    if (std::ferror(stdout) != 0) return Exit::output_failed;
    if (gives_up) return give_up(words.timeout.count(), result.health);
    std::this_thread::sleep_for(watch_interval);
  }
}

}  // namespace

bool CatchingUp::is_complete(const Health& health) {
  // Members settle a difference by themselves, and notice a moment later that it is gone.
  const auto is_settling = [](const MemberHealth& member) {
    const Status& status = *member.status;
    return status.unconfirmed || (status.diverged && *status.diverged == Errc::diverged);
  };
  if (!all_work(health) || std::ranges::any_of(health.members, is_settling)) {
    goal_.reset();
    return false;
  }
  const auto most = std::ranges::max_element(health.members, {},
                                             [](const MemberHealth& member) { return member.status->commit_index; });
  goal_ = std::min(goal_.value_or(most->status->commit_index), most->status->commit_index);
  return std::ranges::all_of(health.members,
                             [this](const MemberHealth& member) { return member.status->applied_index >= *goal_; });
}

void show(std::string text, bool again) {
  constexpr std::string_view from_the_top = "\x1b[H\x1b[J";
  print(stdout, again && ::isatty(STDOUT_FILENO) != 0 ? fmt::format("{}{}", from_the_top, text) : text);
}

std::string status_text(const Survey::Result& survey) {
  const Health& health = survey.health;
  std::string text = summary(health) + "\n";
  if (health.leader) {
    text += fmt::format("leader {}{}, term {}\n", health.leader->address, reign(health), health.term.value);
  }
  if (health.cluster_id) text += fmt::format("cluster id {}\n", health.cluster_id.text());
  if (!health.members.empty()) text += member_table(survey) + activity(survey);
  const auto add = [&text](const char* mark, const Problem& problem) {
    text += wrapped(mark + problem.what, "  ");
    if (!problem.next.empty()) text += wrapped("  " + problem.next, "  ");
  };
  for (const Problem& problem : health.problems) add("! ", problem);
  for (const Problem& note : health.notes) add("- ", note);
  return text;
}

void add_status(Program& program) {
  auto [verb, words] = program.add<StatusWords>(
      "status", "say whether the cluster is available, how many members may fail, and what to do next", status_details,
      run_status);
  add_connection(verb, words.connection);
  verb.add_flag("--watch", words.watch, "repeat this every second");
  CLI::Option* const wait = verb.add_flag("--wait", words.wait, "repeat this until all members work and have all data");
  add_duration(
      verb, "--timeout", words.timeout,
      fmt::format("with --wait: give up after this time, or never if it is 0. Default: {}s", words.timeout.count()))
      ->needs(wait);
  verb.add_flag("--json", words.json, "print one JSON object");
}

}  // namespace flotilla::cli
