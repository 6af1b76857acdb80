// The faults around the members, and the operator.
#include <algorithm>

#include <fmt/format.h>

#include "state/values/payload.hpp"
#include "world.hpp"

namespace flotilla::sim::answers {
namespace {

using namespace std::chrono_literals;

constexpr std::size_t hosts_max = 7;
/// The operator acts once the status has asked for that for so long. It leaves the leader time for its own decisions.
constexpr Duration operator_patience = 10s;

std::optional<Call> call_in(const raft::Entry& entry) {
  const auto call = entry.type == raft::EntryType::command ? state::decode_command(entry.payload.view()) : std::nullopt;
  return call && call->name == command_name ? std::optional(Call::of(Args(call->args))) : std::nullopt;
}

/// The calls that a member's log has after this entry. Returns nullopt if it cannot be read.
std::optional<std::vector<Call>> calls_after(log::Log& log, Index index) {
  std::vector<Call> calls;
  while (index < log.last_index()) {
    const auto entries = log.read(index.next(), 1U << 20);
    if (!entries) return std::nullopt;
    for (const raft::Entry& entry : *entries) calls.push_back(call_in(entry).value_or(Call()));
    index = entries->back().index;
  }
  return calls;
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
    case Fault::lost_disk:
      if (!may_lose_disk(host)) return false;
      machine.kill();
      machine.erase_disk();
      host.id = {};
      break;
    case Fault::lost_leader: return false;  // see lose_leader_soon()
    case Fault::transfer: change(services::Change::transfer(std::nullopt)); return true;
    case Fault::growth:
      if (hosts_.size() >= hosts_max) return false;
      start(add_host());
      return true;
    case Fault::removal:
      shrinking_until_ = scheduler_.now() + 6s;
      change(services::Change::remove(any().id));
      return true;
    case Fault::suspension: change(services::Change::suspend(std::string(command_name))); return true;
  }
  start_later(host, span);
  return true;
}

/// A power loss can take a member's newest votes with it. The member then runs those entries again, so a mistake in one of them
/// may change a vote. That is a known limit.
bool World::may_lose_power(Host& host) {
  const datadir::DataDir& storage = host.machine->member().storage();
  const auto calls = calls_after(storage.log(), storage.store().disk().last_checkpoint().index);
  const auto is_sound = [](const Call& call) {
    return call.mistake == Mistake::none || call.mistake == Mistake::slow_some;
  };
  return calls && std::ranges::all_of(*calls, is_sound);
}

/// Raft survives the loss of one disk at a time, among at least three voters. A removal may be about to leave fewer.
bool World::may_lose_disk(const Host& host) {
  const Host* const leading = leader();
  if (leading == nullptr || !leading->machine->member().core().configuration().contains(host.id)) return false;
  const raft::Core& core = leading->machine->member().core();
  const std::vector<Host*> all = members();
  const auto is_sound = [&](const Host* one) {
    return one->running() && one->machine->member().storage().store().applied_index() >= core.configuration_index();
  };
  return std::ranges::count(core.configuration().members, true, &MemberInfo::voter) >=
             (scheduler_.now() < shrinking_until_ ? 4 : 3) &&
         core.configuration().outgoing.empty() && all.size() == core.configuration().members.size() &&
         std::ranges::all_of(all, is_sound);
}

void World::lose_leader_soon() {
  if (!std::ranges::contains(faults_, Fault::lost_leader) || scheduler_.chance(0.5)) return;
  later(scheduler_.between(0ms, scheduler_.chance(0.5) ? Duration(3ms) : Duration(100ms)), [this] {
    Host* const leading = leader();
    if (leading == nullptr || is_recovering_ || scheduler_.now() < calm_until_ ||
        !strike(scheduler_.chance(0.5) ? Fault::outage : Fault::kill, *leading))
      return;
    tell("FAULT lost_leader " + leading->machine->host());
    count("lost_leader");
  });
}

void World::act_as_operator() {
  later(500ms, [this] { act_as_operator(); });
  const Duration now = scheduler_.now();
  Host* const leading = leader();
  const Status status = leading == nullptr ? Status() : leading->machine->status();
  if (!status.suspended_commands.empty() && (is_recovering_ || scheduler_.chance(0.4))) {
    tell("the operator resumes the command");
    count(status.suspended_commands.front().is_by_operator ? "resumed commands" : "commands that kept crashing");
    leading->machine->member().change(services::Change::resume(std::string(command_name)), [](const Result<void>&) {},
                                      {.timeout = 1s});
  }
  const bool is_asked = status.unconfirmed && status.unconfirmed->message().find("flotilla skip") != std::string::npos;
  if (std::exchange(confirmed_, status.confirmed_index) != status.confirmed_index || !is_asked) stuck_since_ = now;
  // A member that was cut off or has just started could confirm further answers while the decision is on its way.
  Duration since = std::max({stuck_since_, disturbed_until_, calm_until_});
  for (const auto& host : hosts_) since = std::max(since, host->started_at);
  if (now - since >= operator_patience) skip(*leading);
}

/// A skip takes back what only an absent voter has answered. This operator knows whether there is such an answer, which a real one
/// could only guess, and gives it up only if that voter is gone for good.
void World::skip(Host& leader) {
  member::Member& member = leader.machine->member();
  const raft::Core& core = member.core();
  const Index entry = member.status().confirmed_index.next();
  if (core.find_unapplied(entry) == nullptr) return;
  const std::vector<Host*> all = members();
  const bool all_run = std::ranges::all_of(all, &Host::running);
  const auto is_sure = [entry](const Host* one) {
    return one->machine->member().storage().inherited().unsure_through < entry;
  };
  if (all_run && all.size() == core.configuration().ids().size() && std::ranges::all_of(all, is_sure))
    return broken("the status asks for an operator, although no voter is absent" + describe_members());
  if (checker_.last_published() >= entry) {
    const auto txn = member.storage().store().read();
    if (!all_run || !txn || txn->index().next() != entry) return;
    std::set<std::uint64_t> calls;
    const auto logged = calls_after(member.storage().log(), entry.previous());
    for (const Call& call : logged.value()) calls.insert(call.id);
    checker_.take_back(entry, last_link(*txn).length, calls);
    for (const auto& host : hosts_) host->seen = std::min(host->seen, checker_.longest());
    count("answers that an operator has taken back");
  }
  calm_until_ = scheduler_.now() + 3s;
  tell(fmt::format("the operator skips entry {}", entry.value));
  const auto done = [this](const Result<void>& skipped) {
    skipped ? count("skips of the operator") : tell("the operator is refused: " + skipped.error().message());
  };
  member.change(services::Change::skip(state::id_of(core.unapplied_at(entry))), done, {.timeout = 1s});
}

}  // namespace flotilla::sim::answers
