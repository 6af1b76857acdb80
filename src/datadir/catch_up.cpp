// The phases of a start that bring the database from its checkpoint to the end of the committed log.
#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "base/log_sink.hpp"
#include "datadir/journal_marker.hpp"
#include "datadir/journal_run.hpp"
#include "datadir/layout.hpp"
#include "datadir/phases.hpp"
#include "datadir/plan.hpp"
#include "datadir/program_check.hpp"
#include "datadir/redo_owner.hpp"
#include "datadir/replay.hpp"
#include "datadir/restore_core.hpp"
#include "datadir/skip.hpp"
#include "journal/journal.hpp"
#include "state/checkpoints/loaded.hpp"
#include "state/earlier/sessions.hpp"
#include "state/txn/environment.hpp"

namespace flotilla::datadir {
namespace {

constexpr std::size_t restore_bytes = 16u << 20;

bool is_alone(const LogAhead& ahead, const Opened& opened) {
  return ahead.members.ids() == std::vector{opened.identity.node_id};
}

/// The last entry that a start applies. The whole log of an only member is committed, and needs no other vote.
Index last_to_publish(const LogAhead& ahead, const Opened& opened) {
  const Index last = opened.log->last_index();
  return is_alone(ahead, opened) ? last : std::min(newest_mark(*opened.log).index, last);
}

Result<BegunTrace> set_safeguards(const Surroundings& surroundings, const Options& options, const LogAhead& ahead,
                                  Opened& opened) {
  files::FileSystem& files = surroundings.files;
  log::Log& log = *opened.log;
  const Index checkpoint = opened.store->applied().index;
  auto skipped = skip_at_start(files, options, log, checkpoint);
  if (!skipped) return fail(skipped.error());
  state::Safeguards& safeguards = opened.store->machine().safeguards();
  safeguards.skipped = std::move(*skipped);
  follow_decisions(ahead.decisions, log, is_alone(ahead, opened) ? log.last_index() : log.recovered().known_committed(),
                   safeguards);
  if (surroundings.trace_files == nullptr) return BegunTrace{.inherited = log.last_index()};
  files::FileSystem& real = *surroundings.trace_files;
  auto interruption = find_interruption(real, options.data_dir, log, checkpoint, safeguards.skipped);
  if (interruption && safeguards.fails(interruption->command.entry)) interruption.reset();
  BegunTrace begun = begin_trace(real, options, std::move(interruption), surroundings.boot, log.last_index());
  safeguards.trace = begun.trace;
  return begun;
}

/// Redoing and replaying entries yields the records that the last run has not written.
Result<void> begin_journal(const Surroundings& surroundings, const Options& options, Opened& opened) {
  if (options.journal_dir.empty() && !awaits_archive(surroundings.files, options, *opened.store)) return {};
  return attach_journal(surroundings, options, opened.identity, *opened.store, *opened.log).map([&](auto journal) {
    opened.journal = std::move(journal);
  });
}

/// Returns the database to where the last run has left it. Returns false if the records do not fit the database or the digests in
/// the Raft log. They are void then, and the start must begin again.
Result<bool> redo_records(files::FileSystem& files, const Options& options, Opened& opened, Index last) {
  if (opened.store->disk().damage()) return true;
  const auto redone =
      redo(options, *opened.store, *opened.log, *opened.redo_log, last, spooling_to(opened.journal.get()));
  if (redone) return true;
  const Error& error = redone.error();
  if (state::lacks_space(error) || error == Errc::io_error || error == Errc::shutting_down) return fail(error);
  log_line(options.log_sink, LogLevel::warning, "the redo log cannot be used, so the commands run again: {}",
           error.message());
  return void_redo_log(files, options.data_dir).map([] { return false; });
}

/// This program may be unable to run the commands whose effects it has redone, so a power loss must not take it back before them.
Result<void> checkpoint_redone(Opened& opened) {
  if (opened.store->disk().damage()) return {};  // the last checkpoint may still be sound
  spooling_to(opened.journal.get())(true);
  const auto done = opened.log->sync().and_then([&] { return opened.store->disk().checkpoint(); });
  return !done && state::lacks_space(done.error()) ? Result<void>() : done;  // the running member tries again
}

/// A start whose program is refused does not get here. The identity remembers only the newest runs, and a supervisor may repeat
/// such a start very often.
Result<void> begin_next_run(const Surroundings& surroundings, const Options& options, Opened& opened) {
  datadir::begin_run(opened.identity, surroundings.session);
  pass_on_redo_log(surroundings.files, options, opened.identity);
  return datadir::write_identity(surroundings.files, identity_path(options.data_dir), opened.identity);
}

/// Returns whether the member waits for a copy, because its data is damaged or was outvoted. No command may run on it.
Result<bool> fence_wrong_data(files::FileSystem& files, const Options& options, Started& started) {
  const auto damage = started.store->disk().damage();
  const auto outvoted = files.exists(state::divergence_marker(started.directory->path()));
  if (!outvoted) return fail(outvoted.error());
  if (!damage && !*outvoted) return false;
  if (auto restored = restore_core(options, started); !restored) return fail(restored.error());
  if (started.store->was_removed(started.identity.node_id)) return fail(removed(options.data_dir));
  if (damage) started.store->disk().record_damage(*damage);  // the next start may not verify a file of this size
  if (!started.newest_configuration().has_other_voters(started.identity.node_id)) {
    if (damage) return fail(state::with_advice(*damage, started.directory->path()));
    return fail(outvoted_alone(options.data_dir));
  }
  started.store->fence(Errc::diverged);
  started.was_outvoted = !damage;
  started.needs_copy = Error(Errc::diverged, damage ? damaged_database(*damage) : std::string(outvoted_before));
  return true;
}

/// Removes the records that do not continue the database, or are not those of the log's entries. The others are votes.
Result<void> keep_pending_records(Started& started) {
  state::StateMachine& machine = started.store->machine();
  machine.follow_failures();
  Index next = started.store->applied_index().next();
  while (next <= std::min(machine.recorded_through(), started.log->last_index())) {
    const auto entries = started.log->read(next, restore_bytes);
    if (!entries) return fail(entries.error());
    const std::size_t count = entries->empty() ? 0 : machine.records_of(*entries).size();
    if (count == 0) break;
    next = next + count;
  }
  machine.forget_from(next);
  return {};
}

/// Finds the entry that this run must not begin. One with a record has returned before, so it is only redone.
void hold_back(const Options& options, const Guarded& guarded, Started& started) {
  const state::StateMachine& machine = started.store->machine();
  const Index voted = std::max({machine.applied_index(), machine.recorded_through(), newest_mark(*started.log).index});
  const auto is_open = [&](const state::EntryId& id) { return id.index > voted && !machine.safeguards().fails(id); };
  Index& held = started.inherited.held;
  if (const auto& crashing = guarded.trace.crashing; crashing && is_open(*crashing)) held = crashing->index;
  for (const state::Decision& request : guarded.ahead.decisions) {
    const bool is_unwanted = request.kind == state::Decision::Kind::abstain && !request.skipped.empty();
    if (is_unwanted && is_open(request.skipped.front()) && (!held || request.entry < held)) held = request.entry;
  }
  if (held) {
    log_line(options.log_sink, LogLevel::warning,
             "this member does not run entry {} again. It fails unless a majority of the voters has run it",
             held.value);
  } else if (guarded.trace.suspect > voted && guarded.ahead.members.has_other_voters(started.identity.node_id)) {
    // The others may have made that entry fail, and this member learns of it only once it runs.
    started.inherited.postponed = guarded.trace.suspect;
  }
  // If the entry hangs again, `flotilla skip` must be able to reach this member.
  if (guarded.trace.interrupted > voted && !options.listen.empty())
    started.inherited.interrupted = guarded.trace.interrupted;
}

/// A power loss can take the newest records and marks with it. So the member may have voted for, and even published, any entry
/// that it had before its machine last started.
void inherit(const Options& options, const BegunTrace& trace, Started& started) {
  Inherited& inherited = started.inherited;
  const Index last = started.log->last_index();
  inherited.mark = newest_mark(*started.log);
  inherited.unsure_through = started.has_all_records ? std::min(trace.inherited, last) : last;
  inherited.readable_from = Index{1};
  if (started.newest_configuration().has_other_voters(started.identity.node_id)) {
    inherited.is_confirmed = !started.was_outvoted && !options.accept_changed_replay &&
                             !state::earlier::may_be_unconfirmed(*started.store->machine().nodes());
    inherited.readable_from = std::max(inherited.readable_from, inherited.mark.index);
    if (started.restored.base_index > started.restored.applied_index)
      inherited.readable_from =
          std::max(inherited.readable_from, std::min(started.restored.base_index, trace.inherited));
    for (const raft::Entry& entry : started.restored.entries) {
      if (entry.type == raft::EntryType::command && entry.index <= trace.inherited)
        inherited.readable_from = std::max(inherited.readable_from, entry.index);
    }
  }
  started.was_interrupted = trace.was_interrupted;
  started.store->machine().serve(started.identity.node_id);
  started.store->set_readable_from(inherited.is_confirmed ? inherited.readable_from : state::Store::never);
}

/// Applies the entries up to `last`. If this program cannot, and another member can help, it sets `needs_copy`.
Result<void> replay_published(const Options& options, Index last, Started& started) {
  const Index checked = started.store->applied_index();
  if (auto fits = last > checked ? finish_program_check(started) : Result<void>(); !fits) return fail(fits.error());
  const auto done = replay(options, *started.store, *started.log, last, spooling_to(started.journal.get()));
  const bool needs_copy = !done && (done.error() == Errc::diverged || done.error() == Errc::unknown_command);
  if (!done && !needs_copy) return fail(done.error());
  if (started.store->was_removed(started.identity.node_id)) return fail(removed(options.data_dir));
  if (auto restored = restore_core(options, started); !restored) return fail(restored.error());
  if (needs_copy) {
    const bool diverged = done.error() == Errc::diverged;
    if (!started.newest_configuration().has_other_voters(started.identity.node_id)) {
      if (const auto damage = started.store->disk().damage())
        return fail(state::with_advice(*damage, started.directory->path()));
      return fail(diverged ? done.error() : start_old_program(done.error()));
    }
    started.store->fence(diverged ? Errc::diverged : Errc::unknown_command);
    started.needs_copy = done.error();
    return {};
  }
  return last > checked ? check_replayed(started) : Result<void>();
}

}  // namespace

Result<Guarded> guard(const Start& start, Opened opened) {
  const Options& options = start.options;
  auto ahead = look_ahead(*opened.log, opened.store->applied());
  if (!ahead) return fail(ahead.error());
  auto trace = set_safeguards(start.surroundings, options, *ahead, opened);
  if (!trace) return fail(trace.error());
  if (auto begun = begin_journal(start.surroundings, options, opened); !begun) return fail(begun.error());
  // The replay can take checkpoints, and it can add consumers.
  if (auto kept = check_journal_continues(start.surroundings.files, options, *opened.store); !kept)
    return fail(kept.error());
  return Guarded{std::move(opened), std::move(*trace), std::move(*ahead)};
}

Result<std::optional<Redone>> redo_last_run(const Start& start, Guarded guarded) {
  Opened& opened = guarded.opened;
  const Index checkpoint = opened.store->applied_index();
  if (opened.has_records) {
    const auto fitted =
        redo_records(start.surroundings.files, start.options, opened, last_to_publish(guarded.ahead, opened));
    if (!fitted) return fail(fitted.error());
    if (!*fitted) return std::optional<Redone>();
    if (auto fits = check_program(opened, start.options, start.surroundings.deferred_rows_min); !fits)
      return fail(fits.error());
  }
  return std::optional(Redone{std::move(guarded), checkpoint});
}

Result<Started> catch_up(const Start& start, Redone redone) {
  files::FileSystem& files = start.surroundings.files;
  const Options& options = start.options;
  const Guarded& guarded = redone.guarded;
  Started started{std::move(redone.guarded.opened)};
  if (auto begun = started.is_new ? Result<void>() : begin_next_run(start.surroundings, options, started); !begun)
    return fail(begun.error());
  started.store->keep_redo_log(started.redo_log);
  started.store->disk().limit_redo_log(options, guarded.ahead.members.ids().size() > 1);
  if (auto kept = keep_pending_records(started); !kept) return fail(kept.error());
  const auto fenced = fence_wrong_data(files, options, started);
  if (!fenced) return fail(fenced.error());
  const bool has_redone = started.store->applied_index() > redone.checkpoint;
  if (!*fenced) {
    hold_back(options, guarded, started);
    Index last = last_to_publish(guarded.ahead, started);
    for (const Index left : {started.inherited.held, started.inherited.interrupted})
      last = left ? std::min(last, left.previous()) : last;
    if (auto done = replay_published(options, last, started); !done) return fail(done.error());
  }
  inherit(options, guarded.trace, started);
  if (started.needs_copy) return started;
  if (auto kept = check_journal_continues(files, options, *started.store); !kept) return fail(kept.error());
  if (auto kept = has_redone ? checkpoint_redone(started) : Result<void>(); !kept) return fail(kept.error());
  update_journal_marker(files, options);
  return started;
}

}  // namespace flotilla::datadir
