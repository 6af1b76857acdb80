// Runs three members of the package catalogue on this machine. It loads a file through a client, kills the leader in the
// middle, restarts it, and compares all members at the end.
//
//   demo [FILE]       FILE: a dpkg status file or a Packages index (default: the status file of this machine)
//
// The last line is "demo: ok", and the exit status 0, if every record was written exactly once, and all members have the
// same data. Otherwise, the last line is "demo: FAILED: REASON", and the exit status 1.
#include <algorithm>
#include <chrono>
#include <cstdio>
#include <filesystem>
#include <functional>
#include <future>
#include <map>
#include <span>
#include <string>
#include <thread>
#include <vector>

#include <stdlib.h>

#include <fmt/format.h>

#include "catalog.hpp"
#include "flotilla/client.hpp"
#include "loader.hpp"
#include "member_process.hpp"

namespace {

using flotilla::Client;
using flotilla::Errc;
using flotilla::fail;
using flotilla::Result;
using namespace std::chrono_literals;
using Clock = std::chrono::steady_clock;

constexpr std::size_t member_count = 3;
const std::string sought = "libc6";

double seconds(Clock::duration time) {
  return std::chrono::duration<double>(time).count();
}

template <class... A>
void say(fmt::format_string<A...> format, A&&... args) {
  fmt::print("{}\n", fmt::format(format, std::forward<A>(args)...));
  std::fflush(stdout);
}

/// Checks `condition` every few milliseconds until it holds.
Result<void> wait_until(const std::string& otherwise, const std::function<bool()>& condition) {
  constexpr auto longest = 20s;
  const Clock::time_point end = Clock::now() + longest;
  while (!condition()) {
    if (Clock::now() > end) return fail(Errc::timeout, fmt::format("after {} s, {}", longest.count(), otherwise));
    std::this_thread::sleep_for(10ms);
  }
  return {};
}

class Demo {
 public:
  Demo(catalog::Input input, std::filesystem::path directory)
      : input_(std::move(input)), directory_(std::move(directory)) {}

  Result<void> run() {
    if (auto ok = start_members(); !ok) return ok;
    if (auto ok = load_and_kill(); !ok) return ok;
    return compare();
  }

  /// Prints the last log lines of all members, for a failed run.
  void print_logs() const {
    for (const catalog::MemberProcess& member : members_) {
      const std::string words = member.last_words();
      if (!words.empty()) say("--- {}\n{}", member.address(), words);
    }
  }

 private:
  Result<void> start_members();
  Result<void> load_and_kill();
  Result<void> compare();
  Result<std::size_t> leader();
  std::size_t expected_dependents() const;

