#include "member/faults/faults.hpp"

#include <utility>

#include <fmt/format.h>

#include "base/log_sink.hpp"
#include "datadir/plan.hpp"
#include "member/faults/verifying.hpp"
#include "services/farewell.hpp"

namespace flotilla::member {

Faults::Faults(const Context& context, Parts parts, std::function<void(const Error&)> stop_member)
    : context_(context),
      parts_(parts),
      driver_(parts.replication.driver()),
      stop_member_(std::move(stop_member)),
      space_watch_({.loop = context.platform.loop,
                    .driver = driver_,
                    .applier = parts.applying.applier(),
                    .checkpoints = parts.storage.checkpoints(),
                    .leadership = parts.leadership,
                    .space = parts.storage.space(),
                    .announcer = parts.reporting.announcer()},
                   context.options),
      healing_({.loop = context.platform.loop,
                .bulk = context.platform.bulk,
                .driver = driver_,
                .fenced = parts.applying.fenced(),
                .confirming = parts.applying.confirming(),
                .applier = parts.applying.applier(),
                .compaction = parts.storage.compaction(),
                .leadership = parts.leadership,
                .snapshots = parts.storage.snapshots(),
                .store = context.data_dir.store(),
                .peers = context.peers},
               context.options),
      skipping_(context, driver_, parts.applying) {}

void Faults::start() {
  if (const auto& why = context_.data_dir.needs_copy()) {
    healing_.begin(*why, context_.data_dir.inherited().mark.index);
    parts_.applying.confirming().make_void(!context_.data_dir.store().disk().damage() &&
                                           !context_.data_dir.was_outvoted());
  }
  // No link is up yet, so the other members learn of the fence as soon as they connect.
  if (context_.peers.consensus) context_.peers.consensus->tell_condition(std::nullopt, healing_.reason().has_value());
  parts_.reporting.announcer().diverged(healing_.trouble());
  if (context_.data_dir.program().pass().is_pending) driver_.core().set_reluctant(true);
  verify_rows(context_, [this](const Result<void>& fits) { verified(fits); });
}

void Faults::verified(const Result<void>& fits) {
  if (has_stopped()) return;
  if (!fits) return fail_stop(fits.error());
  parts_.requests.register_session();
  if (!context_.data_dir.program().pass().is_pending.exchange(false)) return;
  driver_.core().set_reluctant(healing_.reason().has_value());
  driver_.schedule();
}

void Faults::stop() {
  healing_.stop();
  state::PassProgress& pass = context_.data_dir.program().pass();
  pass.is_cancelled = pass.is_pending.load();
}

void Faults::begin_turn() {
  const raft::Core& core = driver_.core();
  if (const auto index = core.contradicted()) {
    fail_stop(Error(Errc::damaged,
                    fmt::format("the leader of term {} contradicts entry {}, which was committed: a majority of the "
                                "members has lost acknowledged commands, for example because old copies were restored. "
                                "This member still has them: keep a copy of its directory before you do anything else",
                                core.term().value, index->value)));
  } else if (const auto forgotten = core.forgotten()) {
    rolled_back(
        Error(Errc::rolled_back,
              fmt::format("the leader of term {} knows that this member stored entry {}, but its log ends at {}{}",
                          core.term().value, forgotten->value, core.last_index().value,
                          *forgotten <= core.last_index() ? " with other entries" : "")));
  }
  if (const NodeId other = core.false_leader(); other != false_leader_) {
    false_leader_ = other;
    false_leaders_.write(
        context_.platform.loop.now(), context_.options.log_sink, LogLevel::warning,
        "ignored log entries from {:016x}, because it is not a member of this cluster and contradicts committed "
        "entries. Let only members reach this port",
        other.value);
  }
  if (const NodeId other = core.ahead(); other != ahead_) {
    ahead_ = other;
    members_ahead_.write(
        context_.platform.loop.now(), context_.options.log_sink, LogLevel::warning,
        "member {:016x} has committed entries that are missing on this leader, whose log ends at {}. So a majority "
        "of the members has lost acknowledged commands, for example because old copies were restored. Keep a copy "
        "of that member's directory before you do anything else",
        other.value, core.last_index().value);
  }
}

void Faults::end_turn() {
  const Differences& differences = parts_.applying.confirming().differences();
  parts_.reporting.announcer().differed(differences.news(), differences.newest());
  // A removed leader stops only after it has transferred its leadership and sent all messages about that.
  if (!removed_ || driver_.core().role() == Role::leader) return;
  parts_.requests.advance_changes();
  removed(Error(Errc::removed));
}

void Faults::tick() {
  check_runs();
  if (const auto& refusal = parts_.discovery.second_cluster().rolled_back()) rolled_back(*refusal);
  if (has_stopped()) return;
  healing_.tick();
  skipping_.tick();
  space_watch_.tick();
  services::Consensus* const consensus = context_.peers.consensus;
  if (consensus) consensus->tell_condition(parts_.storage.space().refusal(), healing_.reason().has_value());
  parts_.reporting.announcer().diverged(healing_.trouble());
}

void Faults::check_files() {
  if (const auto& gone = parts_.storage.space().directory_gone()) fail_stop(*gone);
}

void Faults::report(Status& status) const {
  status.diverged = healing_.trouble();
  status.fenced = healing_.reason().has_value();
}

void Faults::fail_stop(const Error& error) {
  FLOTILLA_ASSERT_ON(context_.platform.loop);
  if (has_stopped()) return;
  // If the data directory or the database file is gone, `error` is only a consequence of that.
  const std::optional<Error> lost = context_.data_dir.check().lost;
  const Error fault = lost.value_or(error);
  parts_.reporting.announcer().tell(
      LogLevel::error, {.kind = MemberEvent::Kind::fault, .text = "this member stops: " + fault.message()});
  parts_.reporting.board().end(fault);
  const Error why(Errc::stopped, "this member stopped: " + fault.message(), fault);
  stop_member_(why);
  parts_.replication.log_upkeep().stop();
  if (!context_.address.empty()) context_.peers.services.open<services::Farewell>(context_.services(), why);
  if (lost || context_.data_dir.has_lost_log()) save_lost_files_soon();
}

/// Saves the files now instead of in close(), because the application may never close a member that has stopped.
void Faults::save_lost_files_soon() {
  // The task passes through the same executors as a checkpoint does, so a running checkpoint has ended before it runs.
  const Platform& platform = context_.platform;
  const auto save = [&data_dir = context_.data_dir] { data_dir.save_lost_files(); };
  platform.apply.post([&platform, save] {
    platform.loop.post(
        [&platform, save] { platform.checkpoint.post([&platform, save] { platform.apply.post(save); }); });
  });
}

void Faults::log_failed(const Error& error) {
  if (!has_stopped()) fail_stop(parts_.storage.space().directory_gone().value_or(context_.data_dir.log_failed(error)));
}

void Faults::full(Space::Writer writer, const std::optional<Error>& why) {
  if (!has_stopped()) space_watch_.full(writer, why);
}

/// If this database is damaged, or the records of other members do not fit it, a copy of theirs repairs it.
void Faults::cannot_apply(const Error& error) {
  const raft::Core& core = driver_.core();
  const bool has_peers = core.configuration().has_other_voters(core.id());
  if (const auto damage = context_.data_dir.store().disk().damage(); damage && error == Errc::diverged) {
    if (!has_peers) return fail_stop(datadir::damaged_alone(*damage, "no command can run on it"));
    if (!has_stopped()) healing_.replace_damaged(*damage);
    return;
  }
  if (error != Errc::diverged || !has_peers) return fail_stop(error);
  if (!has_stopped() && !healing_.reason()) healing_.begin(error, parts_.applying.confirming().voter().agreed(), true);
}

void Faults::check_applied(const Applier::Report& progress) {
  removed_ = removed_ || context_.data_dir.store().was_removed(driver_.core().id());
  // Another voter could supply the record of an entry whose command this program lacks.
  if (progress.lacking && !driver_.core().configuration().has_other_voters(driver_.core().id()))
    return fail_stop(datadir::start_old_program(*progress.lacking));
  for (const Result<Bytes>& outcome : progress.ended.session_outcomes) {
    if (outcome) {
      parts_.requests.session_registered();
      parts_.reporting.readiness().session_registered();
    } else if (!removed_) {
      if (const auto older = parts_.discovery.runs().refuse(context_.hello())) return rolled_back(*older);
      return fail_stop(Error(Errc::stopped, "the session of this member was refused: " + outcome.error().message(),
                             outcome.error()));
    }
  }
}

/// When the cluster has recorded new starts of members, this checks again that each connected member, and this one, is
/// the newest run of its id. An older run must not take part any more.
void Faults::check_runs() {
  if (!parts_.discovery.runs().has_news() || !context_.peers.consensus) return;
  context_.peers.consensus->check_runs();
  if (const auto older = parts_.discovery.runs().refuse(context_.hello())) rolled_back(*older);
}

void Faults::removed(const Error& why) {
  if (has_stopped()) return;
  parts_.requests.end_removed();
  fail_stop(Error(Errc::removed, fmt::format("{}. {}", why.message(), datadir::after_removal), why));
}

void Faults::rolled_back(const Error& why) {
  if (has_stopped()) return;
  const std::string reason = fmt::format(
      "the data directory of this member is an older or incomplete copy of itself, or a copy of it runs elsewhere "
      "({}). It may lack entries that this member acknowledged, so it can no longer take part. If a majority of the "
      "voters works, move the directory away and start again with an empty one: the member then joins as a new one. "
      "If the majority is lost for good, keep the directory and read `flotilla recover --help`",
      why.message());
  if (auto kept = context_.data_dir.mark_rolled_back(reason); !kept) {
    log_line(context_.options.log_sink, LogLevel::error,
             "the data directory could not be marked as unusable, so do not start a member with it again: {}",
             kept.error().message());
  }
  fail_stop(Error(Errc::rolled_back, reason));
}

}  // namespace flotilla::member
