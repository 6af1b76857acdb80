#include "member/assembly.hpp"

#include <algorithm>
#include <utility>

#include "datadir/data_dir.hpp"
#include "flotilla/detail/cause.hpp"
#include "member/routes.hpp"

namespace flotilla::member {

Assembly::Assembly(const Options& options, Platform platform, datadir::DataDir& data_dir, Calls& calls,
                   AgreedTime& agreed_time, Address address)
    : platform_(std::move(platform)),
      address_(std::move(address)),
      calls_(calls),
      agreed_time_(agreed_time),
      context_{options,
               platform_,
               data_dir,
               data_dir.identity(),
               address_,
               peers_,
               [this](const Error& error) { fail_stop(error); }},
      replication_(context_, driver_events()),
      applying_(context_, driver_, calls, applier_events()),
      reporting_(context_, driver_),
      discovery_(context_, driver_,
                 {.admitted = [this](const ClusterId& id) { reporting_.board().set_cluster_id(id); },
                  .removed = [this](const Error& why) { faults_.removed(why); }}),
      storage_(context_, replication_, applying_, reporting_.announcer(),
               [this](const Applier::Report& progress) { installed(progress); }),
      leading_(context_, driver_, applying_, discovery_.second_cluster(), storage_.space()),
      requests_(context_,
                {.driver = driver_, .calls = calls, .store = data_dir.store(), .leadership = leading_.leadership()}),
      faults_(context_, {replication_, applying_, reporting_, discovery_, storage_, leading_.leadership(), requests_},
              [this](const Error& why) { stop(why); }) {}

Assembly::~Assembly() {
  peers_.services.close();  // before the destruction of the parts that the services call
}

Driver::Events Assembly::driver_events() {
  return {.begin = [this] { return begin_turn(); },
          .send = {},
          .logged = [this](Index first, Index last) { applying_.logged(first, last); },
          .ready = [this](raft::Ready ready) { take(std::move(ready)); },
          .end = [this] { end_turn(); },
          .log = {.durable = {},
                  .full = [this](const auto& why) { faults_.full(Space::Writer::log, why); },
                  .failed = [this](const Error& error) { faults_.log_failed(error); }}};
}

Applier::Events Assembly::applier_events() {
  return {.applied = [this](const Applier::Report& progress) { applied(progress); },
          .full = [this](const auto& why) { faults_.full(Space::Writer::state, why); },
          .failed = [this](const Error& error) { faults_.cannot_apply(error); },
          .hold_back = [this] { return storage_.checkpoints().holds_back_apply(); }};
}

void Assembly::start() {
  FLOTILLA_ASSERT_ON(platform_.loop);
  if (!address_.empty())
    open_services(context_, {driver_, applying_, discovery_, storage_, leading_, requests_, faults_});
  replication_.connect();
  faults_.start();
  // No Ready has the committed entries that the start has left on the disk.
  std::vector<raft::Entry> undelivered = driver_.core().unapplied(raft::EntryType::noop);
  std::erase_if(undelivered,
                [this](const raft::Entry& entry) { return entry.index > driver_.core().facts().delivered_index; });
  follow_committed(undelivered);
  const auto& members = driver_.core().configuration().members;
  if (members.size() == 1 && members.front().id == driver_.core().id()) driver_.core().campaign();
  tick_after(tick_interval(context_.options));
  discovery_.search().start();
  publish_slowly();  // first, so that nobody sees a leader before they see what is wrong
  publish();
  driver_.schedule();
}

void Assembly::stop(const Error& why) {
  FLOTILLA_ASSERT_ON(platform_.loop);
  if (driver_.has_stopped()) return peers_.services.close();
  if (timer_ != 0) platform_.loop.cancel(timer_);
  replication_.stop();
  applying_.stop(why);
  leading_.stop();
  faults_.stop();
  storage_.stop(why);
  requests_.stop(why);
  discovery_.stop();
  peers_.services.close();
  reporting_.stop();
  // Every caller gets an answer, even if the outcome of its call is unknown.
  for (Done& done : calls_.take_all()) {
    done(fail(Errc::outcome_unknown, why.message() + "; the command had been sent, and may still take effect",
              detail::CauseSet(why) | detail::Cause::quotes_data));
  }
}

// ---- the turn ----

bool Assembly::begin_turn() {
  faults_.begin_turn();
  if (requests_.has_changes() && !driver_.has_stopped()) publish();  // callers often read status() after their change
  requests_.advance();
  return !driver_.has_stopped();
}

void Assembly::follow_committed(std::span<const raft::Entry> entries) {
  for (const state::Decision& decision : applying_.confirming().committed(entries)) faults_.decided(decision);
}

void Assembly::take(raft::Ready ready) {
  follow_committed(ready.committed);
  for (const raft::ReadState& read : ready.reads) {
    if (!reporting_.readiness().answer(read)) requests_.answer(read);
  }
  for (const raft::SnapshotSend& wanted : ready.snapshot_sends) storage_.snapshots().send(wanted.receiver);
  if (ready.snapshot_offer) storage_.snapshots().install(*ready.snapshot_offer);
  if (ready.configuration_changed) {
    leading_.join_requests().forget_addresses();
    replication_.connect();
  }
  if (ready.role_changed || ready.configuration_changed) {
    requests_.leader_changed();
    reporting_.announcer().leader(driver_.core());
    driver_.schedule();
  }
  discovery_.search().advance();
  publish();
}

void Assembly::end_turn() {
  if (!is_idle() && rest_.end()) {
    platform_.loop.cancel(timer_);
    tick_after(Duration{});
  }
  applying_.end_turn(requests_.is_waiting());
  driver_.core().try_leaving_joint();
  if (driver_.core().has_ready()) driver_.schedule();  // a confirmation may have ended a joint configuration
  faults_.end_turn();
  reporting_.end_turn();
}

void Assembly::applied(const Applier::Report& progress) {
  FLOTILLA_ASSERT_ON(platform_.loop);
  storage_.checkpoints().applied(progress.bytes);
  if (driver_.has_stopped()) return;
  applying_.applied(progress);
  requests_.applied(progress.ended.sequences);
  faults_.check_applied(progress);
  leading_.leadership().advance_migration();
  leading_.timers().advance();
  if (!driver_.has_stopped()) driver_.schedule();
}

void Assembly::installed(const Applier::Report& progress) {
  faults_.installed(progress);
  requests_.applied(progress.ended.sequences);
  faults_.check_applied(progress);
}

// ---- the tick ----

void Assembly::tick_after(Duration delay) {
  timer_ = platform_.loop.after(delay, [this] { tick(); });
}

/// Whether this member is alone, and nothing waits for its next ticks.
bool Assembly::is_idle() const {
  return replication_.is_idle() && applying_.is_idle() && requests_.is_idle() && storage_.is_idle() &&
         leading_.is_idle(2 * Rest::interval) && discovery_.is_idle();
}

void Assembly::tick() {
  FLOTILLA_ASSERT_ON(platform_.loop);
  // Ticks that were missed while this process was blocked are not made up for, because they do not show that the leader
  // was silent.
  tick_after(std::max(tick_interval(context_.options), rest_.tick(is_idle()) ? Rest::interval : Duration{}));
  replication_.tick();
  requests_.tick(discovery_.search().why_no_leader(), applying_.confirming().obstacle());
  discovery_.tick();
  applying_.tick();
  leading_.tick(reporting_.readiness().has_caught_up(), reporting_.readiness().obstacle());
  agreed_time_.set(leading_.timekeeper().agreed_time(context_.data_dir.store().machine().applied_time()));
  faults_.tick();  // before storage, so that wrong data gets no checkpoint
  if (driver_.has_stopped()) return;
  storage_.tick(faults_.trouble());
  publish();
  publish_slowly();
  faults_.check_files();
  if (!driver_.has_stopped()) driver_.turn();
}

void Assembly::publish_slowly() {
  const auto add = [this](Status& status) {
    replication_.report(status);
    applying_.report(status);
    discovery_.report(status);
    storage_.report(status);
    leading_.report(status);
    requests_.report(status);
    faults_.report(status);
  };
  reporting_.tick(add, [this] {
    return Recently::Totals{.commands = applying_.applier().command_times(),
                            .applied_entries = applying_.applier().entries(),
                            .reads = context_.data_dir.store().databases().reads(),
                            .linearizable_reads = requests_.linearizable_reads(),
                            .syncs = driver_.log_writer().sync_times()};
  });
}

// ---- functions for any thread ----

Status Assembly::status() const {
  Status status = reporting_.status();
  status.snapshots_installed = storage_.snapshots().installed();
  status.pending_calls = calls_.size();
  return status;
}

Metrics Assembly::metrics() const {
  Metrics metrics;
  driver_.report(metrics);
  applying_.report(metrics);
  requests_.report(metrics);
  reporting_.report(metrics);
  metrics.reads = context_.data_dir.store().databases().reads();
  return metrics;
}

}  // namespace flotilla::member
