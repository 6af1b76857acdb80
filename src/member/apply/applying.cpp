#include "member/apply/applying.hpp"

#include <algorithm>
#include <utility>

#include "base/log_sink.hpp"
#include "commands/command_label.hpp"
#include "state/earlier/sessions.hpp"

namespace flotilla::member {

namespace {

/// For so many election timeouts, a member whose last run has ended in a command is cautious.
constexpr unsigned cautious_elections = 20;

Applier::Events completed(const datadir::DataDir& data_dir, Applier::Events events) {
  events.check_program = [&program = data_dir.program()](const state::Store& received) {
    return program.check_snapshot(received);
  };
  events.check_caught_up = [&program = data_dir.program()] { return program.check_caught_up(); };
  events.note = [&log = data_dir.log()](Term term, const DigestAt& mark) { return log.note_applied(term, mark); };
  return events;
}

}  // namespace

Applying::Applying(const Context& context, Driver& driver, Calls& calls, Applier::Events events)
    : context_(context),
      driver_(driver),
      slow_command_(context.options.log_sink),
      applier_(context.platform.loop, context.platform.apply, context.data_dir.store(), calls, context.options,
               completed(context.data_dir, std::move(events))),
      confirming_(context, driver, applier_, fenced_),
      queue_(context.platform.loop, driver.core(), applier_, context.options, [&driver] { driver.schedule(); }),
      last_logged_(driver.core().last_index()) {
  if (context.data_dir.was_interrupted())
    cautious_until_ = context.platform.loop.now() + cautious_elections * context.options.election_timeout;
}

void Applying::logged(Index first, Index last) {
  confirming_.logged(first, last);
  if (first > std::exchange(last_logged_, last)) return;
  confirming_.truncated(first);
  queue_.continue_after(std::min(queue_.passed_on(), first.previous()));
}

void Applying::end_turn(bool is_waiting) {
  confirming_.end_turn();
  pass_on(is_waiting);
}

void Applying::pass_on(bool is_waiting) {
  const raft::Core& core = driver_.core();
  const agreement::Voter& voter = confirming_.voter();
  if (is_installing_ || voter.standing().is_void) return;
  // A checkpoint may make what is published durable at any time, and after a crash the log must reach at least as far.
  const Index settled = confirming_.settled();
  const bool is_alone = confirming_.is_only_voter();
  const bool runs_ahead = !is_alone && context_.platform.loop.now() >= cautious_until_;
  Index last = runs_ahead ? core.last_index() : is_alone && !confirming_.knows_decisions() ? Index() : settled;
  last = std::min(last, core.window_end());
  for (const Index held : {postponed_, voter.standing().held, confirming_.first_undecided()})
    last = held ? std::min(last, held.previous()) : last;
  Index direct = is_alone ? last : Index();
  // The other members may have applied the entries of an earlier release for good, and could not confirm them one by one.
  Index earlier = queue_.passed_on();
  while (!voter.is_proven() && earlier < last &&
         state::earlier::is_applied_unconfirmed(core.unapplied_at(earlier.next())))
    ++earlier;
  if (earlier > queue_.passed_on()) {
    last = direct = std::min(earlier, settled);
    confirming_.fix_through(direct);
  }
  applier_.confirm(std::max(voter.agreed(), direct));
  // Callers on other members wait for the votes of this one.
  queue_.pass_on(last, is_waiting || core.configuration().is_voter(core.id()));
}

void Applying::applied(const Applier::Report& progress) {
  if (progress.applied.index) driver_.log_writer().applied(progress.applied_term, progress.applied);
  // After an installed snapshot, the store may be ahead of the core, because Snapshots tells the core later.
  driver_.core().applied(std::min(context_.data_dir.store().applied_index(), driver_.core().facts().delivered_index));
  if (!is_installing_) confirming_.voted(progress);
}

void Applying::install(state::Directory& directory, const state::Applied& received, Applier::Installed done) {
  is_installing_ = true;
  confirming_.pause();
  applier_.install(directory, received, [this, done = std::move(done)](Result<Applier::Report> progress) {
    is_installing_ = false;
    if (!driver_.has_stopped()) {
      confirming_.resume(progress ? std::optional(progress->applied) : std::nullopt);
      queue_.continue_after(context_.data_dir.store().applied_index());
    }
    done(std::move(progress));
  });
}

void Applying::tick() {
  const raft::Core& core = driver_.core();
  state::Store& store = context_.data_dir.store();
  confirming_.tick();
  if (!is_installing_) applier_.tick();
  queue_.tick(store.databases().reads(), core.role() != Role::follower || store.feed().recording());
  slow_command_.tick(context_.platform.loop.now(), store.machine().running());
  slow_command_.track_backlog(core.commit_index(), store.applied_index());
}

void Applying::stop(const Error& why) {
  // A sole voter compares with nobody, so an entry that it first applies after a restart has no digest that could reveal a changed command.
  if (why == Errc::shutting_down) applier_.finish();
  queue_.stop();
  if (const auto slow = slow_command_.slow_one(); slow && why == Errc::shutting_down) {
    log_line(context_.options.log_sink, LogLevel::warning,
             "this member cannot close until the command {} returns. If it never does, kill the process, which loses "
             "nothing, and start it again. If it hangs again, run `flotilla skip {}`",
             slow->name, state::to_text({slow->index, slow->crc}));
  }
}

void Applying::report(Status& status) const {
  status.command_running = slow_command_.running();
  const auto slow = slow_command_.slow_one();
  status.slow_command = slow ? parse_label(slow->name).name : "";
  status.slow_entry = slow ? state::to_text({slow->index, slow->crc}) : "";
  confirming_.report(status);
}

void Applying::report(Metrics& metrics) const {
  applier_.report(metrics);
  metrics.slow_commands = slow_command_.count();
}

}  // namespace flotilla::member
