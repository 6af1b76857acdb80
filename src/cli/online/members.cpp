// The verbs that change who is a member and who leads. Each first says what the change means for the cluster.
#include <algorithm>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <functional>
#include <future>
#include <optional>
#include <string>

#include <fmt/format.h>

#include "cli/common/connection.hpp"
#include "cli/common/report.hpp"
#include "cli/common/table.hpp"
#include "cli/online/last_copies.hpp"
#include "cli/online/quorum.hpp"
#include "client/json.hpp"
#include "flotilla/detail/address_timeout.hpp"
#include "flotilla/detail/thread.hpp"

namespace flotilla::cli {
namespace {

using std::chrono::seconds;

constexpr auto change_details =
    R"(MEMBER is the address of a member, or the beginning of its id. `flotilla members` lists both.

Until the new member has all data, Ctrl-C cancels `flotilla replace`, and the new member stays a learner. Check the
result with `flotilla members`. If the subcommand has lost its connection, Ctrl-C does not reach the cluster, and the change
may still complete during the next minute. To prevent that, keep the new member stopped for that minute.

Exit status: 0 done; 1 refused or not confirmed, and nothing was changed, or not finished; 64 wrong usage.)";

struct MemberWords : Surveying {
  ConnectionWords connection;
  std::string member;
  std::string address;
  bool yes = false;
  bool json = false;
};

/// How often a wait says what it waits for.
constexpr seconds report_interval{5};
/// A change is given up if the cluster is unavailable for this long.
constexpr seconds unavailable_max{20};
/// A new member may need this long to receive all data.
constexpr std::chrono::hours change_timeout{24};

std::string name_of(const MemberInfo& member) {
  return fmt::format("{} ({})", member.address, to_string(member.id));
}

/// Asks all members, and fails if no change can succeed now.
Result<Health> ask_cluster(const ConnectionWords& words) {
  Health health = Survey(client_options(words)).ask().health;
  if (accepts_changes(health)) return health;
  return fail(Errc::no_leader,
              fmt::format("{}. `flotilla status` says what to do. Nothing was changed", summary(health)));
}

enum class Direction : std::uint8_t { joins, leaves };

/// Waits for a change. If it takes long, this says how far the members are.
int finish(ConnectionWords words, const Health& before, const std::string& member, Direction direction,
           std::string_view done, const std::function<Result<void>(Client&, CallOptions)>& change) {
  // The named member may be the one that leaves.
  for (const MemberHealth& one : before.members) {
    if (one.works && std::ranges::count(words.addresses, one.info.address) == 0)
      words.addresses.push_back(one.info.address);
  }
  auto client = connect(words);
  if (!client) return refuse(client.error());
  detail::Background result("flotilla-change", [&] { return change(*client, {.timeout = change_timeout}); });
  Survey survey(client_options(words));
  if (!result.ends_within(seconds(1))) {
    print(stderr,
          "The change may take effect even if you interrupt this. So check `flotilla members` before you retire a "
          "member.\n");
    const auto stays_learner = [&](const MemberHealth& one) { return one.info.address == member && !one.info.joining; };
    if (direction == Direction::joins && std::ranges::none_of(before.members, stays_learner))
      print(stderr,
            fmt::format("Without --learner, {0} becomes a voter by itself. To prevent that: flotilla remove {0}\n",
                        member));
  }
  for (seconds unavailable{0}; !result.ends_within(report_interval);) {
    const Health health = survey.ask().health;
    const auto one = std::find_if(health.members.begin(), health.members.end(),
                                  [&](const MemberHealth& other) { return other.info.address == member; });
    unavailable = accepts_changes(health) ? seconds(0) : unavailable + report_interval;
    if (unavailable >= unavailable_max) {
      // The call cannot be cancelled, and its future would wait for it.
      std::fflush(stdout);
      std::_Exit(refuse(Error(Errc::no_leader,
                              "The change is not finished, because the cluster is unavailable. `flotilla status` says "
                              "what to do. Then repeat this command.")));
    }
    if (unavailable > seconds(0)) {
      print(stderr, fmt::format("waiting for the cluster: {}\n", summary(health)));
      continue;
    }
    const auto is_silent_leader = [&](const MemberHealth& other) {
      return health.leader && other.info.id == health.leader->id && !other.status;
    };
    if (std::ranges::any_of(health.members, is_silent_leader)) {
      print(stderr, fmt::format("waiting: the leader {} does not answer this program, and may not have the request\n",
                                health.leader->address));
      continue;
    }
    if (one != health.members.end() && !one->lacks.empty()) {
      print(stderr, fmt::format("waiting for {} to be restarted with another program: {}\n", member, one->lacks));
      continue;
    }
    if (one != health.members.end() && !one->snapshot_failure.empty()) {
      print(stderr, fmt::format("waiting: {} needs a snapshot, but the leader's last attempt failed: {}.\n", member,
                                one->snapshot_failure));
      continue;
    }
    if (direction == Direction::leaves) {
      print(stderr,
            fmt::format("waiting for the members that stay: {}. `flotilla status` says more\n", summary(health)));
      continue;
    }
    const bool known = one != health.members.end() && one->behind.has_value();
    print(stderr, known ? fmt::format("waiting for {}, which is {} entries behind\n", member, *one->behind)
                        : fmt::format("waiting for {}. {}\n", member, summary(health)));
  }
  if (const auto outcome = result.get(); !outcome) return refuse(outcome.error());
  print(stdout, fmt::format("{}\n", done));
  return Exit::done;
}

void say(const std::string& text) {
  print(stdout, wrapped(text, ""));
}

int not_confirmed() {
  return refuse(Error(Errc::invalid_argument, "Nothing was changed."));
}

int run_members(const MemberWords& words) {
  const Health health = Survey(client_options(words.connection)).ask().health;
  if (health.members.empty()) return refuse(Error(Errc::no_leader, health.problems.front().what));
  if (const auto change = unfinished_change(health.members))
    print(stderr, wrapped(change->what + " " + change->next, ""));
  if (words.json) {
    print(stdout, list(health.members, [](const MemberHealth& one) { return client::to_json(one.info); }) + "\n");
    return Exit::done;
  }
  Table table({{"member"}, {"id"}, {"role"}});
  for (const MemberHealth& one : health.members) {
    const bool leads = health.leader && health.leader->id == one.info.id;
    table.add({one.info.address, to_string(one.info.id),
               leads              ? "leader"
               : one.info.voter   ? "voter"
               : one.info.joining ? "joining"
                                  : "learner"});
  }
  print(stdout, table.text());
  return Exit::done;
}

/// Asks the member that runs at `address` for its id.
Result<MemberInfo> new_member(const ConnectionWords& words, const Address& address, const Health& health) {
  ConnectionWords any_cluster = words;
  any_cluster.cluster_id = {};  // the new member may have none yet
  auto client = reach_member(any_cluster, address);
  const auto ask = [&](std::chrono::milliseconds timeout) { return client->status({.timeout = timeout}); };
  const auto status =
      client ? detail::ask_patiently(address, seconds(2), ClientOptions().timeout, ask) : fail(client.error());
  if (status && status->cluster_id && status->cluster_id != health.cluster_id) {
    return fail(Errc::wrong_cluster,
                fmt::format("{} belongs to another cluster. Start it with a new directory and --join. "
                            "Nothing was changed",
                            address));
  }
  if (status) return MemberInfo{.id = status->node_id, .address = address, .voter = true};
  return fail(
      Errc::no_leader,
      fmt::format(
          "No member answers at {}. First start it there, with a new directory unless it has already joined:\n"
          "  flotilla serve DIR --listen {} --join {} --learner{}\n"
          "Add the other options of your members, such as those for HTTP and Redis.\n"
          "If it runs already, read its log. It needs the same secret or authority as the others. Nothing was changed.",
          address, address, health.leader ? health.leader->address : "ADDRESS",
          !words.secret.empty()     ? " --secret FILE"
          : words.authority.empty() ? ""
                                    : " --certificate FILE --key FILE --authority FILE"));
}

/// Fails if this member lacks the commands or the space that a voter needs.
Result<void> check_fitness(const Health& health, const MemberInfo& member) {
  for (const MemberHealth& one : health.members) {
    if (one.info.id != member.id) continue;
    if (one.status && one.status->refusing && *one.status->refusing == Errc::disk_full && !one.info.voter) {
      return fail(Errc::disk_full, fmt::format("{} lacks space, so nothing was changed. It reports: {}", member.address,
                                               one.status->refusing->message()));
    }
    if (one.lacks.empty()) continue;
    return fail(Errc::unknown_command,
                fmt::format("{} cannot become a voter: {}. Nothing was changed. Restart it with the program that the "
                            "voters run",
                            member.address, one.lacks));
  }
  return {};
}

int make_voter(const MemberWords& words, const Health& health, const MemberInfo& member) {
  const auto known = std::find_if(health.members.begin(), health.members.end(),
                                  [&](const MemberHealth& one) { return one.info.id == member.id; });
  const bool is_member = known != health.members.end();
  if (is_member && known->info.voter) {
    say(fmt::format("{} is already a voter.", member.address));
    return Exit::done;
  }
  if (auto able = check_fitness(health, member); !able) return refuse(able.error());
  const MemberInfo voter{.id = member.id, .address = member.address, .voter = true};
  if (auto linked = check_links(health, NodeId{}, voter); !linked) return refuse(linked.error());
  const Quorum before = Quorum::of(health.members);
  const Quorum after = before.with_another();
  say(fmt::format("{} votes as soon as it has all data. Then the cluster has {}.{}", name_of(member), after.text(),
                  after.may_fail() > before.may_fail() ? "" : " That is not more than now: an odd number is best."));
  if (!confirmed("Make it a voter?", words.yes)) return not_confirmed();
  return finish(words.connection, health, member.address, Direction::joins, "It is a voter.",
                [&](Client& client, const CallOptions& call) {
                  if (!is_member) {
                    if (auto learner = client.add_learner(member.id, member.address, call); !learner) return learner;
                  }
                  return client.promote(member.id, call);
                });
}

int run_add(const MemberWords& words) {
  const auto health = ask_cluster(words.connection);
  if (!health) return refuse(health.error());
  const auto added = new_member(words.connection, words.address, *health);
  return added ? make_voter(words, *health, *added) : refuse(added.error());
}

int run_promote(const MemberWords& words) {
  const auto health = ask_cluster(words.connection);
  if (!health) return refuse(health.error());
  const auto member = find_member(*health, words.member);
  return member ? make_voter(words, *health, member->info) : refuse(member.error());
}

int run_remove(const MemberWords& words) {
  const auto health = ask_cluster(words.connection);
  if (!health) return refuse(health.error());
  const auto member = find_member(*health, words.member);
  if (!member) return refuse(member.error());
  const MemberInfo& info = member->info;
  if (info.voter) {
    const Quorum before = Quorum::of(health->members);
    const Quorum after = before.without(info.id);
    say(fmt::format("{} is a voter{}. Without it, the cluster has {}.", name_of(info),
                    member->works ? "" : " that does not work", after.text()));
    if (after.working < after.needed()) {
      return refuse(Error(Errc::invalid_argument,
                          "The cluster would stop, so nothing was changed. First start or add other members."));
    }
    if (member->has_room && !after.has_room()) {
      return refuse(
          Error(Errc::invalid_argument,
                "No other voter has room for new commands, so nothing was changed. `flotilla status` says more."));
    }
    const auto keeps_data = [&](const MemberHealth& one) {
      return one.info.voter && one.info.id != info.id && one.works && !one.status->fenced;
    };
    if (std::ranges::none_of(health->members, keeps_data)) {
      return refuse(Error(Errc::invalid_argument,
                          "All other voters that work wait for a repair of their data, so nothing was changed. "
                          "`flotilla status` says more."));
    }
    if (health->leader && health->leader->id == info.id && !after.can_elect(*health, info.id)) {
      return refuse(Error(Errc::invalid_argument,
                          "The other voters cannot reach each other, so they could elect no leader. Nothing was "
                          "changed. `flotilla status` says more."));
    }
    if (after.may_fail() < before.may_fail() || (!member->works && health->voters % 2 == 1)) {
      say(fmt::format("Better, if you have another machine: flotilla replace {} NEW_ADDRESS", info.address));
    }
  } else {
    say(fmt::format("{} does not vote, so the cluster survives as many failures as now.", name_of(info)));
  }
  for (const std::string& warning : last_copies(*health, *member)) say(warning);
  if (!confirmed("Remove it?", words.yes)) return not_confirmed();
  return finish(words.connection, *health, info.address, Direction::leaves,
                "It is removed. If it runs, it stops. To join again, it needs an empty directory.",
                [&](Client& client, const CallOptions& call) { return client.remove(info.id, call); });
}

int run_replace(const MemberWords& words) {
  const auto health = ask_cluster(words.connection);
  if (!health) return refuse(health.error());
  const auto old = find_member(*health, words.member);
  if (!old) return refuse(old.error());
  // While a member gets its data back, its lost self still has the vote.
  NodeId replaced = old->info.id;
  NodeId joiner;
  for (const MemberHealth& one : health->members) {
    if (one.info.address != old->info.address || one.info.id == old->info.id || one.info.address == words.address)
      continue;
    joiner = one.info.joining ? one.info.id : std::exchange(replaced, one.info.id);
  }
  auto successor = new_member(words.connection, words.address, *health);
  if (!successor) return refuse(successor.error());
  successor->voter = old->info.voter || old->info.joining;
  if (auto able = check_fitness(*health, *successor); !able) return refuse(able.error());
  const bool votes = std::any_of(health->members.begin(), health->members.end(), [&](const MemberHealth& one) {
    return one.info.id == successor->id && one.info.voter;
  });
  if (votes) {
    return refuse(
        Error(Errc::invalid_argument,
              fmt::format("{} is a voter already, so the cluster would have one voter fewer. Nothing was changed. "
                          "If you want that: flotilla remove {}",
                          words.address, old->info.address)));
  }
  if (auto linked = check_links(*health, replaced, *successor); !linked) return refuse(linked.error());
  say(old->info.voter
          ? fmt::format("{} receives the data. Then it takes the place of {}, which keeps its vote until then. "
                        "The cluster survives as many failures as before, or more.",
                        name_of(*successor), name_of(old->info))
          : fmt::format("{} takes the place of {}, and {}.", name_of(*successor), name_of(old->info),
                        successor->voter ? "becomes a voter" : "is a learner too"));
  for (const std::string& warning : last_copies(*health, *old)) say(warning);
  if (!confirmed("Replace it?", words.yes)) return not_confirmed();
  const auto replace = [&](Client& client, const CallOptions& call) {
    auto done = client.replace(replaced, *successor, call);
    if (!joiner) return done;
    if (done) return client.remove(joiner, call);
    // It may have got its vote back meanwhile.
    return done.error() == Errc::invalid_argument ? client.replace(joiner, *successor, call) : done;
  };
  std::string report = fmt::format("{} is replaced.", old->info.address);
  if (words.address != old->info.address)
    report += fmt::format(" Wherever --cluster or --join lists it, put {} instead.", words.address);
  return finish(words.connection, *health, words.address, Direction::joins, report, replace);
}

/// Whether this program sees only a part of a working cluster, through a forwarded port of a member that cannot relay.
bool sees_only_a_part(const ConnectionWords& words, const Health& health) {
  const auto is_named = [&](const MemberHealth& one) {
    return std::ranges::count(words.addresses, one.info.address) > 0;
  };
  return health.working < health.needed && std::ranges::none_of(health.members, is_named);
}

int run_transfer(const MemberWords& words) {
  const auto health = ask_cluster(words.connection);
  if (!health) return refuse(health.error());
  const bool leader_decides = sees_only_a_part(words.connection, *health);
  std::optional<NodeId> to;
  if (!words.member.empty()) {
    const auto member = find_member(*health, words.member);
    if (!member) return refuse(member.error());
    if (!member->works && (member->status || !leader_decides)) {
      return refuse(Error(Errc::invalid_argument,
                          fmt::format("{} cannot lead now ({}). Nothing was changed. `flotilla status` says more",
                                      member->info.address, role_of(*member))));
    }
    to = member->info.id;
  }
  const auto chosen = leader_decides ? Result<std::optional<NodeId>>(to) : choose_leader(*health, to);
  if (!chosen) return refuse(chosen.error());
  auto client = connect(words.connection);
  if (!client) return refuse(client.error());
  if (const auto done = client->transfer_leadership(*chosen); !done) return refuse(done.error());
  const auto now = client->status();
  say(now && now->leader ? fmt::format("{} leads.", now->leader->address) : "The leader has changed.");
  return Exit::done;
}

}  // namespace

