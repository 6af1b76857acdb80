// The last part of a run, in which commands are slow or hang on one, two or all voters, and nothing else goes wrong.
#include <algorithm>
#include <array>
#include <memory>
#include <utility>

#include <fmt/format.h>

#include "world.hpp"

namespace flotilla::sim::answers {
namespace {

using namespace std::chrono_literals;

/// A slow member would need more than the allowed time for these calls.
constexpr Duration slow_command = 100ms;
constexpr unsigned load_calls = 200;
constexpr Duration load_time = 1s;
constexpr unsigned progress_elections = 10;

}  // namespace

void World::begins(Host& host) {
  if (host.stall == Stall::slow) host.machine->take_time(slow_command);
  if (host.stall == Stall::hung) host.machine->hang();
}

/// A call on this member, and the timer that it starts, must succeed in time.
void World::expect_progress(Host& host, Duration since) {
  const std::string key = std::to_string(++calls_);
  const auto has_answer = std::make_shared<bool>(false);
  const Completion done([has_answer](const Result<Bytes>& result) { *has_answer = result.has_value(); });
  const std::array<std::string_view, 1> arguments = {key};
  host.machine->member().command(ring_later, arguments, member::Done(done), {.timeout = 1min});
  const auto has_rung = [&] {
    const auto txn = host.machine->member().read();
    return *has_answer && txn && txn->table(ring_later).contains(key);
  };
  run_until(has_rung, since + progress_elections * host.machine->options().election_timeout - scheduler_.now(),
            fmt::format("a call or its timer on {} waits for a slow or hung member", host.machine->host()));
  count("checks of progress");
}

void World::stall() {
  // Changes that the faults have asked for may still take effect.
  const Duration calm_at = std::max(disturbed_until_, scheduler_.now() + 5s);
  run_until([&] { return scheduler_.now() >= calm_at && is_settled(); }, 2min, "the members do not settle");
  if (!failure_.empty()) return;
  std::vector<Host*> voters = members();
  const raft::Configuration configuration = leader()->machine->member().core().configuration();
  std::erase_if(voters, [&](const Host* one) { return !configuration.is_voter(one->id); });
  for (std::size_t i = 1; i < voters.size(); ++i) std::swap(voters[i], voters[scheduler_.below(i + 1)]);
  // The configuration may also have a voter whose disk is lost.
  const auto majority =
      static_cast<std::size_t>(std::ranges::count(configuration.members, true, &MemberInfo::voter)) / 2 + 1;
  const std::size_t stalled = std::min(voters.size(), std::array<std::size_t, 4>{1, 1, 2, 7}.at(scheduler_.below(4)));
  const Stall kind = scheduler_.chance(0.5) ? Stall::slow : Stall::hung;
  for (std::size_t i = 0; i < stalled; ++i) {
    voters[i]->stall = kind;
    tell(fmt::format("STALL commands {} on {}", kind == Stall::slow ? "are slow" : "hang", voters[i]->machine->host()));
  }
  Host& caller = *voters.back();
  const bool has_healthy_majority = voters.size() - stalled >= majority;
  const Duration begun = scheduler_.now();
  for (unsigned i = 0; i < (has_healthy_majority ? load_calls : load_calls / 10); ++i)
    later(load_time * i / load_calls, [this, &caller] { send(caller, {.call = {.id = ++calls_}}); });
  run_until([&] { return scheduler_.now() > begun + load_time; }, 1min, {});
  if (has_healthy_majority && kind == Stall::slow && scheduler_.chance(0.7)) {
    run_until([&] { return caller.machine->member().pending_calls() == 0; }, 1min, "the calls do not end");
    // The majority then needs the vote of a slow member.
    for (std::size_t i = stalled; i < stalled + voters.size() - majority; ++i) {
      tell("FAULT kill " + voters[i]->machine->host());
      voters[i]->machine->kill();
    }
    expect_progress(caller, scheduler_.now());
  } else if (has_healthy_majority) {
    expect_progress(caller, begun);
  } else {
    run_until([&] { return scheduler_.now() > begun + 5s; }, 1min, {});
  }
  for (Host* const host : voters) {
    if (std::exchange(host->stall, Stall::none) == Stall::hung) host->machine->kill();
  }
  if (failure_.empty()) recover();
}

}  // namespace flotilla::sim::answers