  const catalog::Input input_;
  const std::filesystem::path directory_;
  std::vector<catalog::MemberProcess> members_;
  std::vector<Client> clients_;  ///< each talks to the member at the same position, and to no other
  catalog::Revisions written_;
};

Result<void> Demo::start_members() {
  const std::filesystem::path program = std::filesystem::canonical("/proc/self/exe").parent_path() / "catalogd";
  const Result<std::vector<flotilla::Address>> addresses = catalog::free_loopback_addresses(member_count);
  if (!addresses) return fail(addresses.error());
  for (const flotilla::Address& address : *addresses) {
    const std::size_t number = members_.size() + 1;
    members_.emplace_back(
        catalog::MemberOptions{program, directory_ / fmt::format("member-{}", number), address, *addresses, {}});
    if (auto ok = members_.back().start(); !ok) return ok;
    say("member {}: process {}, {}", number, members_.back().pid(), address);

    Result<Client> client = Client::open({.addresses = {address}, .only_these = true});
    if (!client) return fail(client.error());
    clients_.push_back(std::move(*client));
  }
  const Clock::time_point begin = Clock::now();
  const auto formed = wait_until("not all members are voters", [&] {
    return std::all_of(clients_.begin(), clients_.end(), [](Client& client) {
      const auto status = client.status();
      if (!status || !status->leader) return false;
      return std::count_if(status->members.begin(), status->members.end(),
                           [](const auto& member) { return member.voter; }) == member_count;
    });
  });
  if (formed) say("{} voters after {:.1f} s", member_count, seconds(Clock::now() - begin));
  return formed;
}

/// Returns the position of the member that leads.
Result<std::size_t> Demo::leader() {
  std::size_t found = 0;
  const auto known = wait_until("no member leads", [&] {
    for (found = 0; found < member_count; ++found) {
      const auto status = clients_[found].status();
      if (status && status->role == flotilla::Role::leader) return true;
    }
    return false;
  });
  if (!known) return fail(known.error());
  return found;
}

Result<void> Demo::load_and_kill() {
  Result<std::size_t> leading = leader();
  if (!leading) return fail(leading.error());
  const std::size_t through = (*leading + 1) % member_count;
  // The client learns the addresses of the other members from this one.
  Result<Client> client = Client::open({.addresses = {members_[through].address()}, .timeout = 30s});
  if (!client) return fail(client.error());
  catalog::Loader loader(*client, input_.identity);

  const std::size_t total = input_.records.size();
  std::size_t loaded = 0;
  const Clock::time_point begin = Clock::now();
  const auto load_to = [&](std::size_t goal) -> Result<void> {
    while (loaded < goal) {
      const std::size_t count = std::min<std::size_t>(goal - loaded, 10'000);
      if (auto ok = loader.load(std::span(input_.records).subspan(loaded, count)); !ok) return ok;
      loaded += count;
      say("  {:>6} of {} records, {:.0f}/s", loaded, total,
          static_cast<double>(loaded) / seconds(Clock::now() - begin));
    }
    return {};
  };

  say("loading {} records through member {}, a follower; member {} leads", total, through + 1, *leading + 1);
  if (auto ok = load_to(total * 2 / 5); !ok) return ok;

  // Kill the leader as soon as the next records are in progress.
  leading = leader();
  if (!leading) return fail(leading.error());
  catalog::MemberProcess& victim = members_[*leading];
  std::future<Result<void>> loading = std::async(std::launch::async, load_to, total * 7 / 10);
  while (loader.in_progress() == 0 && loading.wait_for(100us) != std::future_status::ready) {
  }
  const pid_t killed = victim.pid();
  victim.kill();
  say("killed member {}, the leader (process {}), while {} records were in progress", *leading + 1, killed,
      loader.in_progress());
  if (auto ok = loading.get(); !ok) return ok;

  if (auto ok = victim.start(); !ok) return ok;
  say("restarted member {}: process {}", *leading + 1, victim.pid());
  if (auto ok = load_to(total); !ok) return ok;
  written_ = loader.written();

  say("");
  say("{:<36} {}", "records acknowledged", loader.acknowledged());
  say("{:<36} {:.0f} (including failover and restart)", "commands/s",
      static_cast<double>(total) / seconds(Clock::now() - begin));
  say("{:<36} {:.0f} ms", "longest pause during the failover", seconds(loader.longest_pause()) * 1000);
  return {};
}

Result<void> Demo::compare() {
  const Clock::time_point begin = Clock::now();
  std::vector<flotilla::Content> contents;
  const auto comparable = wait_until("not all members have applied the same entries", [&] {
    auto read = catalog::contents(clients_);
    if (read) contents = std::move(*read);
    return read.has_value();
  });
  if (!comparable) return comparable;
  say("{:<36} {:.1f} s", "all members up to date after", seconds(Clock::now() - begin));

  say("\n{:<7} {:<17} {:<9} {:>9} {:>8} {:>18}  {}", "member", "address", "role", "applied", "records",
      "depend on " + sought, "content hash");
  const std::size_t expected = expected_dependents();
  std::string wrong;
  for (std::size_t position = 0; position < member_count; ++position) {
    const auto status = clients_[position].status();
    if (!status) return fail(status.error());
    const auto dependents = clients_[position].query(catalog::dependents, sought);
    if (!dependents) return fail(dependents.error());
    std::map<std::string, std::uint64_t> pairs;
    std::uint64_t hash = 0;
    for (const flotilla::TableContent& table : contents[position].tables) {
      pairs[table.name] = table.pairs;
      hash ^= table.hash;
    }
    say("{:<7} {:<17} {:<9} {:>9} {:>8} {:>18}  {:016x}", position + 1, members_[position].address(),
        flotilla::to_string(status->role), contents[position].index.value, pairs["packages"], dependents->size(), hash);
    if (contents[position] != contents[0]) wrong = fmt::format("the data of members 1 and {} differ", position + 1);
    if (dependents->size() != expected) {
      wrong = fmt::format("member {}: {} packages depend on {}, but by the file there are {}", position + 1,
                          dependents->size(), sought, expected);
    }
  }
  if (!wrong.empty()) return fail(Errc::damaged, wrong);

  const auto found = catalog::revisions(clients_[0]);
  if (!found) return fail(found.error());
  if (const auto difference = catalog::compare(written_, *found)) return fail(Errc::damaged, *difference);
  return {};
}

/// Counts in the file itself which packages depend on the one that is sought.
std::size_t Demo::expected_dependents() const {
  std::map<std::string, bool> depends;  // the last record of each key counts
  for (const catalog::Record& record : input_.records) {
    const catalog::Package package = catalog::parse_package(record.text).value();
    bool found = false;
    for (const auto* field : {&package.pre_depends, &package.depends}) {
      for (const auto& alternatives : *field) {
        for (const auto& relation : alternatives) found = found || relation.name == sought;
      }
    }
    depends[record.key] = found;
  }
  return static_cast<std::size_t>(
      std::count_if(depends.begin(), depends.end(), [](const auto& one) { return one.second; }));
}

Result<void> run(const std::string& path) {
  Result<catalog::Input> input = catalog::read_input(path);
  if (!input) return fail(input.error());
  say("{}: {} records, {} malformed", path, input->records.size(), input->malformed.size());
  for (const std::string& line : input->malformed) say("  left out: {}", line);

  std::string directory = (std::filesystem::temp_directory_path() / "flotilla-demo-XXXXXX").string();
  if (::mkdtemp(directory.data()) == nullptr) return fail(Errc::io_error, directory + " cannot be created");
  Result<void> done;
  {
    Demo demo(std::move(*input), directory);
    done = demo.run();
    if (!done) {
      demo.print_logs();
      say("the directories of the members are in {}", directory);
    }
  }
  if (done) std::filesystem::remove_all(directory);
  return done;
}

}  // namespace

int main(int count, char** words) {
  if (count > 2 || (count == 2 && words[1][0] == '-')) {
    fmt::print(stderr, "usage: demo [FILE]\n");
    return 2;
  }
  const Result<void> done = run(count == 2 ? words[1] : "/var/lib/dpkg/status");
  if (!done) {
    std::string why = done.error().message();
    std::replace(why.begin(), why.end(), '\n', ' ');
    say("demo: FAILED: {}", why);
    return 1;
  }
  say("demo: ok");
  return 0;
}
