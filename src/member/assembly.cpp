#include "member/assembly.hpp"

#include <algorithm>
#include <chrono>
#include <iterator>
#include <utility>

#include <fmt/format.h>

#include "base/log_sink.hpp"
#include "datadir/lost_files.hpp"
#include "member/driver/context.hpp"
#include "services/administration.hpp"
#include "services/farewell.hpp"

namespace flotilla::member {

Assembly::Assembly(const Options& options, const Platform& platform, Storage storage, Address address)
    : options_(options),
      platform_(platform),
      address_(std::move(address)),
      storage_(storage),
      context_{options_, platform_, storage.files, storage.started.identity, address_},
      opened_at_(platform_.loop.now()),
      announcer_(platform_.loop, platform_.feed, options_),
      runs_(*storage.started.store, storage.started.restored.entries),
      driver_(platform_.loop, platform_.log, *storage.started.log,
              core_options(options_, storage.started.identity.node_id, platform_.seed),
              std::move(storage.started.restored), driver_events()),
      timekeeper_(platform_.loop, driver_.core(), platform_.wall_clock, options_.log_sink),
      agreement_(platform_.loop, driver_.core(), options_.log_sink),
      log_upkeep_(platform_.loop, driver_, options_),
      applier_(
          platform_.loop, platform_.apply, *storage.started.store, storage.calls, options_,
          {.applied = [this](const Applier::Report& progress) { applied(progress); },
           .full = [this](const auto& why) { full(Space::Writer::state, why); },
           .failed = [this](const Error& error) { cannot_apply(error); },
           .hold_back = [this] { return checkpoints_.holds_back_apply(); },
           .note = [this](Term term, const DigestAt& mark) { return storage_.started.log->note_applied(term, mark); }}),
      apply_queue_(platform_.loop, applier_, options_, [this] { pass_on_entries(); }),
      checkpoints_(
          platform_.loop, platform_.apply, platform_.checkpoint, *storage.started.store, options_,
          {.sync_log = log_upkeep_.syncer(),
           .failed =
               [this](const Error& error) {
                 fail_stop(
                     Error(error.code(), fmt::format("the database cannot be made durable: {}. Nothing acknowledged is "
                                                     "lost: fix the disk, then restart "
                                                     "this member",
                                                     error.message())));
               }}),
      compaction_({.loop = platform_.loop,
                   .apply = platform_.apply,
                   .bulk = platform_.bulk,
                   .checkpoint = platform_.checkpoint,
                   .log_writer = driver_.log_writer(),
                   .applier = applier_,
                   .store = *storage.started.store,
                   .directory = *storage.started.directory},
                  options_,
                  {.sync_log = log_upkeep_.syncer(),
                   .failed =
                       [this](const Error& error) {
                         fail_stop(Error(error.code(),
                                         fmt::format("it is unknown whether the compacted database is in use: {}. "
                                                     "Nothing is lost: restart this member",
                                                     error.message())));
                       }}),
      idle_compaction_(platform_.loop, *storage.started.store, options_),
      space_(platform_.loop, platform_.log, storage.files, *storage.started.store, options_,
             applier_.waits_for_space()),
      leadership_({.loop = platform_.loop,
                   .driver = driver_,
                   .store = *storage.started.store,
                   .space = space_,
                   .timekeeper = timekeeper_,
                   .agreement = agreement_,
                   .lacks_space = [this](NodeId id) { return space_watch_.shortage(id).has_value(); }},
                  options_, address_),
      timers_({.loop = platform_.loop,
               .apply = platform_.apply,
               .store = *storage.started.store,
               .driver = driver_,
               .timekeeper = timekeeper_,
               .leadership = leadership_},
              options_),
      space_watch_({.loop = platform_.loop,
                    .driver = driver_,
                    .applier = applier_,
                    .checkpoints = checkpoints_,
                    .leadership = leadership_,
                    .space = space_,
                    .announcer = announcer_},
                   options_),
      requests_(
          context_,
          {.driver = driver_, .calls = storage.calls, .store = *storage.started.store, .leadership = leadership_}),
      snapshots_(context_,
                 {.services = services_,
                  .driver = driver_,
                  .applier = applier_,
                  .apply_queue = apply_queue_,
                  .compaction = compaction_,
                  .store = *storage.started.store,
                  .directory = *storage.started.directory,
                  .announcer = announcer_},
                 {.installed = [this](const Applier::Report& progress) { installed(progress); },
                  .failed = [this](const Error& error) { fail_stop(error); },
                  .damaged = [this](const Error& error) { storage_.started.store->record_damage(error); },
                  .address_of = [this](NodeId id) { return consensus_ ? consensus_->address_of(id) : Address(); }}),
      healing_({.loop = platform_.loop,
                .bulk = platform_.bulk,
                .driver = driver_,
                .agreement = agreement_,
                .applier = applier_,
                .compaction = compaction_,
                .leadership = leadership_,
                .snapshots = snapshots_,
                .store = *storage.started.store},
               options_,
               [this](NodeId leader, Index at_least) {
                 if (consensus_) consensus_->ask_for_copy(leader, at_least);
               }),
      retention_({.loop = platform_.loop,
                  .driver = driver_,
                  .checkpoints = checkpoints_,
                  .compaction = compaction_,
                  .snapshots = snapshots_},
                 options_),
      search_(context_, driver_, *storage.started.store, storage.started.expected_by,
              {.admitted = [this](const ClusterId& cluster_id) { return admitted(cluster_id); },
               .connect =
                   [this](const std::vector<MemberInfo>& members) {
                     consensus_->set_members(members);
                     return consensus_->all_connected();
                   },
               // The search is the caller, and stopping the member destroys it. So this waits for the next turn.
               .removed = [this](const Error& why) { platform_.loop.post([this, why] { removed(why); }); },
               .failed = [this](const Error& error) { fail_stop(error); }}),
      join_requests_(context_, driver_, *storage.started.store, leadership_) {
  board_.begin(context_.identity, platform_.mux.address(), storage.started.store->applied().configuration.members);
}

Assembly::~Assembly() {
  services_.close();  // before the destruction of the parts that the services call
}

Driver::Events Assembly::driver_events() {
  return {.begin = [this] { return begin_turn(); },
          .send =
              [this](const raft::Message& message) {
                if (consensus_) consensus_->send(message);
              },
          .ready = [this](raft::Ready ready) { take(std::move(ready)); },
          .end = [this] { end_turn(); },
          .log = {.durable = {},
                  .full = [this](const auto& why) { full(Space::Writer::log, why); },
                  .failed = [this](const Error& error) { log_failed(error); }}};
}

void Assembly::start() {
  FLOTILLA_ASSERT_ON(platform_.loop);
  if (!address_.empty()) open_services();
  configuration_changed();
  if (storage_.started.needs_copy) healing_.begin(*storage_.started.needs_copy, driver_.core().commit_index());
  if (consensus_) consensus_->tell_condition(std::nullopt, healing_.reason().has_value());  // before any link is up
  requests_.register_session();
  const auto& members = driver_.core().configuration().members;
  if (members.size() == 1 && members.front().id == driver_.core().id()) driver_.core().campaign();
  tick_after(tick_interval(options_));
  search_.start();
  publish_slowly();  // first, so that nobody sees a leader before they see what is wrong
  publish();
  driver_.schedule();
}

void Assembly::open_services() {
  const services::Context context = context_.services();
  services_.open(
      consensus_, context,
      services::Consensus::Options{.wall_clock = platform_.wall_clock, .confirm_timeout = options_.election_timeout},
      services::Consensus::Events{
          .message =
              [this](raft::Message message) {
                driver_.core().step(std::move(message));
                driver_.schedule();
              },
          .clock = [this](NodeId member, std::uint64_t time) { timekeeper_.heard(member, time); },
          .mark = [this](NodeId member, const DigestAt& mark) { agreement_.heard(member, mark); },
          .copy_wanted = [this](NodeId member, Index at_least) { snapshots_.heal(member, at_least); },
          .shortage = [this](NodeId member, std::optional<Errc> why) { space_watch_.heard(member, why); },
          .fenced = [this](NodeId member, bool fenced) { agreement_.set_fenced(member, fenced); },
          .unreachable =
              [this](NodeId member, bool ended) {
                driver_.core().unreachable(member, ended);
                driver_.schedule();
              },
          .has_data = [this] { return driver_.core().holds_entries(); },
          .refuse = [this](const net::Hello& member) { return runs_.refuse(member); },
          // The link is the caller, and stopping the member destroys it. So this waits for the next turn.
          .rolled_back = [this](const Error& why) { platform_.loop.post([this, why] { rolled_back(why); }); }});
  services_.open(
      forwarding_, context,
      services::Forwarding::Events{
          .calls = [this](std::vector<services::ForwardedCall> calls) { return leadership_.append(std::move(calls)); },
          .refused = [this](const std::vector<services::Refusal>& refusals) { requests_.refused(refusals); },
          .link =
              [this](bool up) {
                if (up) requests_.dispatch_again();
                driver_.schedule();
              }});
  services_.open<services::Administration>(
      context,
      std::vector{services::join_request(
                      [this](const MemberInfo& member, const net::Hello& from) { return join(member, from); }),
                  services::change_request([this](const Change& change) { return leadership_.carry_out(change); }),
                  services::presence_request([this](const net::Hello& from) {
                    search_.heard_from(from.address);
                    return search_.presence();
                  })});
}

void Assembly::stop(const Error& why) {
  FLOTILLA_ASSERT_ON(platform_.loop);
  if (std::exchange(stopped_, true)) return services_.close();
  if (timer_ != 0) platform_.loop.cancel(timer_);
  if (why == Errc::shutting_down) apply_queue_.finish(driver_.core().stable_index());
  driver_.stop();
  apply_queue_.stop();
  checkpoints_.stop(why);
  timers_.stop();
  healing_.stop();
  compaction_.abort(Error(why.code(), "this member ended before the compaction was complete"));
  storage_.calls.refuse_new(why);
  requests_.end_all(why);
  search_.stop();
  absent_members_.stop();
  join_requests_.forget_addresses();
  services_.close();
  board_.end(std::nullopt);
  recently_.end();
  // Every caller gets an answer, even if the outcome of its call is unknown.
  for (Done& done : storage_.calls.take_all()) {
    done(fail(Errc::outcome_unknown, why.message() + "; the command had been sent, and may still take effect"));
  }
}

void Assembly::fail_stop(const Error& error) {
  FLOTILLA_ASSERT_ON(platform_.loop);
  if (stopped_) return;
  // If the data directory or the database file is gone, `error` is only a consequence of that.
  const auto gone = Space::find_gone(storage_.files, options_.data_dir);
  const auto lost_database =
      gone ? std::nullopt
           : find_lost_database(storage_.files, *storage_.started.store, options_).value_or(std::nullopt);
  const Error fault = with_durability(gone.value_or(lost_database.value_or(error)), options_);
  announcer_.tell(LogLevel::error, {.kind = MemberEvent::Kind::fault, .text = "this member stops: " + fault.message()});
  board_.end(fault);
  const Error why(Errc::stopped, "this member stopped: " + fault.message());
  stop(why);
  log_upkeep_.stop();
  if (!address_.empty()) services_.open<services::Farewell>(context_.services(), why);
  if (gone || lost_database || storage_.started.lost_log) {
    save_lost_files_soon(platform_, storage_.files, storage_.started, options_);
  }
}

// ---- the turn ----

bool Assembly::begin_turn() {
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
        platform_.loop.now(), options_.log_sink, LogLevel::warning,
        "ignored log entries from {:016x}, because it is not a member of this cluster and contradicts committed "
        "entries. Let only members reach this port",
        other.value);
  }
  if (const NodeId other = core.ahead(); other != ahead_) {
    ahead_ = other;
    members_ahead_.write(
        platform_.loop.now(), options_.log_sink, LogLevel::warning,
        "member {:016x} has committed entries that are missing on this leader, whose log ends at {}. So a majority "
        "of the members has lost acknowledged commands, for example because old copies were restored. Keep a copy "
        "of that member's directory before you do anything else",
        other.value, core.last_index().value);
  }
  if (requests_.has_changes() && !stopped_) publish();  // callers often read status() after their change
  requests_.advance(forwarding_);
  return !stopped_;
}

