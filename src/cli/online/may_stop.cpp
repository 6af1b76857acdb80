// The subcommand `may-stop`.
//
// Two members may be asked at the same moment, and each would see the other one working. So a member first announces
// that it stops, which makes it not ready, and only a look at the cluster after that counts. Of any two, at least one then
// sees the announcement of the other. It withdraws its own, and tries again after a random pause.
#include <algorithm>
#include <chrono>
#include <random>
#include <string>
#include <thread>
#include <vector>

#include <fmt/ranges.h>

#include "cli/common/connection.hpp"
#include "cli/common/report.hpp"
#include "cli/common/values.hpp"
#include "client/internal_calls.hpp"

namespace flotilla::cli {
namespace {

constexpr auto may_stop_details = R"(  flotilla may-stop -c 10.0.0.2:7481 && ssh 10.0.0.2 systemctl restart flotilla

It asks for the first member in -c, and ends once the other voters can commit and elect a leader without it. The member
then counts as not ready for a minute, so that no second one gets the same answer. Stop it within that time.

It does not wait if that cannot help: if the member is a learner, if the cluster has only one or two voters, if the
majority is lost already, or if all working voters are waiting to stop.

With --all-except, it waits for nothing. It checks that the cluster can shrink to these members without losing a voter,
whether they run or not. If no member answers, it only warns.

Exit status: 0 the member may stop; 1 it does not answer, or a voter is left out; 3 it has given up; 64 wrong usage.)";

struct MayStopWords : Surveying {
  ConnectionWords connection;
  Seconds timeout{120};
  Seconds drain{0};
  std::vector<std::string> all_except;
};

constexpr int exit_must_stay = 3;

struct StopVerdict {
  bool may_stop = false;
  std::string reason;
};

/// Whether the others can do without this voter. Its own state is irrelevant, so a flawless voter takes its place.
bool is_dispensable(const Health& health, NodeId voter) {
  std::vector<MemberHealth> members = health.members;
  for (MemberHealth& member : members) {
    if (member.info.id == voter) member = {.info = member.info, .works = true, .has_room = true};
  }
  return failures_tolerated(members) > 0;
}

StopVerdict judge_stop(const Health& health, NodeId id) {
  const auto own = std::ranges::find(health.members, id, [](const MemberHealth& one) { return one.info.id; });
  const bool is_changing = unfinished_change(health.members).has_value();
  if (own == health.members.end() || !own->info.voter) {
    if (!is_changing) return {true, "it is no voter"};
  } else if (!own->status) {
    return {false, "it has stopped answering"};
  } else if (!is_changing && is_dispensable(health, id)) {
    return {true, "the other voters can do without it"};
  }
  const bool is_down = health.condition == Condition::unavailable;
  if (health.working < health.needed) {
    // A leader that still works hears from voters which this program cannot reach.
    return {is_down, is_down ? "the majority is lost already" : "too few voters answer"};
  }
  if (is_changing) return {false, "a change of the voters is unfinished"};
  const auto stays = [id](const MemberHealth& one) {
    return one.info.voter && one.works && one.info.id != id && !one.status->waits_to_stop;
  };
  if (std::ranges::none_of(health.members, stays)) return {true, "no voter stays, so the whole cluster stops"};
  if (health.voters == 2) return {true, "a cluster of two voters can never do without one, so commands wait meanwhile"};
  if (!own->works && !is_down) return {true, "it does not work, and the others are a majority"};
  return {false, "the other voters cannot do without it"};
}

int check_shrinking(const MayStopWords& words) {
  const Health health = Survey(client_options(words.connection)).ask().health;
  if (health.members.empty()) {
    print(stderr, "warning: no member of a cluster answers, so its voters are not known.\n");
    return Exit::done;
  }
  std::vector<Address> left_out;
  const auto check = [&](const MemberInfo& member) {
    const auto is_in = [&](const auto& list) { return std::ranges::count(list, member.address) > 0; };
    if ((member.voter || member.joining) && !is_in(words.all_except) && !is_in(left_out))
      left_out.push_back(member.address);
  };
  for (const MemberHealth& member : health.members) {
    check(member.info);
    if (member.status) std::ranges::for_each(member.status->next_members, check);
  }
  if (left_out.empty()) return print(stdout, "No voter is left out.\n"), Exit::done;
  return refuse({Errc::invalid_argument,
                 fmt::format("that would leave out these voters: {}. First take each out with `flotilla remove`",
                             fmt::join(left_out, ", "))});
}

class StopRequest {
 public:
  StopRequest(const ConnectionWords& words, Client member)
      : survey_(client_options(words)), member_(std::move(member)) {}

