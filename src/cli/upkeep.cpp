// The verbs for the upkeep of a running member: backup, compact, checkpoint.
#include <unistd.h>

#include <climits>
#include <csignal>

#include <future>
#include <optional>
#include <string>
#include <vector>

#include <fmt/format.h>

#include "cli/connection.hpp"
#include "cli/report.hpp"

namespace flotilla::cli {
namespace {

constexpr auto backup_details =
    R"(The file has exactly the commands up to one log entry. Commands and reads go on while the member makes it. Check the
file with `flotilla verify`. `flotilla restore` makes a new cluster from it. The backup is refused if the
addresses in -c answer for different clusters.

Exit status: 0 done; 1 failed, and the file does not exist; 64 wrong usage.)";

constexpr auto upkeep_details = R"(This works on the member that -c names, and no other.

Exit status: 0 done; 1 failed, and no data is lost; 64 wrong usage.)";

struct UpkeepWords {
  ConnectionWords connection;
  std::string file;
  bool local = false;
};

/// Makes a signal that ends this program remove the file, which would otherwise block the next backup.
void remove_if_interrupted(const std::string& file) {
  static char path[PATH_MAX];
  if (file.size() >= sizeof path || ::access(file.c_str(), F_OK) == 0) return;  // it belongs to another backup
  file.copy(path, file.size());
  const auto remove = [](int number) {
    ::unlink(path);
    std::signal(number, SIG_DFL);
    std::raise(number);
  };
  for (const int number : {SIGINT, SIGTERM, SIGHUP}) {
    if (std::signal(number, remove) == SIG_IGN) std::signal(number, SIG_IGN);
  }
}

/// A client takes the first cluster that answers, and nobody looks at a backup until it is needed.
Result<void> check_one_cluster(const ConnectionWords& words) {
  const ClientOptions all = client_options(words);
  if (all.addresses.size() < 2) return {};
  const auto ask = [&](const Address& address) {
    ClientOptions one = all;
    one.addresses = {address};
    one.only_these = true;
    auto client = Client::open(std::move(one));
    return client ? client->status({.timeout = std::chrono::milliseconds(1500)}) : fail(client.error());
  };
  std::vector<std::future<Result<Status>>> answers;
  for (const Address& address : all.addresses) answers.push_back(std::async(std::launch::async, ask, address));
  std::optional<std::pair<ClusterId, Address>> first;
  for (std::size_t at = 0; at < answers.size(); ++at) {
    const auto status = answers[at].get();
    if (!status || !status->cluster_id) continue;
    if (!first) first.emplace(status->cluster_id, all.addresses[at]);
    if (status->cluster_id == first->first) continue;
    return fail(Errc::wrong_cluster,
                fmt::format("No backup was made, because {} and {} belong to different clusters. Name only members of "
                            "the cluster that you mean. `flotilla status` with the same addresses says more.",
                            first->second, all.addresses[at]));
  }
  return {};
}

int run_backup(const UpkeepWords& words) {
  if (const auto one = check_one_cluster(words.connection); !one) return refuse(one.error());
  auto client = connect(words.connection);
  if (!client) return refuse(client.error());
  remove_if_interrupted(words.file + ".unfinished");
  const bool on_terminal = ::isatty(STDERR_FILENO) != 0;
  std::uint64_t size = 0;
  const auto progress = [&](std::uint64_t copied, std::uint64_t total) {
    size = total;
    if (on_terminal) print(stderr, fmt::format("\r{} of {}", size_of(copied), size_of(total)));
  };
  const auto done = client->backup(words.file, progress, words.local ? Consistency::local : Consistency::linearizable);
  if (on_terminal && size > 0) print(stderr, "\n");
  if (!done && !words.local && (done.error() == Errc::no_leader || done.error() == Errc::timeout)) {
    return refuse(
        Error(done.error().code(),
              done.error().message() +
                  ". If the member runs but has no leader, --local makes a backup of its data, which may be old"));
  }
  if (!done) return refuse(done.error());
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
    add_path(verb, "FILE", words.file, "the new file, on this machine");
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