void Assembly::take(raft::Ready ready) {
  apply_queue_.add(std::move(ready.committed));
  for (const raft::ReadState& read : ready.reads) requests_.answer(read);
  for (const raft::SnapshotSend& wanted : ready.snapshot_sends) snapshots_.send(wanted.receiver);
  if (ready.snapshot_offer) snapshots_.install(*ready.snapshot_offer);
  if (ready.configuration_changed) configuration_changed();
  if (ready.role_changed || ready.configuration_changed) {
    if (forwarding_) forwarding_->set_leader(find_leader(driver_.core()));
    requests_.leader_changed();
    announcer_.leader(driver_.core());
    driver_.schedule();
  }
  search_.advance();
  publish();
}

void Assembly::end_turn() {
  if (!is_idle() && rest_.end()) {
    platform_.loop.cancel(timer_);
    tick_after(Duration{});
  }
  pass_on_entries();
  // A removed leader stops only after it has transferred its leadership and sent all messages about that.
  if (!removed_ || driver_.core().role() == Role::leader) return;
  requests_.advance_changes();
  removed(Error(Errc::removed));
}

void Assembly::pass_on_entries() {
  if (!stopped_) apply_queue_.pass_on(driver_.core().stable_index(), requests_.is_waiting());
}

void Assembly::tick_after(Duration delay) {
  timer_ = platform_.loop.after(delay, [this] { tick(); });
}

