#include "cli/online/decisions.hpp"

#include <algorithm>
#include <chrono>
#include <string>
#include <thread>

#include <fmt/format.h>

#include "cli/common/report.hpp"
#include "cli/online/quorum.hpp"
#include "client/internal_calls.hpp"
#include "flotilla/survey.hpp"
#include "state/values/skipped.hpp"

namespace flotilla::cli {
namespace {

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
int settle(const ConnectionWords& connection, Survey& survey, const state::EntryId& id) {
  const Index entry = id.index;
  auto client = connect(connection);
  if (!client) return refuse(client.error());
  // A member may end its process before it has answered, so only the status shows the outcome.
  const auto logged = client::skip(*client, id);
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

}  // namespace

int skip_in_cluster(ConnectionWords connection, const std::string& entry, bool yes) {
  if (!connection.load_token() || !connection.may_administer()) return Exit::wrong_usage;
  const auto id = state::parse_entry_id(entry);
  if (!id) return refuse(id.error());
  Survey survey(client_options(connection));
  const auto health = ask_led_cluster(survey);
  if (!health) return refuse(health.error());
  print(stdout,
        wrapped(fmt::format("The command of entry {} will fail, unless a majority completes it first. Members "
                            "that are inside it end their process. If no supervisor restarts them, start them "
                            "again yourself. If an absent voter has answered that call, the answer is taken back.",
                            id->index.value),
                ""));
  if (!confirmed("Skip it?", yes)) return refuse(Error(Errc::invalid_argument, "Nothing was changed."));
  return settle(connection, survey, *id);
}

}  // namespace flotilla::cli
