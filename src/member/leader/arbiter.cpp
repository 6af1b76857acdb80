#include "member/leader/arbiter.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "commands/command_label.hpp"
#include "state/values/digest.hpp"

namespace flotilla::member {

/// A new leader knows the earlier decisions once it has committed an entry of its own. One decision follows another only
/// after that is in force.
bool Arbiter::knows_all_decisions() const {
  const raft::Core& core = parts_.driver.core();
  return core.role() == Role::leader && core.facts().delivered_index >= core.facts().term_start &&
         !parts_.confirming.decisions().has_later();
}

/// Whether voters still vote for data that they have lost, and no other voter that answers has any.
bool Arbiter::has_only_data_left() const {
  const auto insists = [](const auto& peer) { return peer.second.standing.has_lost_data && peer.second.differs; };
  return std::ranges::any_of(parts_.confirming.tally().peers(), insists) &&
         parts_.confirming.holders() == std::vector{parts_.driver.core().id()};
}

void Arbiter::tick() {
  FLOTILLA_ASSERT_ON(parts_.loop);
  const Tally& tally = parts_.confirming.tally();
  const auto due_at = std::exchange(due_at_, std::nullopt);
  if (parts_.driver.core().role() != Role::leader) return;
  const auto& newest = parts_.confirming.decisions().newest();
  std::optional<state::Decision> decision;
  bool can_wait = true;
  if (newest && newest->entry > tally.own().confirmed && newest->kind != state::Decision::Kind::reopen) {
    decision = reopening(*newest);
  } else if (options_.accept_changed_replay && has_only_data_left()) {
    // That option is the operator's decision for the data of this member.
    if (const auto kept = keep_data_of(parts_.driver.core().id())) decision = *kept;
  } else if (!tally.overruled_at()) {
    Dispute dispute = tally.dispute();
    if (dispute.configurations.empty() && parts_.confirming.decisions().unwanted() == dispute.entry)
      dispute.configurations = {parts_.driver.core().configuration()};
    const Ruling ruling = dispute.has_conflict() ? rule_on(dispute, parts_.confirming.holders()) : Ruling();
    decision = settling(dispute, ruling);
    can_wait = ruling.may_be_confirmed;
  }
  if (!decision || !knows_all_decisions()) return;
  due_at_ = due_at.value_or(parts_.loop.now() + 2 * options_.election_timeout);
  if ((!can_wait || parts_.loop.now() >= *due_at_) && append(*decision)) due_at_.reset();
}

std::optional<state::Decision> Arbiter::reopening(const state::Decision& open) const {
  const Tally& tally = parts_.confirming.tally();
  // Any member that has not run a failed entry gets its data without a snapshot. So a failure stays, unless such a member
  // abstains from a later entry that the others have already run.
  const auto stops_early = [&](const auto& peer) {
    return peer.second.standing.abstains && tally.is_chosen(peer.first);
  };
  const bool is_cut_short = (tally.abstains() && tally.is_chosen(parts_.driver.core().id())) ||
                            std::ranges::any_of(tally.peers(), stops_early);
  if ((open.kind == state::Decision::Kind::fail && !is_cut_short) || open.is_by_operator ||
      std::ranges::any_of(parts_.confirming.holders(), [&](NodeId id) { return tally.is_chosen(id); }))
    return std::nullopt;
  state::Decision decision = open;
  decision.kind = state::Decision::Kind::reopen;
  decision.skipped.clear();
  decision.input = {.command = open.input.command};
  return decision;
}

std::optional<state::Decision> Arbiter::settling(const Dispute& dispute, const Ruling& ruling) {
  if (ruling.kind == Ruling::Kind::wait) return std::nullopt;
  const raft::Entry* const entry = parts_.confirming.entry_at(dispute.entry);
  if (entry == nullptr) return std::nullopt;
  const bool fails = ruling.kind == Ruling::Kind::fail;
  const bool is_unwanted = fails && parts_.confirming.decisions().unwanted() == dispute.entry;
  const bool has_run_nowhere = dispute.abstaining.size() == parts_.driver.core().configuration().ids().size();
  if (!is_unwanted && !has_run_nowhere && !parts_.confirming.is_decidable(dispute.entry)) return std::nullopt;
  state::Decision decision{.is_by_operator = is_unwanted, .entry = dispute.entry, .member = ruling.member};
  if (entry->type == raft::EntryType::command) decision.input.command = state::command_name(entry->payload.view());
  if (!fails) {
    decision.digest = dispute.digests.at(ruling.member);
    return decision;
  }
  const auto before = parts_.confirming.tally().own().chain.digest_at(dispute.entry.previous());
  if (!before || entry->type != raft::EntryType::command) return std::nullopt;
  decision.kind = state::Decision::Kind::fail;
  decision.digest =
      state::next_digest(*before, dispute.entry, {.code = static_cast<std::uint16_t>(Errc::command_failed)});
  decision.skipped = {state::id_of(*entry)};
  if (is_library_command(decision.input.command)) return decision;
  for (const auto& [id, build] : dispute.abstaining) {
    if (std::ranges::count(decision.input.builds, build) == 0) decision.input.builds.push_back(build);
  }
  fail_with_equal_calls(*entry, decision);
  return decision;
}

/// The database refuses the input only from the decision on, so this lists the calls that lie before it in the log.
void Arbiter::fail_with_equal_calls(const raft::Entry& entry, state::Decision& decision) const {
  const auto hash_of = [](const raft::Entry& logged) {
    const auto call = state::decode_command(logged.payload.view());
    return call ? state::hash_of_input(call->name, call->args) : 0;
  };
  decision.input.hash = hash_of(entry);
  for (const raft::Entry& later : parts_.driver.core().unapplied(raft::EntryType::command)) {
    if (later.index > entry.index && decision.skipped.size() < state::Decision::skipped_max &&
        hash_of(later) == decision.input.hash)
      decision.skipped.push_back(state::id_of(later));
  }
}

Result<raft::Core::Position> Arbiter::append(const state::Decision& decision) {
  parts_.driver.schedule();
  return parts_.driver.core().propose(raft::EntryType::noop, SharedBytes(state::encode(decision)),
                                      parts_.timekeeper.log_time());
}

Result<state::Decision> Arbiter::keep_data_of(NodeId member) {
  const Tally& tally = parts_.confirming.tally();
  const auto dissents = [](const auto& peer) { return peer.second.differs || peer.second.standing.abstains; };
  if (!tally.is_stuck() || !(tally.overruled_at() || tally.abstains() || std::ranges::any_of(tally.peers(), dissents)))
    return fail(Errc::invalid_argument, "there is nothing to decide, because a majority of the voters agrees");
  const auto holders = parts_.confirming.holders();
  const auto peer = tally.peers().find(member);
  const bool is_own = member == parts_.driver.core().id();
  if (is_own ? tally.abstains() : peer != tally.peers().end() ? peer->second.standing.abstains : Index())
    return fail(Errc::invalid_argument, "that member has not run the command. Use `flotilla skip` to make it fail");
  if (std::ranges::count(holders, member) == 0 || (!is_own && peer == tally.peers().end()))
    return fail(Errc::invalid_argument, "that member is no voter, does not answer, or has no usable data");
  const state::VoteChain& votes = is_own ? tally.own().chain : peer->second.votes;
  if (!votes.last()) return fail(Errc::overloaded, "that member has not voted yet");
  state::Decision decision{
      .is_by_operator = true, .entry = votes.last(), .digest = votes.at(votes.last()).digest, .member = member};
  const raft::Entry* const entry = parts_.confirming.entry_at(tally.own().confirmed.next());
  if (entry != nullptr && entry->type == raft::EntryType::command)
    decision.input.command = state::command_name(entry->payload.view());
  return decision;
}

/// The members decide for themselves whether they can still abstain, so this takes back no confirmed answer.
Result<state::Decision> Arbiter::skip(const state::EntryId& id) {
  if (id.index <= parts_.confirming.tally().own().confirmed)
    return fail(
        Errc::invalid_argument,
        fmt::format(
            "a majority has already applied entry {}. If it hangs a single member, kill that one again whenever it "
            "hangs. After the second time, it fetches the data of the others",
            id.index.value));
  if (id.index > parts_.driver.core().commit_index())
    return fail(Errc::invalid_argument, fmt::format("this cluster has not committed an entry {}", id.index.value));
  const raft::Entry* const entry = parts_.confirming.entry_at(id.index);
  if (entry == nullptr) return fail(Errc::overloaded, "the leader is still reading that entry");
  if (entry->type != raft::EntryType::command || state::id_of(*entry) != id)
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
  if (!knows_all_decisions()) return {Verdict::later, {}, Error(Errc::overloaded, "the leader is not ready to decide")};
  const auto decision = change.kind == services::Change::Kind::skip ? skip(change.entry) : keep_data_of(change.id);
  const auto position = decision.and_then([this](const state::Decision& made) { return append(made); });
  if (position) return {Verdict::appended, *position, Error(Errc::overloaded, "it is not yet durable on a majority")};
  return {position.error() == Errc::invalid_argument ? Verdict::refused : Verdict::later, {}, position.error()};
}

}  // namespace flotilla::member
