// The course of a run, and the machines with their supervisors.
#include "world.hpp"

#include <algorithm>
#include <exception>
#include <utility>

#include <fmt/format.h>

#include "flotilla/event.hpp"
#include "state/values/decision.hpp"

namespace flotilla::sim::answers {
namespace {

using namespace std::chrono_literals;

constexpr Duration faulty_time = 25s;
constexpr Duration healing_limit = 1min;
constexpr unsigned crashes_max = 100;

std::string host_name(std::size_t number) {
  return fmt::format("10.0.0.{}", number + 1);
}

}  // namespace

World::World(std::uint64_t seed, bool verbose) : verbose_(verbose), scheduler_(seed) {
  network_.tap = [this](std::uint64_t socket, std::string_view bytes) { trace_.sent(scheduler_.now(), socket, bytes); };
  constexpr std::array<std::size_t, 8> sizes = {1, 2, 3, 3, 3, 3, 5, 5};
  voters_ = sizes.at(scheduler_.below(sizes.size()));
  while (mistakes_.empty()) {
    for (std::size_t i = 1; i < mistake_names.size(); ++i) {
      if (scheduler_.chance(0.35)) mistakes_.push_back(static_cast<Mistake>(i));
    }
  }
  const double share_of_faults = scheduler_.chance(0.2) ? 0 : 0.45;
  for (std::size_t i = 0; i < fault_names.size(); ++i) {
    if (scheduler_.chance(share_of_faults)) faults_.push_back(static_cast<Fault>(i));
  }
  // Few disputes are inherited from another leader, so some runs aim at that.
  if (scheduler_.chance(0.1)) {
    voters_ = 3;
    mistakes_ = {Mistake::edited_write, Mistake::clock};
    faults_ = {Fault::lost_leader};
  }
  mistake_rate_ = scheduler_.chance(0.3) ? 0.2 : 0.03;
  trailing_entries_ = scheduler_.chance(0.5) ? 8 : 10'000;
  has_little_memory_ = scheduler_.chance(0.5);
}

std::string World::plan() const {
  std::string text = fmt::format("{} voters, {} trailing entries, {} memory; mistakes at a rate of {}:", voters_,
                                 trailing_entries_, has_little_memory_ ? "little" : "much", mistake_rate_);
  for (const Mistake one : mistakes_) text += fmt::format(" {}", mistake_names.at(static_cast<std::size_t>(one)));
  text += "; faults:";
  for (const Fault one : faults_) text += fmt::format(" {}", fault_names.at(static_cast<std::size_t>(one)));
  return text;
}

void World::broken(const std::string& what) {
  if (failure_.empty() && !what.empty()) failure_ = what;
}

void World::tell(const std::string& what) const {
  if (verbose_) fmt::print("{:10.6f} {}\n", std::chrono::duration<double>(scheduler_.now()).count(), what);
}

std::string World::where(const Host& host) const {
  return fmt::format("on {} at {:.6f} s", host.machine->host(),
                     std::chrono::duration<double>(scheduler_.now()).count());
}

World::Host& World::add_host() {
  Host& host = *hosts_.emplace_back(std::make_unique<Host>());
  host.number = hosts_.size() - 1;
  host.build = static_cast<unsigned>(scheduler_.below(builds));
  testing::MachineOptions options;
  options.host = host_name(host.number);
  options.data_dir = directory_ / std::to_string(host.number);
  const bool is_founder = host.number < voters_;
  for (std::size_t i = 0; i < (is_founder ? voters_ : host.number); ++i)
    (is_founder ? options.cluster : options.join).push_back(host_name(i) + ":7000");
  options.clock_ahead = scheduler_.below(1500);
  options.disk_delay = scheduler_.chance(0.2) ? Duration(20ms) : Duration(200us);
  options.apply_delay = scheduler_.chance(0.2) ? Duration(20ms) : Duration(100us);
  options.batch_entries_max = 1 + scheduler_.below(16);
  if (scheduler_.chance(0.1)) options.write_buffer_bytes = 0;
  options.trailing_entries = trailing_entries_;
  if (has_little_memory_) {
    options.batch_bytes_max = 256;
    options.log_cache_bytes = scheduler_.below(8000);
  }
  options.checkpoint_interval = scheduler_.chance(0.5) ? 1s : 10s;
  options.log_sink = [this, &host](LogLevel, std::string_view line) {
    tell(fmt::format("{} {}", host_name(host.number), line));
  };
  options.on_event = [this](const MemberEvent& event) {
    if (event.kind == MemberEvent::Kind::snapshot_installed) count("snapshots");
  };
  options.on_crash = [this, &host] { crashed(host); };
  host.machine = std::make_unique<testing::Machine>(scheduler_, network_, std::move(options));
  return host;
}

void World::start(Host& host) {
  if (host.running() || host.is_removed) return;
  if (scheduler_.chance(0.3)) host.build = static_cast<unsigned>(scheduler_.below(builds));
  host.machine->options().build_id = fmt::format("build {}", host.build);
  host.started_at = scheduler_.now();
  tell(fmt::format("{} starts with build {}", host.machine->host(), host.build));
  const unsigned crashes = host.crashes;
  const auto started = host.machine->start(
      program(host.build, *host.machine, host.number,
              {.begins = [this, &host] { begins(host); }, .hangs = [this, &host] { hangs(host); }}));
  if (started) {
    host.id = host.machine->member().storage().identity().node_id;
    if (host.machine->member().storage().inherited().held) count("held entries");
    if (host.machine->member().core().backlog_wanted()) count("starts with a backlog on the disk");
    if (scheduler_.chance(0.5)) subscribe(host);
  } else if (started.error() == Errc::removed) {
    host.is_removed = true;
  } else if (host.crashes == crashes) {
    broken(fmt::format("a start {} has failed: {}", where(host), started.error().message()));
  }
}

void World::start_later(Host& host, Duration delay) {
  host.down_until = scheduler_.now() + delay;
  later(delay, [this, &host] {
    if (scheduler_.now() < host.down_until) return;
    scheduler_.now() < calm_until_ ? start_later(host, calm_until_ - scheduler_.now()) : start(host);
  });
}

void World::crashed(Host& host) {
  tell(host.machine->host() + " has crashed");
  count("crashes");
  host.crashes = scheduler_.now() - host.started_at > 5s ? 1 : host.crashes + 1;
  if (host.crashes > crashes_max) broken(fmt::format("the crashes {} do not end", where(host)));
  start_later(host, scheduler_.between(20ms, 300ms));
}

/// A supervisor kills the process after a while.
void World::hangs(Host& host) {
  tell(host.machine->host() + " hangs");
  count("hangs");
  later(scheduler_.between(100ms, 4s), [&host, started_at = host.started_at] {
    if (host.running() && host.started_at == started_at) host.machine->kill();
  });
}

World::Host* World::leader() {
  Host* newest = nullptr;
  for (const auto& host : hosts_) {
    if (!host->running() || host->machine->member().core().role() != Role::leader) continue;
    if (newest == nullptr || host->machine->member().core().term() > newest->machine->member().core().term())
      newest = host.get();
  }
  return newest;
}

/// The members that the leader knows, or none.
std::vector<World::Host*> World::members() {
  std::vector<Host*> found;
  const Host* const leading = leader();
  for (const auto& host : hosts_) {
    if (leading != nullptr && leading->machine->member().core().configuration().contains(host->id))
      found.push_back(host.get());
  }
  return found;
}

std::string World::describe_members() {
  std::string text;
  for (const auto& host : hosts_) {
    text += fmt::format("\n  {}: ", host->machine->host());
    if (!host->running()) {
      text += host->is_removed ? "removed" : "down";
      continue;
    }
    const Status status = host->machine->status();
    text += fmt::format("{}, {} members, committed {}, applied {}, confirmed {}", to_string(status.role),
                        status.members.size(), status.commit_index.value, status.applied_index.value,
                        status.confirmed_index.value);
    for (const auto& error : {status.fault, status.diverged, status.unconfirmed})
      text += error ? "; " + error->message() : "";
  }
  return text;
}

/// Checks each state that a member publishes, and counts the decisions.
void World::watch() {
  for (const auto& host : hosts_) {
    if (!host->running()) continue;
    const member::Member& member = host->machine->member();
    const state::Store& store = member.storage().store();
    if (!store.unreadable() && std::exchange(host->published, store.applied_index()) != store.applied_index())
      broken(checker_.published({store.applied_index(), store.applied().digest}, where(*host)));
    const raft::Core& core = member.core();
    if (!host->machine->is_loop(scheduler_.last_actor()) || core.role() != Role::leader) continue;
    for (const raft::Entry& entry : core.unapplied(raft::EntryType::noop)) {
      const auto decision = entry.index <= core.commit_index() ? state::decision_in(entry) : std::nullopt;
      if (decision && decision->fails_entries() && decisions_.insert(entry.index).second)
        count(decision->suspends()                            ? "suspensions that fail entries"
              : decision->kind == state::Decision::Kind::fail ? "crashed entries"
                                                              : "disputed entries");
    }
  }
}

void World::run_until(const std::function<bool()>& done, Duration limit, const std::string& otherwise) {
  const Duration end = scheduler_.now() + limit;
  for (Duration look_at{}; failure_.empty() && scheduler_.step();) {
    watch();
    if (scheduler_.now() < look_at) continue;
    look_at = scheduler_.now() + 50ms;
    if (done()) return;
    if (scheduler_.now() > end) return broken(otherwise + describe_members());
  }
}

bool World::is_settled() {
  const std::vector<Host*> all = members();
  std::set<Index> indexes;
  for (Host* const host : all) {
    if (!host->running()) return false;
    const Status status = host->machine->status();
    if (status.diverged || status.fault || status.abstains) return false;
    indexes.insert({status.last_index, status.applied_index, status.confirmed_index});
  }
  return indexes.size() == 1;
}

void World::recover() {
  tell("the faults end");
  is_recovering_ = true;
  network_.heal_all();
  for (const auto& host : hosts_) start_later(*host, 0s);
  const std::uint64_t before = counts_["successful calls"];
  Duration call_at{};
  run_until(
      [&] {
        Host& host = any();
        if (scheduler_.now() >= call_at && host.running()) {
          call_at = scheduler_.now() + 500ms;
          send(host, {.call = {.id = ++calls_}});
        }
        return counts_["successful calls"] > before + 2;
      },
      3min, "calls do not succeed again");
  run_until([this] { return is_settled(); }, healing_limit, "the members do not reach the same state");
}

void World::check_final_history() {
  std::set<std::uint64_t> hashes;
  for (Host* const host : members()) {
    const auto txn = host->machine->member().read();
    if (!txn) return broken(fmt::format("the last read {} has failed: {}", where(*host), txn.error().message()));
    broken(checker_.contradiction(*txn));
    for (const Status::DifferingCommand& differing : host->machine->status().differing_commands)
      counts_["outvoted calls"] += differing.outvoted;
    hashes.insert(last_link(*txn).hash);
    trace_.add(txn->digest());
  }
  if (hashes.size() != 1) broken("the final histories of the members differ");
}

std::string World::run() try {
  while (hosts_.size() < voters_) start(add_host());
  run_until([this] { return members().size() == voters_ && is_settled(); }, 1min, "no cluster forms");
  act_as_client();
  act_as_operator();
  if (!faults_.empty()) cause_faults();
  const Duration end = scheduler_.now() + faulty_time;
  run_until([&] { return scheduler_.now() >= end; }, 2 * faulty_time, {});
  recover();
  if (failure_.empty()) stall();
  if (failure_.empty()) check_final_history();
  return failure_;
} catch (const std::exception& thrown) {
  return thrown.what();
}

}  // namespace flotilla::sim::answers
