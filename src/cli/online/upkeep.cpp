// The verbs for the upkeep of a running member: backup, compact, checkpoint.
#include <unistd.h>

#include <algorithm>
#include <future>
#include <map>
#include <set>
#include <string>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "cli/common/connection.hpp"
#include "cli/common/pipes.hpp"
#include "cli/common/report.hpp"
#include "client/internal_calls.hpp"
#include "flotilla/detail/address_timeout.hpp"
#include "flotilla/detail/thread.hpp"
#include "state/copies/backup.hpp"

namespace flotilla::cli {
namespace {

constexpr auto backup_details =
    R"(The file has exactly the commands up to one log entry. Commands and reads continue while the member makes it. Check the
file with `flotilla verify`. `flotilla restore` makes a new cluster from it. The backup is refused if the
addresses in -c answer for different clusters. If a silent address is not a member's, there is only a warning. With
--cluster-id, no other cluster is ever saved.

If the member that -c names has no leader or cannot catch up, another one makes the backup, unless you add --local. If it
lacks room for the copy, or is lost during the transfer, the backup fails and you must repeat it. A member sends one
backup at a time, so this one waits for earlier comparisons and backups, including their download.

Exit status: 0 done; 1 failed, and the file does not exist, or the pipe got only a part; 64 wrong usage.)";

constexpr auto upkeep_details = R"(This works on the member that -c names, and no other.

Exit status: 0 done; 1 failed, and no data is lost; 64 wrong usage.)";

struct UpkeepWords {
  ConnectionWords connection;
  std::string file;
  bool local = false;
};

/// What the members at the addresses in `words` say. Addresses at which no member of a cluster answers are left out.
std::map<Address, Status> ask_each(const ConnectionWords& words) {
  const auto ask = [&](const Address& address) {
    auto client = connect_to_one(words.at(address));
    const auto status = [&](std::chrono::milliseconds timeout) { return client->status({.timeout = timeout}); };
    return client ? detail::ask_patiently(address, std::chrono::milliseconds(1500), ClientOptions().timeout, status)
                  : fail(client.error());
  };
  std::map<Address, detail::Background<Result<Status>>> asked;
  for (const Address& address : words.addresses)
    asked.try_emplace(address, "flotilla-ask", [&] { return ask(address); });
  std::map<Address, Status> answers;
  for (auto& [address, answer] : asked) {
    if (auto status = answer.get(); status && status->cluster_id) answers.emplace(address, std::move(*status));
  }
  return answers;
}

/// Fails if the addresses answer for two clusters, because the client might save the wrong one. A silent address that
/// is not a member's causes only a warning. That is normal after a recovery, when backups matter most.
Result<void> check_one_cluster(const ConnectionWords& words, const std::map<Address, Status>& answers) {
  if (answers.empty() || words.cluster_id) return {};
  const auto& [first, cluster] = *answers.begin();
  for (const auto& [address, status] : answers) {
    if (status.cluster_id == cluster.cluster_id) continue;
    return fail(Errc::wrong_cluster,
                fmt::format("No backup was made, because {} and {} belong to different clusters. Name only members of "
                            "the cluster that you mean. `flotilla status` with the same addresses says more.",
                            first, address));
  }
  std::set<Address> strangers(words.addresses.begin(), words.addresses.end());
  for (const auto& [address, status] : answers) {
    strangers.erase(address);
    for (const MemberInfo& member : status.members) strangers.erase(member.address);
  }
  for (const auto& [address, status] : answers) {
    if (!status.foreign_caller.empty() && !answers.contains(status.foreign_caller))
      strangers.insert(status.foreign_caller);
  }
  if (!strangers.empty()) {
    print(stderr, fmt::format("Warning: the backup comes from the cluster of {}, but {} may belong to another one. "
                              "Check with `flotilla status` that this is the cluster that you mean.\n",
                              first, fmt::join(strangers, " or ")));
  }
  return {};
}

