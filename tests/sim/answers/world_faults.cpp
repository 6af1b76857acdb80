// The faults around the members, and the operator.
#include <algorithm>
#include <iterator>

#include <fmt/format.h>

#include "state/apply/own_votes.hpp"
#include "state/values/payload.hpp"
#include "world.hpp"

namespace flotilla::sim::answers {
namespace {

using namespace std::chrono_literals;

constexpr std::size_t hosts_max = 7;
/// The operator acts once the status has asked for that for so long. It leaves the leader time for its own decisions.
constexpr Duration operator_patience = 10s;

/// Whether a voter has been removed since the last confirmed entry. It may have helped to confirm the next one.
bool has_lost_voter(const member::Member& leader) {
  state::OwnVotes::Copy own;
  leader.storage().store().machine().votes().update(own);
  const auto later = own.configurations->upper_bound(own.confirmed);
  if (later == own.configurations->begin()) return false;
  return std::ranges::any_of(std::prev(later)->second.members, [&](const MemberInfo& line) {
    return line.voter && !leader.core().configuration().contains(line.id);
  });
}

}  // namespace

void World::cause_faults() {
  if (is_recovering_) return;
  later(scheduler_.between(20ms, 2500ms), [this] { cause_faults(); });
  const Fault fault = faults_[scheduler_.below(faults_.size())];
  Host& host = any();
  if (!host.running() || scheduler_.now() < calm_until_ || !strike(fault, host)) return;
  const std::string_view name = fault_names.at(static_cast<std::size_t>(fault));
  tell(fmt::format("FAULT {} {}", name, host.machine->host()));
  count(name);
}

bool World::strike(Fault fault, Host& host) {
  testing::Machine& machine = *host.machine;
  const Duration span = scheduler_.between(10ms, 4s);
  const auto change = [&](services::Change wanted) {
    machine.member().change(std::move(wanted), [](const Result<void>&) {}, {.timeout = 5s});
  };
  switch (fault) {
    case Fault::kill: machine.kill(); break;
    case Fault::close: machine.close([this, &host, span] { start_later(host, span); }); return true;
    case Fault::power_loss:
      if (!may_lose_power(host)) return false;
      machine.lose_power([this] { return scheduler_.chance(0.5); });
      break;
    case Fault::pause:
      scheduler_.chance(0.5) ? machine.pause(scheduler_.now() + span) : machine.pause_apply(scheduler_.now() + span);
      disturbed_until_ = std::max(disturbed_until_, scheduler_.now() + span);
      return true;
    case Fault::partition:
      for (const auto& other : hosts_) {
        if (other.get() == &host || scheduler_.chance(0.3)) continue;
        network_.partition(machine.host(), other->machine->host());
        later(span, [this, one = machine.host(), two = other->machine->host()] { network_.heal(one, two); });
      }
      disturbed_until_ = std::max(disturbed_until_, scheduler_.now() + span);
      return true;
    case Fault::outage:
      if (!std::ranges::all_of(members(), &Host::running)) return false;
      machine.kill();
      start_later(host, 2 * operator_patience);
      return true;
    case Fault::lost_choice: return false;  // see decided()
    case Fault::transfer: change(services::Change::transfer(std::nullopt)); return true;
    case Fault::growth:
      if (hosts_.size() >= hosts_max) return false;
      start(add_host());
      return true;
    case Fault::removal: change(services::Change::remove(any().id)); return true;
  }
  start_later(host, span);
  return true;
}

/// A power loss can take a member's newest votes with it. The member then runs those entries again, so a mistake in one of them
/// may change a vote, or crash a member that is no longer allowed to abstain. These are known limits.
bool World::may_lose_power(Host& host) {
  const datadir::DataDir& storage = host.machine->member().storage();
  Index next = storage.store().disk().last_checkpoint().index.next();
  while (next <= storage.log().last_index()) {
    const auto entries = storage.log().read(next, 1U << 20);
    if (!entries) return false;
    for (const raft::Entry& entry : *entries) {
      const auto call =
          entry.type == raft::EntryType::command ? state::decode_command(entry.payload.view()) : std::nullopt;
      if (call && call->name == command_name && Call::of(Args(call->args)).mistake != Mistake::none) return false;
    }
    next = entries->back().index.next();
  }
  return true;
}

void World::decided(const state::Decision& decision) {
  using Kind = state::Decision::Kind;
  count(decision.kind == Kind::reopen ? "reopenings" : decision.kind == Kind::fail ? "failed entries" : "choices");
  if (decision.kind != Kind::choose || decision.is_by_operator || is_recovering_ ||
      std::ranges::count(faults_, Fault::lost_choice) == 0 || scheduler_.chance(0.5))
    return;
  later(scheduler_.between(0ms, scheduler_.chance(0.5) ? Duration(1ms) : Duration(200ms)),
        [this, id = decision.member] {
          const auto chosen = std::ranges::find(hosts_, id, &Host::id);
          if (chosen == hosts_.end() || !(*chosen)->running() || is_recovering_) return;
          tell("FAULT lost_choice " + (*chosen)->machine->host());
          count("lost_choice");
          (*chosen)->machine->kill();
          start_later(**chosen, scheduler_.between(2s, 8s));
        });
}

void World::act_as_operator() {
  later(500ms, [this] { act_as_operator(); });
  const Duration now = scheduler_.now();
  Host* const leading = leader();
  const Status status = leading == nullptr ? Status() : leading->machine->status();
  const bool is_asked =
      status.unconfirmed && status.unconfirmed->message().find("flotilla decide") != std::string::npos;
  if (std::exchange(confirmed_, status.confirmed_index) != status.confirmed_index || !is_asked) stuck_since_ = now;
  // A member that was cut off or has just started could confirm further answers while the decision is on its way.
  Duration since = std::max({stuck_since_, disturbed_until_, calm_until_});
  for (const auto& host : hosts_) since = std::max(since, host->started_at);
  if (now - since >= operator_patience) decide(*leading);
}

/// Keeps the data of a member that has all answers. A real operator could only guess which one that is.
void World::decide(Host& leader) {
  const std::vector<Host*> all = members();
  if (std::ranges::all_of(all, &Host::running) && !has_lost_voter(leader.machine->member()))
    return broken("the status asks for an operator, although no voter is absent" + describe_members());
  std::vector<NodeId> right;
  for (Host* const host : all) {
    if (!host->running()) continue;
    const auto txn = host->machine->member().read();
    if (txn && checker_.contradiction(*txn).empty()) right.push_back(host->id);
  }
  if (right.empty()) return;
  calm_until_ = scheduler_.now() + 3s;
  tell("the operator decides");
  const auto done = [this](const Result<void>& decided) {
    decided ? count("decisions of the operator") : tell("the operator is refused: " + decided.error().message());
  };
  leader.machine->member().change(services::Change::decide(right[scheduler_.below(right.size())]), done,
                                  {.timeout = 1s});
}

}  // namespace flotilla::sim::answers
