// The subcommand `timers`.
#include <algorithm>
#include <chrono>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "base/printable.hpp"
#include "cli/common/bytes.hpp"
#include "cli/common/connection.hpp"
#include "cli/common/report.hpp"
#include "encoding/error_text.hpp"
#include "flotilla/detail/failed_timer.hpp"
#include "flotilla/detail/hex.hpp"
#include "flotilla/encoding.hpp"
#include "state/apply/timer_admin.hpp"

namespace flotilla::cli {
namespace {

constexpr auto timers_details =
    R"(Lists the timers that have not run yet, the earliest first. Each line has the id, the due time, the command and its
arguments. If the command is typed and the arguments fit its parameters, they appear as JSON with the names of their fields.
Otherwise, each argument appears as a string of its bytes. A long list is read in pages, while timers may start and end.

  flotilla timers --command expire
  flotilla timers cancel ID...
  flotilla timers cancel --command expire
  flotilla timers failed
  flotilla timers retry ID...
  flotilla timers drop --command expire

`cancel` also works for a command that the program no longer has. It never cancels
the timers of migrations or of the Redis server. A token needs the permission `administer` for all actions.

`failed` lists the timers whose commands have failed, each with its error. `retry` runs them once more, now, under new ids.
`drop` forgets them. Both take IDs or --command.

JSON has the names id, due_us, command, typed and arguments. A failed timer also has failed_us, index, code and message.

Exit status: 0 done; 1 refused, an ID has no timer, or there is none to retry or drop; 64 wrong usage.)";

constexpr std::chrono::seconds cancel_timers_timeout{30};
/// The result of a call lists the missing ids. It must stay small, because a member can answer a repeated call only if
/// its result is small.
constexpr std::size_t timer_ids_per_call = 1000;

struct TimerArguments {
  ConnectionWords connection;
  std::string action = "list";
  std::vector<std::string> ids;
  std::string command;
  bool json = false;
};

bool is_timer_id_text(std::string_view text) {
  return text.size() == 2 * state::timer_id_bytes &&
         text.find_first_not_of("0123456789abcdef") == std::string_view::npos;
}

/// Decodes the answer of a member.
template <class Answer>
Result<Answer> timers_answer(const Result<Bytes>& bytes) {
  if (!bytes) return fail(bytes.error());
  Answer answer;
  if (decode_value(*bytes, answer)) return answer;
  return fail(Errc::version_unsupported, "this program does not understand the answer of the member; update it");
}

/// Returns the parameters of the timer's command as a tuple, or an empty text if it is not typed.
std::string parameters_in(const state::TimerPage& page, const ReadTxn::Timer& timer) {
  const auto types = page.parameter_types.find(timer.command);
  return types == page.parameter_types.end() ? "" : fmt::format("tuple({})", fmt::join(types->second, ","));
}

std::uint64_t microseconds_of(LogTime time) {
  return static_cast<std::uint64_t>(time.time_since_epoch().count());
}

std::string timer_line(const ReadTxn::Timer& timer, std::string_view parameters, bool as_json) {
  const auto typed = detail::typed_arguments(timer, parameters);
  const std::string arguments = typed ? list(*typed, without_controls) : list(timer.args, json_bytes);
  const std::uint64_t due = microseconds_of(timer.time);
  if (!as_json)
    return fmt::format("{}  {}  {}  {}", detail::hex_of(timer.id), time_text(due), printable(timer.command), arguments);
  return object({{"id", json_text(detail::hex_of(timer.id))},
                 {"due_us", json(due)},
                 {"command", json_bytes(timer.command)},
                 {"typed", json(typed.has_value())},
                 {"arguments", arguments}});
}

std::string failed_timer_lines(const detail::FailedTimer& failed, bool as_json) {
  std::string line = timer_line(failed.timer, failed.parameters, as_json);
  const std::uint64_t time = microseconds_of(failed.failed_at);
  const std::string_view message = encoding::without_cut_character(failed.message);
  if (!as_json)
    return fmt::format("{}\n  failed at {}, in entry {}: {}\n", line, time_text(time), failed.index,
                       printable(message));
  line.back() = ',';
  return line +
         object({{"failed_us", json(time)},
                 {"index", json(failed.index)},
                 {"code", json(std::uint64_t{failed.code})},
                 {"message", json_bytes(message)}})
             .substr(1) +
         "\n";
}

/// Returns all pages as one, with the revision of the first. They have at most 16 MiB.
Result<detail::FailedTimerPage> fetch_failed_timers(Client& client, const std::string& command) {
  detail::FailedTimerPage all;
  do {
    const auto answer =
        client.query(detail::failed_timers_query, {command, all.next}, {.consistency = Consistency::linearizable});
    const auto page = timers_answer<detail::FailedTimerPage>(answer.map([](const auto& found) { return found.value; }));
    if (!page) return page;
    if (all.next.empty()) all.revision = page->revision;
    all.timers.insert(all.timers.end(), page->timers.begin(), page->timers.end());
    all.next = page->next;
  } while (!all.next.empty());
  return all;
}

int list_failed_timers(Client& client, const TimerArguments& args) {
  const auto failed = fetch_failed_timers(client, args.command);
  if (!failed) return refuse(failed.error());
  for (const detail::FailedTimer& one : failed->timers) print(stdout, failed_timer_lines(one, args.json));
  if (failed->timers.empty() && !args.json) print(stderr, "No failed timer is kept.\n");
  return Exit::done;
}

/// Makes one call, and updates the revision that the next retry must name.
Result<void> retry_or_drop(Client& client, const detail::FailedTimer& failed, bool retries, std::uint64_t& revision) {
  const std::vector<std::string> call_args =
      retries ? std::vector{std::string(state::retry_action), std::to_string(revision), encode_value(failed)}
              : std::vector{std::string(state::drop_action), failed.timer.id};
  return timers_answer<std::uint64_t>(
             client.command_until_known(state::failed_timers_command, call_args, {}, cancel_timers_timeout))
      .map([&](std::uint64_t newer) { revision = newer; });
}

int retry_or_drop_timers(Client& client, const TimerArguments& args) {
  auto failed = fetch_failed_timers(client, args.command);
  if (!failed) return refuse(failed.error());
  if (args.ids.empty() && failed->timers.empty()) {
    print(stderr, fmt::format("There is no failed timer of the command {}. `flotilla timers failed` lists all.\n",
                              in_quotes(args.command)));
    return Exit::refused;
  }
  const bool retries = args.action == "retry";
  std::set<std::string> missing(args.ids.begin(), args.ids.end());
  std::size_t count = 0;
  Result<void> done;
  for (auto one = failed->timers.begin(); done && one != failed->timers.end(); ++one) {
    if (!args.ids.empty() && missing.erase(detail::hex_of(one->timer.id)) == 0) continue;
    done = retry_or_drop(client, *one, retries, failed->revision);
    if (done) ++count;
  }
  if (done || count > 0)
    print(stdout,
          fmt::format("{} {} {}.\n", retries ? "Restarted" : "Dropped", count, count == 1 ? "timer" : "timers"));
  if (!done) return refuse(done.error());
  for (const std::string& id : missing)
    print(stderr, fmt::format("There is no failed timer {}. It may have been retried or dropped.\n", id));
  return missing.empty() ? Exit::done : Exit::refused;
}

int list_waiting_timers(Client& client, const TimerArguments& args) {
  bool has_any = false;
  Bytes after;
  do {
    const auto answer =
        client.query(state::timers_query, {args.command, after}, {.consistency = Consistency::linearizable});
    const auto page = timers_answer<state::TimerPage>(answer.map([](const auto& found) { return found.value; }));
    if (!page) return refuse(page.error());
    std::string lines;
    for (const ReadTxn::Timer& timer : page->timers)
      lines += timer_line(timer, parameters_in(*page, timer), args.json) + "\n";
    print(stdout, lines);
    has_any = has_any || !lines.empty();
    after = page->next;
  } while (!after.empty());
  if (!has_any && !args.json)
    print(stderr, args.command.empty() ? "No timer is waiting.\n" : "No timer of this command is waiting.\n");
  if (const auto failed = args.json ? detail::FailedTimerPage() : fetch_failed_timers(client, args.command);
      failed && !failed->timers.empty())
    print(stderr, "Some timers have failed. `flotilla timers failed` lists them.\n");
  return Exit::done;
}

/// Makes one call, and adds its result to `total`.
Result<void> cancel_timers_once(Client& client, const std::vector<std::string>& call_args,
                                state::CancelledTimers& total) {
  const auto cancelled = timers_answer<state::CancelledTimers>(
      client.command_until_known(state::cancel_timers_command, call_args, {}, cancel_timers_timeout));
  if (!cancelled) return fail(cancelled.error());
  total.count += cancelled->count;
  total.missing.insert(total.missing.end(), cancelled->missing.begin(), cancelled->missing.end());
  total.next = cancelled->next;
  return {};
}

Result<void> cancel_timers_of_command(Client& client, const std::string& command, state::CancelledTimers& total) {
  while (true) {
    auto done = cancel_timers_once(client, {std::string(state::cancel_by_command), command, total.next}, total);
    if (!done || total.next.empty()) return done;
  }
}

Result<void> cancel_timers_with_ids(Client& client, const std::set<std::string>& ids, state::CancelledTimers& total) {
  for (auto id = ids.begin(); id != ids.end();) {
    std::vector<std::string> call_args{std::string(state::cancel_by_ids)};
    for (; id != ids.end() && call_args.size() <= timer_ids_per_call; ++id)
      call_args.push_back(detail::bytes_of_hex(*id).value());
    if (auto done = cancel_timers_once(client, call_args, total); !done) return done;
  }
  return {};
}

void explain_missing_timers(Client& client, const std::vector<Bytes>& ids) {
  const auto failed = fetch_failed_timers(client, "").value_or(detail::FailedTimerPage()).timers;
  for (const Bytes& id : ids) {
    const std::string text = detail::hex_of(id);
    if (std::ranges::any_of(failed, [&](const detail::FailedTimer& one) { return one.timer.id == id; })) {
      print(stderr, fmt::format("The timer {0} has run and failed. `flotilla timers drop {0}` forgets it.\n", text));
    } else {
      print(stderr, fmt::format("There is no timer {}. It may have run, or have been cancelled.\n", text));
    }
  }
}

int cancel_waiting_timers(Client& client, const TimerArguments& args) {
  state::CancelledTimers total;
  const auto done = args.ids.empty() ? cancel_timers_of_command(client, args.command, total)
                                     : cancel_timers_with_ids(client, {args.ids.begin(), args.ids.end()}, total);
  if (done || total.count > 0)
    print(stdout, fmt::format("Cancelled {} {}.\n", total.count, total.count == 1 ? "timer" : "timers"));
  if (!total.missing.empty()) explain_missing_timers(client, total.missing);
  if (!done) return refuse(done.error());
  return total.missing.empty() ? Exit::done : Exit::refused;
}

std::string timers_usage_error(const TimerArguments& args) {
  if (args.action == "list" || args.action == "failed")
    return args.ids.empty() ? "" : "only `cancel`, `retry` and `drop` take an ID";
  if (args.action != "cancel" && args.action != "retry" && args.action != "drop")
    return "ACTION must be list, cancel, failed, retry or drop";
  if (args.json) return "only `list` and `failed` take --json";
  if (args.ids.empty() == args.command.empty()) return fmt::format("`{}` takes either IDs or --command", args.action);
  const auto wrong = std::ranges::find_if_not(args.ids, is_timer_id_text);
  return wrong == args.ids.end() ? "" : in_quotes(*wrong) + " is not an ID as `flotilla timers` prints them";
}

int run_timers(const TimerArguments& args) {
  if (const std::string why = timers_usage_error(args); !why.empty()) {
    print(stderr, fmt::format("{}\n`flotilla timers --help` explains the usage.\n", why));
    return Exit::wrong_usage;
  }
  auto client = connect(args.connection);
  if (!client) return refuse(client.error());
  if (args.action == "list") return list_waiting_timers(*client, args);
  if (args.action == "failed") return list_failed_timers(*client, args);
  return args.action == "cancel" ? cancel_waiting_timers(*client, args) : retry_or_drop_timers(*client, args);
}

}  // namespace

void add_timers(Program& program) {
  auto [subcommand, args] = program.add<TimerArguments>(
      "timers", "list or cancel waiting timers, and retry failed ones", timers_details, run_timers);
  subcommand.add_option("ACTION", args.action, "list, cancel, failed, retry or drop. Default: list");
  subcommand.add_option("ID", args.ids, "with `cancel`, `retry` or `drop`: the timers");
  subcommand.add_option("--command", args.command, "all timers of this command, and no others")->option_text("NAME");
  subcommand.add_flag("--json", args.json, "with `list` or `failed`: print one JSON object per line");
  add_connection(subcommand, args.connection);
}

}  // namespace flotilla::cli
