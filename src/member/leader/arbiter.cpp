#include "member/leader/arbiter.hpp"

#include <utility>

#include <fmt/format.h>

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
  if (const auto position = append(failure_of(*entry, *dispute))) parts_.confirming.decides_at(position->index);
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
  if (is_library_command(decision.input.command)) return decision;
  const auto hash_of = [](const raft::Entry& logged) {
    const auto call = state::decode_command(logged.payload.view());
    return call ? state::hash_of_input(call->name, call->args) : 0;
  };
  // From the decision on, the database itself refuses an input that has crashed these builds.
  decision.input.builds = dispute.crashed_builds;
  decision.input.hash = has_crashed ? hash_of(entry) : 0;
  for (const raft::Entry& later : parts_.driver.core().unapplied(raft::EntryType::command)) {
    if (later.index <= entry.index || decision.skipped.size() == state::Decision::skipped_max) continue;
    const bool ends_alike = has_crashed ? hash_of(later) == decision.input.hash
                                        : later.revision == entry.revision &&
                                              state::command_name(later.payload.view()) == decision.input.command;
    if (ends_alike) decision.skipped.push_back(state::id_of(later));
  }
  return decision;
}

Result<raft::Core::Position> Arbiter::append(const state::Decision& decision) {
  parts_.driver.schedule();
  return parts_.driver.core().propose(raft::EntryType::noop, SharedBytes(state::encode(decision)),
                                      parts_.timekeeper.log_time());
}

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
  const raft::Entry* const entry = unapplied_command(core, id.index);
  if (entry == nullptr || state::id_of(*entry) != id)
    return fail(Errc::invalid_argument, fmt::format("entry {} of this cluster is not {}", id.index.value, to_text(id)));
  return state::Decision{.kind = state::Decision::Kind::abstain,
                         .is_by_operator = true,
                         .entry = id.index,
                         .skipped = {id},
                         .input = {.command = std::string(state::command_name(entry->payload.view()))}};
}

services::ChangeAnswer Arbiter::skip(const state::EntryId& id) {
  FLOTILLA_ASSERT_ON(parts_.loop);
  using Verdict = services::ChangeAnswer::Verdict;
  if (!parts_.confirming.knows_decisions())
    return {Verdict::later, {}, Error(Errc::overloaded, "the leader is not ready to decide")};
  const auto position = request_to_skip(id).and_then([this](const state::Decision& made) { return append(made); });
  if (position) return {Verdict::appended, *position, Error(Errc::overloaded, "it is not yet durable on a majority")};
  return {position.error() == Errc::invalid_argument ? Verdict::refused : Verdict::later, {}, position.error()};
}

}  // namespace flotilla::member
