#include "world.hpp"

#include <algorithm>
#include <numeric>

#include <fmt/format.h>

namespace flotilla::sim {
namespace {

using namespace std::chrono_literals;

constexpr Duration healed_limit = 60s;
constexpr Duration requests_last = 12s;
constexpr std::size_t keys = 5;
constexpr std::size_t clients = 6;
constexpr std::size_t commands_min = 200;
constexpr std::uint64_t faults_min = 3;

Index visible_index(SimMember& member) {
  const auto txn = member.member().storage().store().read();
  return txn ? txn->index() : Index{};
}

}  // namespace

World::World(Plan plan, const std::filesystem::path& directory, bool verbose)
    : plan_(std::move(plan)),
      verbose_(verbose),
      directory_(directory),
      scheduler_(plan_.seed),
      network_(scheduler_),
      oracle_([this](std::string what) { broken(std::move(what)); }),
      wiretap_([this](const raft::Message& message) { overhear(message); }) {
  network_.tap = [this](std::uint64_t socket, std::string_view bytes) {
    trace_.sent(scheduler_.now(), socket, bytes);
    wiretap_.sent(socket, bytes);
  };
  for (std::size_t i = 0; i < families; ++i) {
    const auto family = static_cast<Family>(i);
    const bool lasting = family == Family::slow_network || family == Family::slow_disk || family == Family::drift ||
                         family == Family::torn_install || family == Family::stray || family == Family::placement;
    if (!lasting && has(family)) sudden_.push_back(family);
  }
  if (has(Family::slow_network)) {
    network_.weather.latency_max = between(1ms, 80ms);
    network_.weather.chunk_max = scheduler_.chance(0.3) ? 7 : 1024;
    // The chance is per chunk, and low enough for a snapshot to get through.
    const double resets = network_.weather.chunk_max == 7 ? 0.00002 : 0.0005;
    network_.weather.reset_chance = scheduler_.chance(0.5) ? resets : 0;
    fired(Family::slow_network);
  }
  if (has(Family::slow_disk)) fired(Family::slow_disk);
  if (has(Family::drift)) fired(Family::drift);
  if (has(Family::placement)) fired(Family::placement);
  if (has(Family::stray)) start_stray();
  trailing_ = below(3) == 0 ? 100000 : below(40);
  checkpoint_interval_ = 20ms * (1 << below(10));

  if (plan_.steps) rollout_ = std::make_unique<Rollout>(plan_.seed, scheduler_, members_, history_);
  for (std::size_t i = 0; i < plan_.members; ++i)
    add_member(i == 0, i == 0 ? std::vector<Address>{} : addresses(nullptr));
  if (has(Family::stall) && plan_.members > 2) unasked_ = members_.back().get();
}

void World::later(Duration delay, std::function<void()> what) {
  scheduler_.at(scheduler_.now() + delay, nullptr, std::move(what));
}

std::string World::run() {
  try {
    form_cluster();
    formed_ = scheduler_.now();
    for (std::size_t i = 0; i < clients; ++i) client(i);
    if (!sudden_.empty()) later(between(0ms, 2s), [this] { fault(); });
    later(2s, [this] { tend_members(); });
    if (rollout_) roll_out();
    if (has_journals()) consume();
    if (has(Family::set_back)) later(between(0s, 20s), [this] { take_image(); });
    const Duration end = formed_ + plan_.until;
    Plan drawn = draw_plan(plan_.seed);
    drawn.steps = plan_.steps;
    const bool is_drawn = plan_ == drawn;
    // Clients issue few commands while faults leave no majority, so such a seed runs for up to twice as long.
    const auto goes_on = [&] {
      return scheduler_.now() < end ||
             (is_drawn && commands_issued() < commands_min && scheduler_.now() < end + plan_.until);
    };
    while (!history_.first_broken() && goes_on() && scheduler_.step()) watch();
    if (!history_.first_broken()) heal();
    if (!history_.first_broken()) check_end();
    if (!history_.first_broken() && has_journals()) check_journals();
    if (!history_.first_broken()) history_.check();
    if (!history_.first_broken() && is_drawn) check_effort();
  } catch (const std::exception& thrown) {  // an assertion in the code under test failed
    broken(thrown.what());
  }
  count();
  members_.clear();
  stray_.reset();
  trace_.add((scheduler_.steps() * 1000003 + static_cast<std::uint64_t>(scheduler_.now().count())) ^
             scheduler_.random());
  return history_.first_broken().value_or("");
}

std::uint64_t World::commands_issued() const {
  return history_.operations() + (rollout_ ? rollout_->counts().edits : 0);
}

/// Fails if too little happened in this seed to prove anything.
void World::check_effort() {
  const std::uint64_t faults = std::accumulate(counts_.faults.begin(), counts_.faults.end(), std::uint64_t{0});
  const std::uint64_t commands = commands_issued();
  if (commands < commands_min) broken(fmt::format("only {} commands were issued", commands));
  if (faults < faults_min) broken(fmt::format("only {} faults struck", faults));
}

void World::fired(Family family) {
  if (rollout_) rollout_->fault_struck();
  if (++counts_.faults[position(family)] == 2 && family == plan_.planted) broken("planted");
}

void World::count() {
  counts_.events = scheduler_.steps();
  counts_.commands = history_.operations();
  counts_.succeeded = history_.succeeded();
  counts_.unknown = history_.count(Errc::outcome_unknown);
  counts_.refused = history_.count(Errc::timeout) + history_.count(Errc::no_leader) + history_.count(Errc::overloaded) +
                    history_.count(Errc::shutting_down) + history_.count(Errc::stopped);
  counts_.reads = history_.reads();
  counts_.elections = oracle_.leaders();
  counts_.truncations = oracle_.truncations();
  counts_.configurations = oracle_.configurations();
  counts_.simulated = scheduler_.now();
  if (rollout_) counts_.steps = rollout_->counts();
  for (const auto& member : members_) {
    counts_.starts += member->starts();
    counts_.installs += member->snapshots_installed();
  }
}

void World::note(std::string_view what, const SimMember& member) const {
  fmt::print("{:10.6f} {} {}\n", std::chrono::duration<double>(scheduler_.now()).count(), member.host(), what);
}

void World::form_cluster() {
  for (const auto& member : members_) {
    bring_up(*member);
    if (member->running() && member->options().bootstrap) cluster_id_ = member->status().cluster_id;
  }
  if (history_.first_broken()) return;
  // Waits until every member has committed that all are voters. Before that, losing one member could end the cluster.
  const auto formed = [this] {
    return std::all_of(members_.begin(), members_.end(), [this](const auto& member) { return is_whole(*member); });
  };
  const Duration end = scheduler_.now() + 120s;
  while (!history_.first_broken() && !formed()) {
    if (scheduler_.now() >= end || !scheduler_.step()) return broken("the cluster did not form");
    watch();
  }
}

void World::client(std::size_t number) {
  if (healing_) return;
  SimMember& drawn = any();
  SimMember& member = &drawn == unasked_ ? *members_.front() : drawn;
  if (member.running() && rollout_ && rollout_->takes_turn()) {
    rollout_->client(member);
  } else if (member.running()) {
    const std::string key = fmt::format("list {}", below(keys));
    const std::uint64_t kind = below(20);
    const auto open = history_.open_requests();
    if (kind < 6 && !open.empty()) {
      // The member that made the first call may no longer exist.
      member.repeat(open[below(open.size())], between(200ms, 10s));
    } else if (kind < 14) {
      member.append(key, kind % 8 == 0, between(200ms, 10s), kind % 2 == 0);
    } else if (kind < 17) {
      member.read_linearizable(key, between(200ms, 5s));
    } else {
      member.read_local(key);
      if (scheduler_.chance(0.2)) member.subscribe_again();
    }
  }
  later(between(1ms, 800ms), [this, number] { client(number); });
}

void World::overhear(const raft::Message& message) {
  oracle_.said(message, core_of(message.to));
  if (const auto* const append = std::get_if<raft::AppendRequest>(&message.body)) {
    for (const raft::Entry& entry : append->entries) trace_.add(entry.crc);
  }
  if (!std::holds_alternative<raft::SnapshotRequest>(message.body) || healing_ || calm_) return;
  // The receiver is about to install a snapshot.
  const bool torn = has(Family::torn_install) && scheduler_.chance(0.3);
  if (!torn && !(has(Family::stall) && scheduler_.chance(0.5))) return;
  later(between(0ms, torn ? 100ms : 10ms), [this, torn, to = message.to] {
    for (const auto& member : members_) {
      if (healing_ || calm_ || !member->running() || member->id() != to) continue;
      fired(torn ? Family::torn_install : Family::stall);
      if (torn) {
        lose_power(*member, 3s);
      } else if (scheduler_.chance(0.5)) {
        member->pause_loop(scheduler_.now() + between(10ms, 300ms));
      } else {
        member->prolong_apply(scheduler_.now() + between(10ms, 1s));  // as if the old database were large
      }
    }
  });
}

const raft::Core* World::core_of(NodeId id) const {
  for (const auto& member : members_) {
    if (member->running() && member->id() == id) return &member->core();
  }
  return nullptr;
}

/// Runs after every step. Checks the member that acted, and from time to time the status of all members.
void World::watch() {
  for (const auto& member : members_) {
    if (member->is_loop(scheduler_.last_actor())) oracle_.look(member->core());
  }
  history_.runs().catch_up();
  for (const auto& member : members_) watch_files(*member);
  if (history_.acknowledged() > oracle_.committed()) {
    broken(fmt::format("entry {} was acknowledged before it was committed", history_.acknowledged().value));
  }
  // A status is costly, and a message that arrives in small chunks takes thousands of steps in one moment.
  if (scheduler_.steps() % 16 != 0 || scheduler_.now() < next_status_) return;
  next_status_ = scheduler_.now() + 1ms;
  for (const auto& member : members_) {
    if (!member->running()) continue;
    const Status status = member->status();
    if (rollout_) rollout_->look(*member, status);
    if (status.fault) watch_fault(*member, *status.fault);
    if (status.unconfirmed) update_outdated(*status.unconfirmed);
    if (status.diverged && *status.diverged == Errc::damaged) broken("a false alarm: " + status.diverged->message());
    if (status.applied_index > status.commit_index && status.commit_index) {
      broken(fmt::format("{} applied {} but committed only {}", member->host(), status.applied_index.value,
                         status.commit_index.value));
    }
  }
}

/// Beside a lost disk, the majority may need the vote of the member with the old program. The operator does what the status says.
void World::update_outdated(const Error& unconfirmed) {
  if (outdated_ == nullptr || !unconfirmed.message().contains("with a program that has this version")) return;
  SimMember& member = *std::exchange(outdated_, nullptr);
  member.use_program(2);
  later(Duration(), [this, &member] {
    if (!member.running()) return;
    member.kill();
    up_later(member, 3s);
  });
}

void World::run_until_healed(const char* what, const std::function<bool()>& done, Duration longer) {
  if (history_.first_broken()) return;
  const Duration end = scheduler_.now() + healed_limit + longer;
  while (!done()) {
    if (scheduler_.now() >= end || !scheduler_.step()) {
      return broken(fmt::format("in a healed cluster, {}: {}", what, describe()));
    }
    watch();
    if (history_.first_broken()) return;
  }
}

std::string World::describe() const {
  std::string text;
  for (const auto& member : members_) {
    if (!member->running()) continue;
    const Status status = member->status();
    std::string lines;
    for (const MemberInfo& line : status.members)
      lines += fmt::format(" {}{}", line.address, line.voter ? "" : " (learner)");
    text += fmt::format("\n    {} {} term {} leader {} commit {} applied {} last {} stable {} calls {} members{}",
                        member->host(), to_string(status.role), status.term.value,
                        status.leader ? status.leader->address : "none", status.commit_index.value,
                        status.applied_index.value, status.last_index.value, status.stable_index.value,
                        member->pending_calls(), lines);
    for (const Status::Step& step : status.steps)
      text += fmt::format("\n      {}: {}, {} rows", step.description(), to_string(step.state), step.rows_done);
  }
  return text + history_.describe_last(members_.size());
}

void World::check_end() {
  // All requests to members have ended by then.
  const Duration settled = scheduler_.now() + requests_last;
  run_until_healed("time stands still", [this, settled] { return scheduler_.now() >= settled; });
  run_until_healed("calls do not end", [this] {
    return std::all_of(members_.begin(), members_.end(),
                       [](const auto& member) { return member->running() && member->pending_calls() == 0; });
  });
  for (const std::uint64_t request : history_.open_requests()) any().repeat(request, 30s);
  run_until_healed("repeated calls do not tell how the first one went",
                   [this] { return history_.open_requests().empty(); });
  run_until_healed("the members are not all voters", [this] {
    return std::all_of(members_.begin(), members_.end(), [this](const auto& member) { return is_whole(*member); });
  });
  run_until_healed("a member still has other data", [this] {
    return std::all_of(members_.begin(), members_.end(), [](const auto& member) { return !member->status().diverged; });
  });
  run_until_healed("a member does not become ready", [this] {
    return std::ranges::all_of(members_, [](const auto& member) { return member->status().not_ready.empty(); });
  });
  if (rollout_) finish_steps();
  if (has(Family::placement)) check_placement();
  // Every member can write again.
  const std::size_t before = history_.succeeded();
  for (const auto& member : members_) member->append("list 0", false, 30s);
  run_until_healed("a write does not succeed", [&] { return history_.succeeded() == before + members_.size(); });
  run_until_healed("a subscriber of the change feed has old data", [this] {
    return std::all_of(members_.begin(), members_.end(), [](const auto& member) { return member->copy_is_equal(); });
  });
  run_until_healed("timers of a few seconds do not run", [this] { return !members_[0]->has_timers(); });
  // Last, because timers still run commands: the contents are compared in this moment.
  // While the time is ahead, the log keeps growing, and an idle member applies it late unless a read waits.
  Duration read_at = scheduler_.now() + 5s;
  run_until_healed("the members do not reach the same index", [this, &read_at] {
    if (scheduler_.now() >= read_at) {
      read_at = scheduler_.now() + 700ms;
      for (const auto& member : members_) member->read_linearizable("list 0", 30s);
    }
    const Index index = visible_index(*members_[0]);
    return std::ranges::all_of(members_, [&](const auto& member) { return visible_index(*member) == index; });
  });
  if (history_.first_broken()) return;
  const auto content = members_[0]->content();
  for (const auto& member : members_) {
    if (member->content() != content)
      broken(fmt::format("{} has other contents than {}", member->host(), members_[0]->host()));
  }
}

}  // namespace flotilla::sim
