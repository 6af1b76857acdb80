#include "cli/online/decisions.hpp"

#include <algorithm>
#include <chrono>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <thread>
#include <utility>

#include <fmt/format.h>

#include "cli/common/report.hpp"
#include "cli/online/quorum.hpp"
#include "client/internal_calls.hpp"
#include "state/values/skipped.hpp"

namespace flotilla::cli {
namespace {

constexpr auto decide_details =
    R"(This is a last resort, for members that have computed different writes when the cluster cannot decide by itself.
`flotilla status` then says so. First start all voters, because that usually settles it without a risk.

The data of MEMBER counts from then on, and the other members replace theirs with a copy of it. That can take back
answers: a caller may have got a result that was computed from the other data. To keep that data, first run
`flotilla backup --local` for each member.

MEMBER is the address of a voter, or the beginning of its id.

Exit status: 0 done; 1 refused or not finished, and the output says why; 64 wrong usage.)";

struct DecideWords : Surveying {
  ConnectionWords connection;
  std::string member;
  bool yes = false;
};

/// This allows for a supervisor that pauses before a restart.
constexpr std::chrono::seconds settling_max{60};
constexpr std::chrono::milliseconds settling_poll{200};

/// Asks all members, and fails if none leads. The cluster need not be available.
Result<Health> ask_led_cluster(Survey& survey) {
  Health health = survey.ask().health;
  if (health.leader) return health;
  return fail(Errc::no_leader, fmt::format("{}. This needs a leader, so nothing was changed. `flotilla status` says "
                                           "what to do",
                                           summary(health)));
}

/// Has the decision logged, and waits until a majority agrees on `entry`.
int settle(const ConnectionWords& connection, Survey& survey, Index entry,
           const std::function<Result<void>(Client&)>& ask) {
  auto client = connect(connection);
  if (!client) return refuse(client.error());
  // A member may end its process before it has answered, so only the status shows the outcome.
  const auto logged = ask(*client);
  if (!logged && logged.error() != Errc::outcome_unknown) return refuse(logged.error());
  const auto deadline = std::chrono::steady_clock::now() + settling_max;
  for (;; std::this_thread::sleep_for(settling_poll)) {
    const Health health = survey.ask().health;
    const auto past = std::ranges::find_if(
        health.members, [&](const MemberHealth& one) { return one.status && one.status->confirmed_index >= entry; });
    if (past != health.members.end()) {
      print(stdout, fmt::format("The cluster is past entry {}. `flotilla status` shows its decision.\n", entry.value));
      return Exit::done;
    }
    if (std::chrono::steady_clock::now() < deadline) continue;
    return refuse(Error(Errc::timeout, fmt::format("The request {} in the log, but no majority agrees on entry {} yet. "
                                                   "Start all members that have ended. `flotilla status` says more",
                                                   logged ? "is" : "may be", entry.value)));
  }
}

int run_decide(const DecideWords& words) {
  Survey survey(client_options(words.connection));
  const auto health = ask_led_cluster(survey);
  if (!health) return refuse(health.error());
  const auto member = find_member(*health, words.member);
  if (!member) return refuse(member.error());
  const std::optional<Status>& status = member->status;
  if (!status) {
    return refuse(
        Error(Errc::invalid_argument, fmt::format("{} does not answer, so nothing was changed", member->info.address)));
  }
  if (const auto& cause = status->unconfirmed ? status->unconfirmed : status->diverged)
    print(stdout, wrapped(fmt::format("{} reports: {}.", member->info.address, cause->message()), ""));
  print(stdout, wrapped(fmt::format("All other members will replace their data with that of {}. THIS CAN TAKE BACK "
                                    "ANSWERS that callers have got from them. If a voter is down, start it instead.",
                                    member->info.address),
                        ""));
  if (!confirmed("Keep only the data of that member?", words.yes))
    return refuse(Error(Errc::invalid_argument, "Nothing was changed."));
  return settle(words.connection, survey, status->applied_index,
                [&](Client& client) { return client::decide(client, member->info.id); });
}

}  // namespace

int skip_in_cluster(ConnectionWords connection, const std::string& entry, bool yes) {
  if (!connection.load_token() || !connection.may_administer()) return Exit::wrong_usage;
  const auto id = state::parse_entry_id(entry);
  if (!id) return refuse(id.error());
  Survey survey(client_options(connection));
  const auto health = ask_led_cluster(survey);
  if (!health) return refuse(health.error());
  print(stdout, wrapped(fmt::format("The command of entry {} will fail, unless a majority completes it first. Members "
                                    "that are inside it end their process. If no supervisor restarts them, start them "
                                    "again yourself.",
                                    id->index.value),
                        ""));
  if (!confirmed("Skip it?", yes)) return refuse(Error(Errc::invalid_argument, "Nothing was changed."));
  return settle(connection, survey, id->index, [&](Client& client) { return client::skip(client, *id); });
}

void add_decide(Program& program) {
  auto [verb, words] = program.add<DecideWords>(
      "decide", "keep the data of one member if the members differ; this can take back answers", decide_details,
      run_decide);
  add_connection(verb, words.connection);
  verb.add_option("MEMBER", words.member, "the voter whose data is right")->required();
  verb.add_flag("--yes", words.yes, "do not ask");
}

}  // namespace flotilla::cli
