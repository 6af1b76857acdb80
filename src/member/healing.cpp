#include "member/healing.hpp"

#include <algorithm>
#include <chrono>

#include <fmt/format.h>

#include "base/log_sink.hpp"

namespace flotilla::member {
namespace {

constexpr Duration ask_interval = std::chrono::seconds(1);
/// A member that differs again within this time waits before it asks for another copy, and each time it waits longer.
/// Otherwise a command that never has the same effect on all members would keep the leader busy with copies.
constexpr Duration relapse_time = std::chrono::hours(1);
constexpr Duration pause_max = std::chrono::minutes(10);
/// A new leader keeps its office this long, so that its damaged predecessor has fenced itself and cannot take it back.
constexpr Duration first_offer_delay = std::chrono::seconds(4);
constexpr Duration offer_pause_max = std::chrono::minutes(1);

}  // namespace

void Healing::begin(const Error& why, Index at_least) {
  FLOTILLA_ASSERT_ON(parts_.loop);
  FLOTILLA_ASSERT(!reason_);
  const Errc code = why == Errc::diverged ? Errc::diverged : Errc::unknown_command;
  reason_ = Error(code, fmt::format("{}. This member serves no reads and completes no commands until it has a copy of "
                                    "the database from another member",
                                    why.message()));
  log_line(options_.log_sink, code == Errc::diverged ? LogLevel::error : LogLevel::warning, "{}", reason_->message());
  at_least_ = at_least;
  const Duration now = parts_.loop.now();
  const bool again = healed_at_ && now - *healed_at_ < relapse_time;
  // Soon after a voter has started with an older program, the leader accepts only commands that this program has. The
  // next copy then suffices, so a longer pause is useless.
  const Duration longest = code == Errc::diverged ? pause_max : ask_interval;
  pause_ = again ? std::clamp(2 * pause_, ask_interval, longest) : Duration(0);
  ask_at_ = now + pause_;
  parts_.driver.core().set_reluctant(true);
  parts_.compaction.abort(*reason_);  // before fence(), because abort() may let apply go on
  parts_.applier.fence(code, parts_.snapshots.installed());
  // Data that is only old may be sent. The only voter that could take over may need it.
  if (code == Errc::diverged) parts_.snapshots.fence();
}

void Healing::replace_damaged(const Error& damage) {
  FLOTILLA_ASSERT_ON(parts_.loop);
  if (reason_ || damage_) return;
  finding_ = fmt::format("the database of this member is damaged ({})", damage.message());
  damage_ = Error(Errc::damaged, fmt::format("{}. It still serves its data, but sends no snapshots. It repairs itself "
                                             "as soon as a sound voter leads. If no voter is sound, see \"After a "
                                             "value has changed on the disk\" in docs/recovery.md",
                                             finding_));
  log_line(options_.log_sink, LogLevel::error, "{}", damage_->message());
  parts_.snapshots.fence();
}

void Healing::heard(NodeId member, const DigestAt& mark) {
  FLOTILLA_ASSERT_ON(parts_.loop);
  if (reason_ || !damage_) return;
  // A member that was fenced before its election applies no entry of its own term.
  const raft::Core& core = parts_.driver.core();
  if (member != core.leader_id() || core.term_at(mark.index) != core.term()) return;
  begin(Error(Errc::diverged, finding_), core.commit_index());
}

void Healing::tick() {
  FLOTILLA_ASSERT_ON(parts_.loop);
  if (!reason_) {
    if (const auto damage = parts_.store.damage()) replace_damaged(*damage);
    const auto difference = parts_.agreement.own_difference();
    if (!difference) return offer_leadership();
    begin(*parts_.agreement.differences(), difference->differs);
  }
  const raft::Core& core = parts_.driver.core();
  if (core.role() == Role::leader) return transfer_leadership();
  const Duration now = parts_.loop.now();
  if (parts_.snapshots.heal_this() || !core.leader_id() || now < ask_at_) return;
  ask_at_ = now + ask_interval;
  ask_(core.leader_id(), std::max(at_least_, parts_.store.applied_index()));
}

/// A damaged leader looks for a voter that can repair it. Each refused transfer delays commands, so the pauses grow.
void Healing::offer_leadership() {
  const Duration now = parts_.loop.now();
  if (parts_.driver.core().role() != Role::leader) {
    offer_at_ = now + first_offer_delay;
    offer_pause_ = options_.election_timeout;
  } else if (damage_ && now >= offer_at_) {
    offer_pause_ = std::clamp<Duration>(2 * offer_pause_, ask_interval, offer_pause_max);
    offer_at_ = now + offer_pause_;
    transfer_leadership();
  }
}

/// A leader cannot install a snapshot, and while it is fenced, it completes none of the commands that it accepts.
void Healing::transfer_leadership() {
  const Duration now = parts_.loop.now();
  if (now - transferred_at_ < options_.election_timeout) return;
  transferred_at_ = now;
  // Another voter may refuse to take over, because it needs a copy as well. So each attempt asks the next voter.
  const raft::Configuration configuration = parts_.driver.core().configuration();
  std::vector<NodeId> others = configuration.ids();
  std::erase_if(others, [&](NodeId id) { return id == parts_.driver.core().id() || !configuration.is_voter(id); });
  for (std::size_t tries = 0; tries < others.size(); ++tries) {
    const auto next = std::upper_bound(others.begin(), others.end(), successor_);
    successor_ = next == others.end() ? others.front() : *next;
    if (parts_.leadership.carry_out(Change::transfer(successor_)).verdict == ChangeAnswer::Verdict::begun) return;
  }
}

void Healing::end(const DigestAt& copy) {
  FLOTILLA_ASSERT_ON(parts_.loop);
  parts_.agreement.replaced(copy);
  damage_.reset();
  if (!reason_) return;
  const bool diverged = *reason_ == Errc::diverged;
  reason_.reset();
  healed_at_ = parts_.loop.now();
  parts_.driver.core().set_reluctant(false);
  log_line(options_.log_sink, LogLevel::warning,
           "the database was replaced by a copy from another member that ends at entry {}, and this member serves "
           "again{}",
           copy.index.value,
           diverged ? fmt::format(". The wrong database is in {}/quarantine. Remove it when you have found the cause",
                                  options_.data_dir.string())
                    : std::string());
}

}  // namespace flotilla::member