void add_members(Program& program) {
  const auto add = [&program](const char* name, const char* summary, int (*run)(const MemberWords&)) {
    auto [verb, words] = program.add<MemberWords>(name, summary, change_details, run);
    add_connection(verb, words.connection);
    return std::pair<CLI::App*, MemberWords*>(&verb, &words);
  };
  const auto add_change = [&add](const char* name, const char* summary, int (*run)(const MemberWords&),
                                 const char* member, const char* address) {
    const auto [verb, words] = add(name, summary, run);
    if (member != nullptr) verb->add_option("MEMBER", words->member, member)->required();
    if (address != nullptr) verb->add_option("ADDRESS", words->address, address)->required();
    verb->add_flag("--yes", words->yes, "do not ask");
  };
  const auto [members, words] = add("members", "list the members with their ids", run_members);
  members->add_flag("--json", words->json, "print one JSON array");
  add_change("add", "add a member that was started with --join", run_add, nullptr, "the address of the new member");
  add_change("promote", "make a learner a voter", run_promote, "the learner", nullptr);
  add_change("remove", "remove a member for good", run_remove, "the member, which may be unreachable", nullptr);
  add_change("replace", "let a new member take the place of another one", run_replace, "the old member",
             "the address of the new member, which was started with --join and --learner");
  const auto [transfer, to] = add("transfer", "let another member lead, for example before a restart", run_transfer);
  transfer->add_option("MEMBER", to->member, "the new leader. Default: any other voter");
}

}  // namespace flotilla::cli
