#include "member/leader/arbiter.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "base/printable.hpp"
#include "commands/command_label.hpp"
#include "member/apply/obstacle.hpp"

namespace flotilla::member {

void Arbiter::tick() {
  FLOTILLA_ASSERT_ON(parts_.loop);
  using Ruling = agreement::Dispute::Ruling;
  const Index before = std::exchange(disputed_, {});
  const auto dispute = parts_.confirming.dispute();
  if (!dispute || (dispute->ruling != Ruling::overdue && dispute->ruling != Ruling::hopeless)) return;
  const raft::Entry* const entry = unapplied_command(parts_.driver.core(), dispute->entry);
  if (entry == nullptr || parts_.confirming.has_failed(dispute->entry)) return;
  disputed_ = dispute->entry;
  if (disputed_ != before) due_at_ = parts_.loop.now() + 2 * options_.election_timeout;
  if (dispute->ruling == Ruling::overdue && parts_.loop.now() < due_at_) return;
  static_cast<void>(append(failure_of(*entry, *dispute)));
}

Arbiter::Logged Arbiter::logged() const {
  const auto applied = parts_.store.machine().nodes()->decided;
  Logged found{applied == nullptr ? state::Decided() : *applied, {}};
  for (const raft::Entry& entry : parts_.driver.core().unapplied(raft::EntryType::noop)) {
    auto decision = state::decision_in(entry);
    if (!decision || decision->kind == state::Decision::Kind::abstain || entry.index <= found.decided.newest.index)
      continue;
    found.failed.insert(decision->skipped.begin(), decision->skipped.end());
    found.decided = state::Decided::after(&found.decided, std::move(*decision));
  }
  return found;
}

/// Adds later calls of the decision's command to the entries that it fails. It misses those that are only on the disk.
void Arbiter::add_calls(state::Decision& decision, Index after,
                        const std::function<bool(const raft::Entry&, const state::CommandPayload&)>& must_fail) const {
  // Some members may have failed an entry already, and it must end in the same way on the others.
  const state::SkippedEntries failed = decision.suspends() ? logged().failed : state::SkippedEntries();
  state::CommandPayload call;
  for (const raft::Entry& later : parts_.driver.core().unapplied(raft::EntryType::command)) {
    if (decision.skipped.size() == state::Decision::skipped_max) return;
    if (later.index <= after || failed.contains(state::id_of(later))) continue;
    if (state::decode_command(later.payload.view(), call) && call.name == decision.input.command &&
        must_fail(later, call))
      decision.skipped.push_back(state::id_of(later));
  }
}

/// No later entry can have been confirmed before this one. So the calls that would probably end alike fail with it, or each of them
/// would hold up the cluster again.
state::Decision Arbiter::failure_of(const raft::Entry& entry, const agreement::Dispute& dispute) const {
  const bool has_crashed = !dispute.crashed_builds.empty();
  state::Decision decision{.kind = has_crashed ? state::Decision::Kind::fail : state::Decision::Kind::dispute,
                           .is_by_operator = parts_.confirming.unwanted() == entry.index,
                           .entry = entry.index,
                           .skipped = {state::id_of(entry)},
                           .input = {.command = std::string(state::command_name(entry.payload.view()))}};
  const auto crashed = state::decode_command(entry.payload.view());
  if (!crashed || is_library_command(crashed->name)) return decision;
  if (!has_crashed) {
    add_calls(decision, entry.index,
              [&](const raft::Entry& later, const auto&) { return later.revision == entry.revision; });
    return decision;
  }
  // From the decision on, the database itself refuses the calls that this one fails.
  state::CrashingInput& input = decision.input;
  input.builds = dispute.crashed_builds;
  input.hash = state::hash_of_input(crashed->name, crashed->args);
  input.caller = crashed->caller.name;
  const state::Decided before = logged().decided;
  const state::Decided after = state::Decided::after(&before, decision);
  const auto is_suspended = [&](const state::CommandPayload& call) {
    return after.suspends(call.name, call.caller.name, input.builds);
  };
  if (is_suspended(*crashed)) decision.kind = state::Decision::Kind::fail_command;
  add_calls(decision, entry.index, [&](const raft::Entry&, const state::CommandPayload& call) {
    return (decision.suspends() && is_suspended(call)) || state::hash_of_input(call.name, call.args) == input.hash;
  });
  return decision;
}

Result<raft::Core::Position> Arbiter::append(const state::Decision& decision) {
  parts_.driver.schedule();
  auto position = parts_.driver.core().propose(raft::EntryType::noop, SharedBytes(state::encode(decision)),
                                               parts_.timekeeper.log_time());
  if (position && decision.fails_entries()) parts_.confirming.decides_at(position->index);
  return position;
}

Result<state::Decision> Arbiter::request_about(const services::Change& change) const {
  using Kind = state::Decision::Kind;
  const raft::Core& core = parts_.driver.core();
  const bool suspends = change.kind == services::Change::Kind::suspend;
  const auto refuse = [&](std::string_view why) {
    return fail(Errc::invalid_argument, fmt::format("{} {}", in_quotes(change.command), why));
  };
  if (!state::may_suspend(change.command))
    return refuse("is one of the library's own commands, which are never suspended");
  if (!parts_.store.commands().all().contains(change.command) &&
      !logged().decided.is_suspended_by_operator(change.command))
    return refuse("is not a command of the leader's program");
  state::Decision decision{.kind = suspends ? Kind::suspend : Kind::resume,
                           .is_by_operator = true,
                           .entry = core.last_index(),
                           .input = {.command = change.command}};
  // An earlier leader may have answered what this one has inherited, and an only voter answers without a confirmation.
  if (!suspends || parts_.confirming.is_only_voter()) return decision;
  const Index answered = std::max(parts_.confirming.voter().newest_confirmed(), core.facts().term_start);
  add_calls(decision, answered, [](const auto&, const auto&) { return true; });
  if (!decision.skipped.empty()) decision.entry = decision.skipped.front().index;
  return decision;
}

/// Asks the members not to run this entry. It fails if they then conflict.
Result<state::Decision> Arbiter::request_to_skip(const state::EntryId& id) const {
  const raft::Core& core = parts_.driver.core();
  if (id.index <= parts_.confirming.voter().newest_confirmed())
    return fail(
        Errc::invalid_argument,
        fmt::format(
            "a majority has already applied entry {}. If it hangs a single member, kill that one again whenever it "
            "hangs. After the second time, it takes the writes of the others",
            id.index.value));
  if (id.index > core.commit_index())
    return fail(Errc::invalid_argument, fmt::format("this cluster has not committed an entry {}", id.index.value));
  if (core.find_unapplied(id.index) == nullptr)
    return fail(Errc::overloaded, fmt::format("the leader is far behind entry {}", id.index.value));
  const raft::Entry* const entry = unapplied_command(core, id.index);
  if (entry == nullptr || state::id_of(*entry) != id)
    return fail(Errc::invalid_argument, fmt::format("entry {} of this cluster is not {}", id.index.value, to_text(id)));
  return state::Decision{.kind = state::Decision::Kind::abstain,
                         .is_by_operator = true,
                         .entry = id.index,
                         .skipped = {id},
                         .input = {.command = std::string(state::command_name(entry->payload.view()))}};
}

services::ChangeAnswer Arbiter::carry_out(const services::Change& change) {
  FLOTILLA_ASSERT_ON(parts_.loop);
  using Verdict = services::ChangeAnswer::Verdict;
  if (!parts_.confirming.knows_decisions())
    return {Verdict::later, {}, Error(Errc::overloaded, "the leader is not ready to decide")};
  const auto decision = change.names_command() ? request_about(change) : request_to_skip(change.entry);
  const auto position = decision.and_then([this](const state::Decision& made) { return append(made); });
  if (position) return {Verdict::appended, *position, Error(Errc::overloaded, "it is not yet durable on a majority")};
  return {position.error() == Errc::invalid_argument ? Verdict::refused : Verdict::later, {}, position.error()};
}

}  // namespace flotilla::member