/// Whether this member is alone, and nothing waits for its next ticks.
bool Assembly::is_idle() const {
  const raft::Core& core = driver_.core();
  return core.role() == Role::leader && core.configuration().members.size() == 1 &&
         storage_.started.store->applied_index() == core.last_index() && !requests_.is_waiting() &&
         !requests_.has_changes() && !checkpoints_.is_busy() && !compaction_.running() && !space_.refusal() &&
         !log_upkeep_.owes_sync() && !timers_.due_within(2 * Rest::interval) && !absent_members_.hurries();
}

void Assembly::tick() {
  FLOTILLA_ASSERT_ON(platform_.loop);
  // Ticks that were missed while this process was blocked are not made up for, because they do not show that the leader
  // was silent.
  tick_after(std::max(tick_interval(options_), rest_.tick(is_idle()) ? Rest::interval : Duration{}));
  raft::Core& core = driver_.core();
  if (consensus_ && consensus_->is_receiving(core.leader_id(), options_.heartbeat_interval)) core.leader_is_sending();
  core.tick();
  const auto trouble = forwarding_ ? forwarding_->trouble() : std::nullopt;
  requests_.tick(trouble ? trouble->message() : search_.why_no_leader());
  search_.tick(consensus_ ? consensus_->foreign_caller() : Address());
  absent_members_.tick(core.configuration());
  if (timekeeper_.tick() && consensus_) consensus_->tell_clock();
  if (const auto marks = agreement_.tick(); consensus_) consensus_->tell(marks);
  leadership_.tick();
  timers_.advance();
  check_runs();
  if (const auto& refusal = absent_members_.rolled_back()) rolled_back(*refusal);
  if (stopped_) return;
  healing_.tick();
  checkpoints_.tick();
  state::Store& store = *storage_.started.store;
  apply_queue_.tick(store.reads(), core.role() != Role::follower || store.feed().recording());
  if (idle_compaction_.due(space_.shortage()) && !compaction_.running()) compact([](const Result<void>&) {});
  log_upkeep_.tick();
  slow_command_.tick(platform_.loop.now(), store.running());
  slow_command_.track_backlog(core.commit_index(), store.applied_index());
  space_watch_.tick();
  if (consensus_) consensus_->tell_condition(space_.refusal(), healing_.reason().has_value());
  snapshots_.tick();
  if (!healing_.needs_log()) retention_.tick(space_watch_.is_disk_full());
  publish();
  publish_slowly();
  if (const auto& gone = space_.directory_gone()) return fail_stop(*gone);
  driver_.turn();
}

