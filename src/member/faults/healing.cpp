#include "member/faults/healing.hpp"

#include <algorithm>
#include <chrono>

#include <fmt/format.h>

#include "base/log_sink.hpp"
#include "datadir/plan.hpp"
#include "state/txn/verification.hpp"

namespace flotilla::member {
namespace {

constexpr Duration ask_interval = std::chrono::seconds(1);
/// A member that is fenced again within this time waits before it asks for another copy, and each time it waits longer.
/// Otherwise a failing disk would keep the leader busy with copies.
constexpr Duration relapse_time = std::chrono::hours(1);
constexpr Duration pause_max = std::chrono::minutes(10);
/// A command that is not deterministic differs all the time, and each verification reads the whole database.
constexpr Duration verify_interval = std::chrono::minutes(10);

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
  parts_.confirming.make_void(false);
  const Duration now = parts_.loop.now();
  const bool again = healed_at_ && now - *healed_at_ < relapse_time;
  // Soon after a voter has started with an older program, the leader accepts only commands that this program has. The
  // next copy then suffices, so a longer pause is useless.
  const Duration longest = code == Errc::diverged ? pause_max : ask_interval;
  pause_ = again ? std::clamp(2 * pause_, ask_interval, longest) : Duration(0);
  ask_at_ = now + pause_;
  parts_.driver.core().set_reluctant(true);
  parts_.fenced.set(parts_.driver.core().id(), true, parts_.driver.core().configuration());
  parts_.compaction.abort(*reason_);  // before fence(), because abort() may let apply go on
  parts_.applier.fence(code, parts_.snapshots.installed(), outvoted);
  // Data that is only old may be sent. The only voter that could take over may need it.
  if (code == Errc::diverged) parts_.snapshots.fence();
}

void Healing::replace_damaged(const Error& damage) {
  FLOTILLA_ASSERT_ON(parts_.loop);
  if (reason_) return;
  const raft::Core& core = parts_.driver.core();
  const bool has_peers = core.configuration().has_other_voters(core.id());
  if (damage_ && !has_peers) return;
  parts_.store.disk().record_damage(damage);  // a reader leaves the marker to the member
  if (has_peers) return begin(Error(Errc::diverged, datadir::damaged_database(damage), damage), {});
  damage_ = datadir::damaged_alone(damage, "no other member can receive it");
  log_line(options_.log_sink, LogLevel::error, "{}", damage_->message());
  parts_.compaction.abort(*damage_);  // the next start would not verify the copy
}

void Healing::verify_after_difference() {
  if (reason_) return verification_.reset();
  const std::optional<Error>& obstacle = parts_.confirming.obstacle();
  const std::uint64_t differences = parts_.confirming.differences().news();
  const bool differs = differences != verified_differences_ || (obstacle && *obstacle == Errc::diverged);
  if (!differs || parts_.loop.now() < verify_at_) return;
  verified_differences_ = differences;
  verify_at_ = parts_.loop.now() + verify_interval;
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
  verify_after_difference();
  // While a snapshot is installed, the database in use may no longer be the one that differs.
  if (!reason_ && !parts_.snapshots.is_installing() && parts_.confirming.voter().is_wrong()) {
    parts_.store.disk().record_divergence();  // at once, because a command may keep the apply executor busy
    begin(Error(Errc::diverged,
                "the data of this member differs from what a majority has confirmed. It was applied "
                "without a confirmation, or an operator has skipped an entry that it had answered. "
                "Keep every directory that you replace"),
          {}, true);
  }
  if (const auto why = parts_.confirming.misreading(); why && !reason_ && !parts_.snapshots.is_installing())
    begin(*why, parts_.confirming.voter().standing().held);
  if (reason_ || parts_.confirming.needs_snapshot()) replace_database();
}

/// A member that only lacks records keeps serving its database until the copy is there.
void Healing::replace_database() {
  const raft::Core& core = parts_.driver.core();
  if (core.role() == Role::leader) return transfer_leadership();
  if (parts_.snapshots.heal_this() || !core.leader_id()) return;
  // The pause after a relapse must not keep the whole cluster waiting.
  const Duration now = parts_.loop.now();
  const Index confirmed = parts_.confirming.voter().newest_confirmed();
  if (std::exchange(confirmed_, confirmed) != confirmed || confirmed >= core.commit_index()) confirmed_at_ = now;
  const bool is_urgent = !reason_ || now - confirmed_at_ >= options_.election_timeout;
  if ((now < ask_at_ && !is_urgent) || (asked_at_ && now < *asked_at_ + ask_interval)) return;
  asked_at_ = now;
  const Index at_least = std::max({reason_ ? at_least_ : Index(), parts_.store.applied_index(),
                                   parts_.confirming.needs_snapshot().value_or(Index())});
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
  parts_.leadership.transfer_to_next([](NodeId) { return true; });
}

void Healing::end(const DigestAt& copy) {
  FLOTILLA_ASSERT_ON(parts_.loop);
  asked_at_.reset();
  damage_.reset();
  if (!reason_) return;
  const bool diverged = *reason_ == Errc::diverged;
  reason_.reset();
  healed_at_ = parts_.loop.now();
  parts_.driver.core().set_reluctant(false);
  parts_.fenced.set(parts_.driver.core().id(), false, parts_.driver.core().configuration());
  log_line(options_.log_sink, LogLevel::warning,
           "the database was replaced by a copy from another member that ends at entry {}, and this member serves "
           "again{}",
           copy.index.value,
           diverged ? fmt::format(". The wrong database is in {}/quarantine. Remove it when you have found the cause",
                                  options_.data_dir.string())
                    : std::string());
}

}  // namespace flotilla::member