  /// Fails if the member does not answer.
  Result<StopVerdict> ask() {
    const auto status = member_.status();
    if (!status) return fail(status.error());
    if (status->members.empty()) return StopVerdict{true, "it belongs to no cluster yet"};
    StopVerdict verdict;
    for (const auto intent : {client::StopIntent::waits, client::StopIntent::stops}) {
      if (const auto announced = announce(intent); !announced) return fail(announced.error());
      health_ = survey_.ask().health;
      verdict = health_.cluster_id == status->cluster_id ? judge_stop(health_, status->node_id)
                                                         : StopVerdict{false, "it has stopped answering"};
      if (!verdict.may_stop) return announce(client::StopIntent::waits).map([&] { return verdict; });
    }
    return verdict;
  }

  Result<void> announce(client::StopIntent intent) { return client::announce_stop(member_, intent, {}); }

  const Health& health() const { return health_; }

 private:
  Survey survey_;
  Client member_;
  Health health_;
};

std::string obstacle_text(const std::string& address, const StopVerdict& verdict, const Health& health) {
  return wrapped(fmt::format("{} must not stop yet: {}. {}", address, verdict.reason,
                             health.problems.empty() ? summary(health) : health.problems.front().what),
                 "  ");
}

int run_may_stop(const MayStopWords& words) {
  using Clock = std::chrono::steady_clock;
  if (!words.all_except.empty()) return check_shrinking(words);
  auto member = connect_to_one(words.connection);
  if (!member) return refuse(member.error());
  StopRequest request(words.connection, std::move(*member));
  const std::string& address = words.connection.addresses.front();
  const auto deadline = Clock::now() + words.timeout;
  std::random_device random;
  for (auto next_report = Clock::now();; std::this_thread::sleep_for(std::chrono::milliseconds(200 + random() % 800))) {
    const auto verdict = request.ask();
    if (!verdict) return refuse(verdict.error());
    if (verdict->may_stop) {
      print(stdout, fmt::format("{} may stop: {}.\n", address, verdict->reason));
      std::this_thread::sleep_for(words.drain);
      return Exit::done;
    }
    const bool gives_up = words.timeout.count() != 0 && Clock::now() >= deadline;
    if (gives_up || Clock::now() >= next_report) {
      print(stderr, obstacle_text(address, *verdict, request.health()));
      next_report = Clock::now() + std::chrono::seconds(15);
    }
    if (!gives_up) continue;
    static_cast<void>(request.announce(client::StopIntent::none));  // it also ends by itself
    return exit_must_stay;
  }
}

}  // namespace

void add_may_stop(Program& program) {
  auto [verb, words] = program.add<MayStopWords>("may-stop", "wait until the cluster can do without a member",
                                                 may_stop_details, run_may_stop);
  add_connection(verb, words.connection);
  auto* const timeout =
      add_duration(verb, "--timeout", words.timeout,
                   fmt::format("give up after this time, or never if it is 0. Default: {}s", words.timeout.count()));
  auto* const drain = add_duration(
      verb, "--drain", words.drain,
      "then wait this long, at most 30s, so that load balancers notice that the member is not ready", {}, Seconds(30));
  add_list(verb, "--all-except", words.all_except, "only check that no other member than these is a voter",
           check_address)
      ->excludes(timeout)
      ->excludes(drain);
}

}  // namespace flotilla::cli