void Assembly::publish() {
  if (board_.publish(driver_.core(), search_.why_no_leader())) announcer_.members(driver_.core().configuration());
}

/// Publishes what commands must not wait for.
void Assembly::publish_slowly() {
  const auto diverged = healing_.trouble() ? healing_.trouble() : agreement_.differences();
  announcer_.diverged(diverged);
  const StreamMuxStats port = platform_.mux.stats();
  board_.publish_slowly(driver_.core(), tick_interval(options_), [&](Status& status) {
    announcer_.report(status);
    status.connections = {.open = port.open, .members = port.members, .refused = port.refused};
    status.silent_voters = leadership_.silent_voters();
    status.foreign_caller = search_.foreign_caller();
    if (status.foreign_caller.empty()) status.foreign_caller = absent_members_.in_another_cluster();
    if (consensus_) status.unreachable = consensus_->unconnected();
    status.cannot_forward = forwarding_ ? forwarding_->trouble() : std::nullopt;
    status.commands_without_version = leadership_.commands_without_version();
    timekeeper_.report(status);
    status.command_running = slow_command_.running();
    checkpoints_.report(status);
    status.compacting = compaction_.running();
    status.timers_overdue = std::min(timers_.overdue(), status.leader_known_for);
    status.log_waiting = std::chrono::duration_cast<std::chrono::milliseconds>(driver_.write_waiting());
    space_.report(status);
    snapshots_.report(status);
    status.diverged = diverged;
    status.fenced = healing_.reason().has_value();
    for (MemberProgress& member : status.progress) {
      member.short_of = space_watch_.shortage(member.id);
      member.lacks = leadership_.lacks(member.id);
    }
  });
  const Duration now = platform_.loop.now();
  if (!recently_.due(now)) return;
  recently_.add(now, {.commands = applier_.command_times(),
                      .applied_entries = applier_.entries(),
                      .reads = storage_.started.store->reads(),
                      .linearizable_reads = requests_.linearizable_reads()});
}

