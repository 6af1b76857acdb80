#include "member/faults/healing.hpp"

#include <algorithm>
#include <chrono>

#include <fmt/format.h>

#include "base/advice.hpp"
#include "base/log_sink.hpp"
#include "datadir/plan.hpp"
#include "state/txn/verification.hpp"

namespace flotilla::member {
namespace {

constexpr Duration ask_interval = std::chrono::seconds(1);
/// A member that differs again within this time waits before it asks for another copy, and each time it waits longer.
/// Otherwise a command that never has the same effect on all members would keep the leader busy with copies.
constexpr Duration relapse_time = std::chrono::hours(1);
constexpr Duration pause_max = std::chrono::minutes(10);

/// Whether another member has its vote for a disputed entry, while the votes of this one begin later, as after a snapshot. Only
/// a leader that has such a vote can decide.
bool knows_earlier_dispute(const Tally& tally, const Tally::Peer& peer) {
  const Index entry = peer.standing.confirmed.next();
  const auto differs = [](const auto& other) { return static_cast<bool>(other.second.differs); };
  return peer.standing.is_stuck && !peer.standing.is_void && peer.votes.has(entry) && entry > tally.own().confirmed &&
         entry <= tally.own().chain.first() && peer.votes.first() < tally.own().chain.first() &&
         std::ranges::any_of(tally.peers(), differs);
}

/// Whether overruled members would take the snapshots of `other`, but not those of this member, which cannot tell whether it has
/// the chosen data.
bool has_better_claim(const Tally& tally, NodeId self, NodeId other) {
  const auto needs_copy = [](const auto& peer) { return peer.second.standing.is_void; };
  return tally.has_open_choice() && !tally.is_chosen(self) && tally.is_chosen(other) &&
         std::ranges::any_of(tally.peers(), needs_copy);
}

}  // namespace

void Healing::begin(const Error& why, Index at_least, bool outvoted) {
  FLOTILLA_ASSERT_ON(parts_.loop);
  FLOTILLA_ASSERT(!reason_);
  const Errc code = why == Errc::diverged ? Errc::diverged : Errc::unknown_command;
  reason_ = Error(code,
                  fmt::format("{}. This member serves no reads and completes no commands until it has a copy of "
                              "the database from another member",
                              why.message()),
                  why);
  log_line(options_.log_sink, code == Errc::diverged ? LogLevel::error : LogLevel::warning, "{}", reason_->message());
  at_least_ = at_least;
  if (outvoted) parts_.tally.set_wrong(true);
  const Duration now = parts_.loop.now();
  const bool again = healed_at_ && now - *healed_at_ < relapse_time;
  // Soon after a voter has started with an older program, the leader accepts only commands that this program has. The
  // next copy then suffices, so a longer pause is useless.
  const Duration longest = code == Errc::diverged ? pause_max : ask_interval;
  pause_ = again ? std::clamp(2 * pause_, ask_interval, longest) : Duration(0);
  ask_at_ = now + pause_;
  parts_.driver.core().set_reluctant(true);
  parts_.agreement.set_fenced(parts_.driver.core().id(), true);
  parts_.compaction.abort(*reason_);  // before fence(), because abort() may let apply go on
  parts_.applier.fence(code, parts_.snapshots.installed(), outvoted);
  // Data that is only old may be sent. The only voter that could take over may need it.
  if (code == Errc::diverged) parts_.snapshots.fence();
}

void Healing::replace_damaged(const Error& damage) {
  FLOTILLA_ASSERT_ON(parts_.loop);
  if (reason_) return;
  const raft::Core& core = parts_.driver.core();
  const std::string what = datadir::damaged_database(damage);
  if (core.configuration().has_other_voters(core.id())) return begin(Error(Errc::diverged, what), core.commit_index());
  if (damage_) return;
  damage_ = Error(Errc::damaged, fmt::format("{}, and no other voter can repair it. It still serves its data, but no "
                                             "other member can receive it. See {}",
                                             what, damage_page));
  log_line(options_.log_sink, LogLevel::error, "{}", damage_->message());
  parts_.compaction.abort(*damage_);  // the next start would not verify the copy
}

void Healing::verify_if_contested() {
  if (reason_ || !parts_.agreement.is_contested()) return verification_.reset();
  if (verification_) return;
  verification_ = std::make_shared<const bool>();
  parts_.bulk.post([&store = parts_.store, wanted = std::weak_ptr(verification_)] {
    if (wanted.expired()) return;
    // tick() notices the damage that this finds.
    if (const auto txn = store.read()) static_cast<void>(state::verify_tables(*txn, [&] { return wanted.expired(); }));
  });
}

void Healing::tick() {
  FLOTILLA_ASSERT_ON(parts_.loop);
  if (const auto damage = parts_.store.disk().damage()) replace_damaged(*damage);
  verify_if_contested();
  // While a snapshot is installed, the database in use may no longer be the one that differs.
  const auto difference =
      reason_ || parts_.snapshots.is_installing() ? std::nullopt : parts_.agreement.own_difference();
  if (difference && !parts_.tally.outranks_majority_at(difference->differs)) {
    parts_.store.disk().record_divergence();  // at once, because a command may keep the apply executor busy
    begin(*parts_.agreement.differences(), difference->differs, true);
  }
  if (reason_ || parts_.tally.overruled_at()) return replace_database();
  // Others need a copy before their votes count, and this leader could only give them one that ends too early.
  const auto needs_copy = [](const auto& peer) { return peer.second.standing.is_void; };
  const Tally& tally = parts_.tally;
  if (!tally.is_stuck() || parts_.driver.core().role() != Role::leader) return;
  const auto judges_better = [&](const auto& peer) {
    return knows_earlier_dispute(tally, peer.second) || has_better_claim(tally, parts_.driver.core().id(), peer.first);
  };
  if ((tally.abstains() && std::ranges::any_of(tally.peers(), needs_copy)) ||
      std::ranges::any_of(tally.peers(), judges_better))
    transfer_leadership();
}

/// A member that is only overruled keeps its database until the copy is there, because a later decision may still choose it.
void Healing::replace_database() {
  const raft::Core& core = parts_.driver.core();
  if (core.role() == Role::leader) return transfer_leadership();
  const Tally& tally = parts_.tally;
  const auto fence = [&] {
    const Index entry = tally.overruled_at();
    if (reason_ || (tally.abstains() && tally.abstains() <= entry)) return;  // it has not run that entry
    begin(Error(Errc::diverged, fmt::format("the cluster has chosen other data for entry {}", entry.value)), entry);
  };
  if (parts_.snapshots.heal_this(fence) || !core.leader_id()) return;
  // The pause after a relapse must not keep the whole cluster waiting.
  const auto leader = tally.peers().find(core.leader_id());
  const bool is_urgent = !reason_ || (leader != tally.peers().end() && leader->second.standing.is_stuck);
  const Duration now = parts_.loop.now();
  if ((now < ask_at_ && !is_urgent) || (asked_at_ && now < *asked_at_ + ask_interval)) return;
  asked_at_ = now;
  const Index at_least = std::max({at_least_, parts_.store.applied_index(), tally.needed_in_snapshot()});
  if (parts_.peers.consensus) parts_.peers.consensus->ask_for_copy(core.leader_id(), at_least);
}

std::optional<Error> Healing::trouble() const {
  if (!reason_) return damage_;
  return parts_.store.disk().damage() ? Error(Errc::damaged, reason_->message(), *reason_) : *reason_;
}

bool Healing::needs_log() const {
  if (reason_) return *reason_ == Errc::diverged;
  return damage_ && parts_.driver.log_writer().log_bytes() < options_.log_bytes_max;  // an only voter keeps writing
}

/// A leader cannot install a snapshot, and while it is fenced, it completes none of the commands that it accepts.
void Healing::transfer_leadership() {
  const Duration now = parts_.loop.now();
  if (now - transferred_at_ < options_.election_timeout) return;
  transferred_at_ = now;
  parts_.leadership.transfer_to_next([this](NodeId id) {
    const Tally& tally = parts_.tally;
    if (reason_ || tally.overruled_at()) return reason_ || tally.overrules(id);
    const auto peer = tally.peers().find(id);
    if (peer == tally.peers().end() || peer->second.standing.is_void) return false;
    return knows_earlier_dispute(tally, peer->second) || has_better_claim(tally, parts_.driver.core().id(), id) ||
           (tally.abstains() && peer->second.votes.last() >= tally.abstains());
  });
}

void Healing::end(const DigestAt& copy) {
  FLOTILLA_ASSERT_ON(parts_.loop);
  parts_.agreement.replaced(copy);
  parts_.tally.set_wrong(false);
  parts_.tally.set_lost_data(false);
  asked_at_.reset();
  damage_.reset();
  if (!reason_) return;
  const bool diverged = *reason_ == Errc::diverged;
  reason_.reset();
  healed_at_ = parts_.loop.now();
  parts_.driver.core().set_reluctant(false);
  parts_.agreement.set_fenced(parts_.driver.core().id(), false);
  log_line(options_.log_sink, LogLevel::warning,
           "the database was replaced by a copy from another member that ends at entry {}, and this member serves "
           "again{}",
           copy.index.value,
           diverged ? fmt::format(". The wrong database is in {}/quarantine. Remove it when you have found the cause",
                                  options_.data_dir.string())
                    : std::string());
}

}  // namespace flotilla::member