Result<void> save_backup(Client& client, const UpkeepWords& words,
                         const std::function<void(std::uint64_t, std::uint64_t)>& progress) {
  const Consistency consistency = words.local ? Consistency::local : Consistency::linearizable;
  if (!is_pipe(words.file)) {
    remove_if_interrupted(state::unfinished_name(words.file));  // it would block the next backup
    return client.backup(words.file, progress, consistency);
  }
  const auto pipe = OpenFile::open(words.file, "we");
  if (!pipe) return fail(pipe.error());
  if (pipe->is_terminal()) return fail(Errc::invalid_argument, "a backup is no text. Send it to a pipe or a file");
  return client::stream_backup(
      client, [file = *pipe](std::string_view bytes) { return file.write(bytes); }, progress, consistency);
}

int run_backup(const UpkeepWords& words) {
  const auto answers = ask_each(words.connection);
  if (const auto one = check_one_cluster(words.connection, answers); !one) return refuse(one.error());
  // Members with data come first, because --local takes the first member that answers.
  ConnectionWords connection = words.connection;
  std::stable_partition(connection.addresses.begin(), connection.addresses.end(), [&](const Address& address) {
    return answers.contains(address) && answers.at(address).applied_index;
  });
  auto client = connect(connection);
  if (!client) return refuse(client.error());
  const bool on_terminal = ::isatty(STDERR_FILENO) != 0;
  std::uint64_t size = 0;
  const auto progress = [&](std::uint64_t copied, std::uint64_t total) {
    size = total;
    if (on_terminal) print(stderr, fmt::format("\r{} of {}", size_of(copied), size_of(total)));
  };
  if (on_terminal) print(stderr, "Waiting for the member to make its copy, after any earlier backup or comparison\n");
  const auto done = save_backup(*client, words, progress);
  if (on_terminal && size > 0) print(stderr, "\n");
  if (!done && !words.local && (done.error() == Errc::no_leader || done.error() == Errc::timeout)) {
    return refuse(Error(done.error().code(), done.error().message() +
                                                 ". If the member is down, name another one. If it runs but has no "
                                                 "leader, --local makes a backup of its data, which may be old"));
  }
  if (!done) return refuse(done.error());
  if (is_pipe(words.file)) return Exit::done;
  print(stdout,
        fmt::format("{} holds a backup of {}. Check it: flotilla verify {}\n", words.file, size_of(size), words.file));
  return Exit::done;
}

int run_compact(const UpkeepWords& words) {
  auto client = connect_to_one(words.connection);
  if (!client) return refuse(client.error());
  const auto before = client->status();
  if (!before) return refuse(before.error());
  if (const auto done = client->compact(); !done) return refuse(done.error());
  const auto after = client->status();
  if (!after) return refuse(after.error());
  print(stdout, fmt::format("The database file had {}, and has {} now.\n", size_of(before->state_bytes),
                            size_of(after->state_bytes)));
  return Exit::done;
}

int run_checkpoint(const UpkeepWords& words) {
  auto client = connect_to_one(words.connection);
  if (!client) return refuse(client.error());
  // A checkpoint may take any time, so it would also wait for ever for a member that does not run.
  if (const auto answers = client->status(); !answers) return refuse(answers.error());
  if (const auto done = client->checkpoint(); !done) return refuse(done.error());
  print(stdout, "The database is durable as of now, so the next start applies only later entries again.\n");
  return Exit::done;
}

}  // namespace

void add_upkeep(Program& program) {
  {
    auto [verb, words] =
        program.add<UpkeepWords>("backup", "copy the data of the cluster into a file", backup_details, run_backup);
    add_path(verb, "FILE", words.file, "the new file, on this machine, or - for standard output");
    verb.add_flag("--local", words.local, "also if the member has lost its cluster, so that its data may be old");
    add_connection(verb, words.connection);
  }
  const auto add = [&program](const char* name, const char* summary, int (*run)(const UpkeepWords&)) {
    auto [verb, words] = program.add<UpkeepWords>(name, summary, upkeep_details, run);
    add_connection(verb, words.connection);
  };
  add("compact", "give unused space of a member's database back to its disk", run_compact);
  add("checkpoint", "shorten the next start of a member, by making its database durable now", run_checkpoint);
}

}  // namespace flotilla::cli