// ---- what the parts report ----

void Assembly::full(Space::Writer writer, const std::optional<Error>& why) {
  if (!stopped_) space_watch_.full(writer, why);
}

void Assembly::applied(const Applier::Report& progress) {
  FLOTILLA_ASSERT_ON(platform_.loop);
  checkpoints_.applied(progress.bytes);
  if (stopped_) return;
  const DigestAt newest{progress.applied_index, progress.digest};
  driver_.log_writer().applied(progress.applied_term, newest);
  agreement_.applied(newest, progress.milestones);
  // After an installed snapshot, the store may be ahead of the core, because `snapshots_` tells the core later.
  driver_.core().applied(std::min(storage_.started.store->applied_index(), driver_.core().facts().delivered_index));
  take_outcomes(progress);
  timers_.advance();
  if (!stopped_) driver_.schedule();
}

/// If this program lacks a command of the log, the other members have it, because the leader has checked that. So a
/// copy of their database helps.
void Assembly::cannot_apply(const Error& error) {
  const raft::Core& core = driver_.core();
  if (error != Errc::unknown_command) return fail_stop(error);
  if (!core.configuration().has_other_voters(core.id())) return fail_stop(start_old_program(error));
  if (!stopped_ && !healing_.reason()) healing_.begin(error, core.commit_index());
}

void Assembly::installed(const Applier::Report& progress) {
  healing_.end({progress.applied_index, progress.digest});
  take_outcomes(progress);
}

void Assembly::take_outcomes(const Applier::Report& progress) {
  removed_ = removed_ || storage_.started.store->was_removed(driver_.core().id());
  requests_.applied(progress.ended);
  for (const Result<Bytes>& outcome : progress.session_outcomes) {
    if (outcome) {
      requests_.session_registered();
    } else if (!removed_) {
      if (const auto older = runs_.refuse(context_.hello())) return rolled_back(*older);
      return fail_stop(Error(Errc::stopped, "the session of this member was refused: " + outcome.error().message()));
    }
  }
}

void Assembly::compact(Compaction::Done done) {
  FLOTILLA_ASSERT_ON(platform_.loop);
  const state::Store& store = *storage_.started.store;
  const std::uint64_t before = store.file_bytes();
  if (healing_.trouble()) return done(fail(*healing_.trouble()));
  if (!compaction_.running()) {
    log_line(options_.log_sink, LogLevel::info, "compacting a database file of {} bytes", before);
  }
  compaction_.begin([this, &store, before, done = std::move(done)](Result<void> result) {
    if (result) {
      log_line(options_.log_sink, LogLevel::info, "the database file has {} bytes instead of {}", store.file_bytes(),
               before);
    } else {
      log_line(options_.log_sink, LogLevel::warning, "the database was not compacted: {}", result.error().message());
    }
    done(std::move(result));
  });
  driver_.schedule();
}

