#include <algorithm>
#include <chrono>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <future>
#include <map>
#include <string>
#include <utility>

#include <fmt/format.h>

#include "base/printable.hpp"
#include "cli/common/connection.hpp"
#include "cli/common/report.hpp"
#include "cli/common/table.hpp"
#include "cli/common/values.hpp"
#include "flotilla/detail/thread.hpp"

namespace flotilla::cli {
namespace {

constexpr auto compare_details =
    R"(Each member reads all of its data as of the same log entry, while commands run. That finds a byte that has changed on a
disk. A member whose checksums are wrong then repairs itself. The members already compare their commands by themselves.

If a few commands run meanwhile, this adds some that change nothing (the standard command `noop`), so that the entry comes
soon. The comparison fails if a member comes no closer to the entry for --timeout. Reading the data may take any time.

Exit status: 0 equal; 1 different, or not all members could be compared; 64 wrong usage.)";

struct CompareWords : Surveying {
  ConnectionWords connection;
  Seconds timeout{20};
};

/// Entries between the newest one and the one that all members shall read. While no commands run, that is the newest one.
/// Under load, a member must hear of the entry before it applies it.
constexpr std::uint64_t first_distance = 10;
constexpr std::uint64_t distance_max = 1'000'000;

using Members = std::map<Address, Client>;
using Contents = std::map<Address, Result<Content>>;

/// Sends commands until the log has the entry `at`.
Result<void> reach(Client& client, Index at) {
  for (;;) {
    const auto status = client.status();
    if (!status) return fail(status.error());
    if (status->commit_index >= at) return {};
    if (const auto sent = client.command("noop", {}).get(); !sent) return fail(sent.error());
  }
}

/// Waits for the answer of one member. Fails if that member has not applied the entry `at`, and has stopped to approach it.
Result<void> wait_for_answer(const CompareWords& words, const Address& address, Index at,
                             const detail::Background<Result<Content>>& answer) {
  Survey survey(client_options(words.connection));
  std::optional<Index> applied;
  auto advanced = std::chrono::steady_clock::now();
  while (!answer.ends_within(std::chrono::seconds(1))) {
    if (applied >= at) continue;  // it reads, and the call ends if the member is lost
    const Health health = survey.ask().health;
    const auto now = std::chrono::steady_clock::now();
    for (const MemberHealth& member : health.members) {
      if (member.info.address != address || !member.status || member.status->applied_index <= applied) continue;
      applied = member.status->applied_index;
      advanced = now;
    }
    if (now - advanced < words.timeout) continue;
    return fail(Errc::timeout, fmt::format("Nothing was compared, because {} has come no closer to entry {} for {} s. "
                                           "The cluster is {}. `flotilla status` says more.",
                                           address, at.value, words.timeout.count(), summary(health)));
  }
  return {};
}

/// Members that had applied the entry `at` before they were asked answer with invalid_argument.
Contents read_all(const CompareWords& words, Members& members, Index at) {
  std::map<Address, detail::Background<Result<Content>>> asked;
  for (auto& [address, member] : members) {
    asked.try_emplace(address, "flotilla-ask", [&member = member, at] { return member.content(at); });
  }
  if (const auto reached = reach(members.begin()->second, at); !reached) {
    print(stderr,
          fmt::format("Waiting for other commands to bring the log to entry {}, because `noop` has failed: {}\n",
                      at.value, printable(reached.error().message())));
  }
  Contents contents;
  for (auto& [address, answer] : asked) {
    if (const auto came = wait_for_answer(words, address, at, answer); !came) {
      std::fflush(stdout);
      std::_Exit(refuse(came.error()));  // the calls cannot be cancelled, but the jobs end with their connections
    }
    contents.emplace(address, answer.get());
  }
  return contents;
}

/// Returns a line for each member and each table that is not equal everywhere.
Table differences(const Contents& contents) {
  std::map<std::string, std::map<Address, TableContent>> tables;
  for (const auto& [address, content] : contents) {
    for (const TableContent& table : content->tables) tables[table.name].emplace(address, table);
  }
  Table table({{"table"}, {"member"}, {"pairs", true}, {"hash"}});
  for (const auto& [name, found] : tables) {
    const TableContent& first = found.begin()->second;
    const bool equal = found.size() == contents.size() &&
                       std::all_of(found.begin(), found.end(), [&](const auto& one) { return one.second == first; });
    for (const auto& [address, one] : found) {
      if (!equal) table.add({in_quotes(name), address, fmt::to_string(one.pairs), fmt::format("{:016x}", one.hash)});
    }
  }
  return table;
}

/// Prints the members whose checksums are wrong. Returns whether there are any.
bool report_damage(const Health& health, const Contents& contents) {
  bool found = false;
  for (const auto& [address, content] : contents) {
    if (content || content.error() != Errc::damaged) continue;
    print(stdout, fmt::format("DAMAGED {}: {}.\n", address, printable(content.error().message())));
    found = true;
  }
  if (found) {
    for (const MemberHealth& member : health.members) {
      const auto at = contents.find(member.info.address);
      if (at == contents.end() || (!at->second && at->second.error() != Errc::damaged))
        print(stdout, fmt::format("{} was not checked, so it may be damaged too.\n", member.info.address));
    }
    print(stdout,
          "If there is a sound voter, a damaged member stops serving and gets the data from it.\n"
          "`flotilla status` shows whether that has worked, and what to do if not.\n"
          "Then compare again, and test the hardware of that machine.\n");
  }
  return found;
}

int verify_alone(const CompareWords& words, const Health& health, Members& members) {
  const Contents contents = read_all(words, members, Index{});
  if (report_damage(health, contents)) return Exit::refused;
  const Result<Content>& content = contents.begin()->second;
  if (!content) return refuse(content.error());
  print(stdout, "The cluster has one member, and its tables match their checksums.\n");
  return Exit::done;
}

Result<Members> reach_working(const ConnectionWords& words, const Health& health) {
  ConnectionWords pinned = words;
  pinned.cluster_id = health.cluster_id;  // here, the address of a member may belong to another cluster
  const auto connect_to = [&](const Address& address) {
    if (health.members.size() > 1) return reach_member(pinned, address);
    // After a restore or a move, an only member answers before it has recorded its address.
    ClientOptions options = client_options(words);
    options.only_these = true;
    return Client::open(std::move(options));
  };
  std::map<Address, detail::Background<Result<Client>>> connecting;
  for (const MemberHealth& member : health.members) {
    const Address& address = member.info.address;
    if (member.works) connecting.try_emplace(address, "flotilla-ask", [&] { return connect_to(address); });
  }
  Members members;
  for (auto& [address, attempt] : connecting) {
    auto client = attempt.get();
    if (!client) return fail(client.error());
    members.emplace(address, std::move(*client));
  }
  return members;
}

int run_compare(const CompareWords& words) {
  const Health health = Survey(client_options(words.connection)).ask().health;
  if (!health.outsiders.empty()) {
    return refuse(Error(Errc::invalid_argument,
                        fmt::format("Nothing was compared, because {} is not a member of the same cluster as {}. "
                                    "`flotilla status` with the same addresses says more.",
                                    health.outsiders.front(), health.members.front().info.address)));
  }
  auto reached = reach_working(words.connection, health);
  if (!reached) return refuse(reached.error());
  Members& members = *reached;
  if (health.members.size() == 1 && members.size() == 1) return verify_alone(words, health, members);
  if (health.condition == Condition::unavailable || members.size() < 2) {
    return refuse(Error(Errc::no_leader,
                        fmt::format("A comparison needs a cluster that accepts commands, and two members that work. {}",
                                    summary(health))));
  }
  for (std::uint64_t distance = 0;; distance = std::max(first_distance, distance * 10)) {
    Index newest;
    for (auto& [address, member] : members) {
      const auto status = member.status();
      if (!status) return refuse(status.error());
      newest = std::max(newest, status->commit_index);
    }
    const Index at = newest + distance;
    const auto contents = read_all(words, members, at);
    if (report_damage(health, contents)) return Exit::refused;
    const auto failed = std::find_if(contents.begin(), contents.end(), [](const auto& one) { return !one.second; });
    if (failed != contents.end()) {
      if (failed->second.error() == Errc::invalid_argument && distance < distance_max) continue;
      return refuse(failed->second.error());
    }
    const Table different = differences(contents);
    if (!different.empty()) {
      print(stdout, fmt::format("DIFFERENT as of entry {}:\n{}", at.value, different.text("  ")));
      print(stdout,
            "If a majority agrees, stop the member that differs, move its data directory away, and start it again.\n"
            "It then receives the data of the others. Until then, it may give wrong answers.\n"
            "If no majority agrees, start no member before you have read \"Members have different data\" in\n"
            "docs/troubleshooting.md.\n");
      return Exit::refused;
    }
    print(stdout, fmt::format("{} of {} members were compared. They have the same tables as of entry {}.\n",
                              contents.size(), health.members.size(), at.value));
    for (const MemberHealth& member : health.members) {
      if (!member.works) print(stdout, fmt::format("{} was left out ({}).\n", member.info.address, role_of(member)));
    }
    return contents.size() == health.members.size() ? Exit::done : Exit::refused;
  }
}

}  // namespace

void add_compare(Program& program) {
  auto [verb, words] =
      program.add<CompareWords>("compare", "check that all members have the same data", compare_details, run_compare);
  add_connection(verb, words.connection);
  add_duration(verb, "--timeout", words.timeout,
               fmt::format("how long a member may apply nothing before the entry. Default: {}s", words.timeout.count()),
               Seconds(0.001));
}

}  // namespace flotilla::cli
