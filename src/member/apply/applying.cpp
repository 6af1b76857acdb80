#include "member/apply/applying.hpp"

#include <algorithm>
#include <utility>

namespace flotilla::member {

namespace {

Applier::Events completed(const datadir::DataDir& data_dir, Applier::Events events) {
  events.check_snapshot = [&program = data_dir.program()](const state::Store& received) {
    return program.check_snapshot(received);
  };
  events.note = [&log = data_dir.log()](Term term, const DigestAt& mark) { return log.note_applied(term, mark); };
  return events;
}

}  // namespace

Applying::Applying(const Context& context, Driver& driver, Calls& calls, Applier::Events events)
    : context_(context),
      driver_(driver),
      agreement_(context.platform.loop, driver.core(), context.options.log_sink),
      confirming_(context, driver, agreement_),
      slow_command_(context.options.log_sink),
      applier_(context.platform.loop, context.platform.apply, context.data_dir.store(), calls, context.options,
               completed(context.data_dir, std::move(events))),
      // The queue's timer calls this. It holds entries back only while no caller is waiting for them.
      queue_(context.platform.loop, applier_, context.options, [this] { queue_.pass_on(last_runnable(), false); }) {}

Index Applying::last_runnable() const {
  const Tally& tally = confirming_.tally();
  Index last = tally.overruled_at() ? Index() : driver_.core().stable_index();
  for (const Index held : {held_from_, tally.abstains()}) last = held ? std::min(last, held.previous()) : last;
  return last;
}

void Applying::end_turn(bool is_waiting) {
  state::Store& store = context_.data_dir.store();
  confirming_.end_turn(is_waiting || store.feed().recording());
  if (const Index released = store.machine().votes().released(); std::exchange(released_, released) != released)
    applier_.release();
  // Callers on other members wait for the votes of this one.
  const raft::Core& core = driver_.core();
  const bool is_needed = tally().own().voting.is_binding() && core.configuration().is_voter(core.id());
  queue_.pass_on(last_runnable(), is_waiting || (is_needed && !tally().own().voting.is_only_voter));
}

void Applying::applied(const Applier::Report& progress) {
  const DigestAt newest{progress.applied_index, progress.digest};
  driver_.log_writer().applied(progress.applied_term, newest);
  // After an installed snapshot, the store may be ahead of the core, because Snapshots tells the core later.
  driver_.core().applied(std::min(context_.data_dir.store().applied_index(), driver_.core().facts().delivered_index));
}

void Applying::tick() {
  const raft::Core& core = driver_.core();
  state::Store& store = context_.data_dir.store();
  agreement_.tick();
  confirming_.tick();
  queue_.tick(store.databases().reads(), core.role() != Role::follower || store.feed().recording());
  slow_command_.tick(context_.platform.loop.now(), store.machine().running());
  slow_command_.track_backlog(core.commit_index(), store.applied_index());
}

void Applying::stop(const Error& why) {
  if (why == Errc::shutting_down) queue_.finish(last_runnable());
  queue_.stop();
}

void Applying::report(Status& status) const {
  status.command_running = slow_command_.running();
  confirming_.report(status);
}

void Applying::report(Metrics& metrics) const {
  applier_.report(metrics);
  metrics.slow_commands = slow_command_.count();
}

}  // namespace flotilla::member