void Assembly::configuration_changed() {
  join_requests_.forget_addresses();
  if (!consensus_) return;
  const raft::Configuration& configuration = driver_.core().configuration();
  std::vector<MemberInfo> members = configuration.members;
  std::copy_if(configuration.outgoing.begin(), configuration.outgoing.end(), std::back_inserter(members),
               [&](const MemberInfo& member) { return configuration.find(member.id) == nullptr; });
  consensus_->set_members(members);
}

services::JoinAnswer Assembly::join(const MemberInfo& member, const net::Hello& from) {
  if (from.cluster_id && !storage_.started.store->was_removed(member.id)) consensus_->heard_from(from);
  return join_requests_.answer(member, from);
}

Result<void> Assembly::admitted(const ClusterId& cluster_id) {
  Identity& identity = storage_.started.identity;
  const ClusterId before = std::exchange(identity.cluster_id, cluster_id);
  if (auto kept = write_identity(storage_.files, identity_path(options_.data_dir), identity); !kept) {
    identity.cluster_id = before;
    return kept;
  }
  services_.set_local(context_.hello());
  board_.set_cluster_id(cluster_id);
  log_line(options_.log_sink, LogLevel::info, "ready for cluster {:016x}{:016x}", cluster_id.high, cluster_id.low);
  return {};
}

// ---- reasons to stop ----

/// Checks the connected members and this one again after newer starts of members became known. An older start must not
/// take part any more.
void Assembly::check_runs() {
  if (!runs_.has_news() || !consensus_) return;
  consensus_->check_runs();
  if (const auto older = runs_.refuse(context_.hello())) rolled_back(*older);
}

void Assembly::log_failed(const Error& error) {
  if (stopped_) return;
  storage_.started.lost_log = error == Errc::not_found || error == Errc::damaged;
  fail_stop(space_.directory_gone().value_or(log_fault(error)));
}

void Assembly::removed(const Error& why) {
  if (stopped_) return;
  requests_.end_removed();
  fail_stop(Error(Errc::removed, fmt::format("{}. {}", why.message(), after_removal)));
}

void Assembly::rolled_back(const Error& why) {
  if (stopped_) return;
  const std::string reason = fmt::format(
      "the data directory of this member is an older or incomplete copy of itself, or a copy of it runs elsewhere "
      "({}). It may lack entries that this member acknowledged, so it can no longer take part. If a majority of the "
      "voters works, move the directory away and start again with an empty one: the member then joins as a new one. "
      "If the majority is lost for good, keep the directory and read `flotilla recover --help`",
      why.message());
  if (auto kept = keep_rolled_back(storage_.files, options_.data_dir, reason); !kept) {
    log_line(options_.log_sink, LogLevel::error,
             "the data directory could not be marked as unusable, so do not start a member with it again: {}",
             kept.error().message());
  }
  fail_stop(Error(Errc::rolled_back, reason));
}

// ---- functions for any thread ----

Status Assembly::status() const {
  const state::Store& store = *storage_.started.store;
  Status status = board_.get();
  status.uptime = std::chrono::duration_cast<std::chrono::milliseconds>(platform_.loop.now() - opened_at_);
  status.applied_index = store.applied_index();
  // After a snapshot was installed, the database may be ahead of the commit index that the loop has published.
  status.commit_index = std::max(status.commit_index, status.applied_index);
  status.snapshots_installed = snapshots_.installed();
  status.pending_calls = storage_.calls.size();
  status.log_bytes = driver_.log_writer().log_bytes();
  status.state_bytes = store.file_bytes();
  status.readers = store.readers();
  status.oldest_reader_age = store.oldest_reader_age();
  status.pinned_bytes = store.pinned_bytes();
  status.old_versions = store.old_versions(status.first_index);
  return status;
}

Metrics Assembly::metrics() const {
  Metrics metrics;
  metrics.queue = requests_.queue_times();
  driver_.report(metrics);
  applier_.report(metrics);
  metrics.slow_commands = slow_command_.count();
  metrics.reads = storage_.started.store->reads();
  metrics.linearizable_reads = requests_.linearizable_reads();
  metrics.failed_calls = storage_.calls.failures().report();
  recently_.report(metrics);
  return metrics;
}

}  // namespace flotilla::member
