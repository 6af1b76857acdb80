#include "member/leader/placement.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/log_sink.hpp"

namespace flotilla::member {

namespace {

constexpr int steady_elections = 10;
constexpr int pause_elections_min = 2;
constexpr int pause_elections_max = 300;

}  // namespace

void Placement::tick(const std::string& why_unfit) {
  FLOTILLA_ASSERT_ON(context_.platform.loop);
  if (!is_outgrown()) passed_on_bytes_.reset();
  if (core_.role() != Role::leader || !context_.peers.consensus) return;
  watch_members();
  if (core_.transfer_pending() || must_stay()) return;
  replace_dead_voter();
  if (why_unfit.empty()) {
    give_way("that member has a higher priority", steady_elections * context_.options.election_timeout, true);
  } else {
    give_way(why_unfit, context_.options.heartbeat_interval, false);
  }
}

/// A change of the members needs a leader that stays.
bool Placement::must_stay() const {
  return core_.configuration().joint() || core_.configuration_index() > core_.commit_index();
}

bool Placement::find_larger_map(std::size_t command_bytes) {
  FLOTILLA_ASSERT_ON(context_.platform.loop);
  if (!context_.peers.consensus) return false;
  if (core_.role() != Role::leader || core_.transfer_pending()) return true;
  const std::uint64_t needed = space_.map_needed_for(command_bytes);
  if (needed <= context_.options.map_size) return false;  // another limit is the cause, which SpaceWatch handles
  std::multimap<std::uint32_t, MemberInfo, std::greater<>> by_priority;
  for (const MemberInfo& member : core_.configuration().members) {
    const services::Candidacy said = context_.peers.consensus->candidacy_of(member.id);
    if (member.voter && said.is_fit && said.map_bytes >= needed && !is_paused(member.id))
      by_priority.emplace(said.priority, member);
  }
  if (must_stay()) return !by_priority.empty();
  const bool has_begun = std::ranges::any_of(by_priority, [this](const auto& voter) {
    return transfer(voter.second, "a command needs the larger Options::map_size of that member", {}, LogLevel::warning);
  });
  if (has_begun) passed_on_bytes_ = command_bytes;
  return has_begun;
}

bool Placement::is_outgrown() const {
  return passed_on_bytes_ && space_.map_needed_for(*passed_on_bytes_) > context_.options.map_size;
}

void Placement::watch_members() {
  if (std::exchange(term_, core_.term()) != core_.term()) steady_.clear();
  const auto has_left = [this](const auto& member) { return !core_.configuration().contains(member.first); };
  std::erase_if(steady_, has_left);
  std::erase_if(attempts_, has_left);
  for (const MemberInfo& member : core_.configuration().members) {
    const raft::Progress* const progress = core_.progress(member.id);
    const bool is_well = progress != nullptr && !progress->rolled_back &&
                         progress->silent_ticks < election_ticks(context_.options) &&
                         context_.peers.consensus->candidacy_of(member.id).is_fit;
    steady_[member.id] = is_well ? steady_[member.id] + tick_interval(context_.options) : Duration{};
  }
}

void Placement::give_way(std::string_view why, Duration steady_min, bool needs_priority) {
  const auto priority = [this](const MemberInfo& member) {
    return context_.peers.consensus->candidacy_of(member.id).priority;
  };
  const MemberInfo* best = nullptr;
  for (const MemberInfo& member : core_.configuration().members) {
    if (!member.voter || member.id == core_.id() || steady_[member.id] < steady_min) continue;
    if (needs_priority && priority(member) <= context_.options.priority) continue;
    if (is_paused(member.id)) continue;
    if (best == nullptr || priority(member) > priority(*best)) best = &member;
  }
  if (best != nullptr) transfer(*best, why, steady_min, needs_priority ? LogLevel::info : LogLevel::warning);
}

bool Placement::is_paused(NodeId member) {
  const Duration now = context_.platform.loop.now();
  const Attempt& last = attempts_[member];
  return now < last.at + last.pause;
}

bool Placement::transfer(const MemberInfo& successor, std::string_view why, Duration steady_min, LogLevel level) {
  const Duration now = context_.platform.loop.now();
  if (leadership_.carry_out(Change::transfer(successor.id)).verdict != ChangeAnswer::Verdict::begun) return false;
  Attempt& attempt = attempts_[successor.id];
  const Duration timeout = context_.options.election_timeout;
  const bool is_repeated = attempt.pause > Duration{} && now - attempt.at < 2 * attempt.pause + 6 * steady_min;
  attempt = {now, is_repeated ? std::min(2 * attempt.pause, pause_elections_max * timeout)
                              : pause_elections_min * timeout + steady_min};
  log_line(context_.options.log_sink, level, "this member transfers its leadership to {}, because {}",
           successor.address, why);
  return true;
}

void Placement::replace_dead_voter() {
  const Duration patience = context_.options.replace_dead_voter_after;
  if (patience == Duration{}) return;
  const std::vector<MemberInfo>& members = core_.configuration().members;
  const auto dead = std::ranges::find_if(members, [&](const MemberInfo& member) {
    const raft::Progress* const progress = core_.progress(member.id);
    return member.voter && progress != nullptr && progress->silent_ticks * tick_interval(context_.options) >= patience;
  });
  const auto heir = std::ranges::find_if(members, [&](const MemberInfo& member) {
    return !member.voter && !member.joining && steady_[member.id] > Duration{} && core_.caught_up(member.id) &&
           leadership_.lacks(member.id).empty();
  });
  if (dead == members.end() || heir == members.end()) return;
  const NodeId old = dead->id;  // copies, because the change replaces `members`
  const Address old_address = dead->address;
  const MemberInfo voter{heir->id, heir->address, true};
  if (leadership_.carry_out(Change::replace(old, voter)).verdict != ChangeAnswer::Verdict::appended) return;
  log_line(context_.options.log_sink, LogLevel::warning,
           "the learner at {} replaces the voter {:016x} at {}, which has not answered for {} s "
           "(Options::replace_dead_voter_after)",
           voter.address, old.value, old_address, patience / std::chrono::seconds(1));
}

}  // namespace flotilla::member
