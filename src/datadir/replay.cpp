#include "datadir/replay.hpp"

#include <algorithm>
#include <chrono>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "base/log_sink.hpp"
#include "commands/command_label.hpp"
#include "datadir/changed_calls.hpp"
#include "state/apply/replay_check.hpp"
#include "state/values/payload.hpp"

namespace flotilla::datadir {
namespace {

constexpr std::size_t replay_bytes = 16u << 20;
constexpr std::uint64_t long_replay = 100'000;
/// An error names at most this many commands.
constexpr std::size_t names_max = 8;

/// Returns entries from `first` on, but none after `last`.
Result<std::vector<raft::Entry>> read(log::Log& log, Index first, Index last) {
  auto entries = log.read(first, replay_bytes);
  if (!entries) return entries;
  if (entries->empty()) return fail(Errc::damaged, fmt::format("entry {} is missing in the log", first.value));
  while (entries->back().index > last) entries->pop_back();
  return entries;
}

/// Names the commands of these entries.
std::string name_commands(log::Log& log, const state::ReplayCheck::Range& range) {
  std::set<std::string> names;
  const auto entries = read(log, std::max(range.first, log.first_index()), range.last);
  if (!entries) return "unknown";
  for (const raft::Entry& entry : *entries) {
    state::CommandPayload command;
    const bool is_command = entry.type == raft::EntryType::command;
    if (is_command && state::decode_command(entry.payload.view(), command)) names.emplace(command.name);
    if (names.size() == names_max) break;
  }
  return names.empty() ? "of an earlier entry" : fmt::format("'{}'", fmt::join(names, "', '"));
}

Error diverged(log::Log& log, const state::ReplayCheck::Range& range) {
  const bool exact = range.first == range.last;
  const std::string names = name_commands(log, range);
  const bool has_step = names.find(fmt::format("'{}", schema_command)) != std::string::npos;
  return {Errc::diverged,
          fmt::format(
              "{} no longer has the same effect as when it first ran: this program has changed the command {}, or "
              "the command depends on more than its arguments and its transaction. The redo log does not have that "
              "entry, as after "
              "a power loss. None of the changed results was "
              "kept. If the command uses something that the program sets up only after it opens the database, set "
              "that up first. If it was changed, start the program that ran here before. In the new one, keep the "
              "old function, and register the changed one as a new version (Commands::add). If that is impossible, "
              "the option accept_changed_replay accepts the new results. If a command fails now, that discards its "
              "acknowledged writes. In rare cases, damage had hidden a row from an unchanged command. If that has "
              "happened, and `flotilla doctor` calls the directory sound, the option is the remedy too{}",
              exact ? fmt::format("entry {} of the log", range.first.value)
                    : fmt::format("one of the entries {} to {} of the log", range.first.value, range.last.value),
              names,
              has_step ? ". If you have corrected a layout or an index, start the previous program once and close it"
                       : ". An edited function of an index or a rule also changes the commands that write to its "
                         "table: give that a new name instead")};
}

/// Logs how far a replay is, and keeps its batches short if somebody may cancel it.
class Pace {
 public:
  Pace(const Options& options, Index first, Index last) : options_(options), first_(first), last_(last) {}

  /// Returns how many of these entries the next batch may have.
  std::size_t batch_of(std::span<const raft::Entry> rest) const {
    if (!options_.cancel_open) return std::min(rest.size(), options_.batch_entries_max);
    // Entries that came far apart may be slow ones, even if those before them were fast.
    constexpr std::uint64_t span_max = 1'000'000;  // microseconds of log time
    rest = rest.first(std::min(rest.size(), entries_));
    const auto is_near = [&](const raft::Entry& entry) { return entry.time <= rest.front().time + span_max; };
    return static_cast<std::size_t>(std::ranges::find_if_not(rest, is_near) - rest.begin());
  }

  void reached(Index applied) {
    const Clock::time_point now = Clock::now();
    const bool was_quick = now - std::exchange(batch_begun_, now) < batch_time_max;
    entries_ = std::clamp<std::size_t>(was_quick ? 2 * entries_ : entries_ / 4, 1, options_.batch_entries_max);
    if (now - reported_ < report_interval) return;
    reported_ = now;
    log_line(options_.log_sink, LogLevel::info, "replayed {} of {} entries of the log", applied.next() - first_,
             last_.next() - first_);
  }

 private:
  using Clock = std::chrono::steady_clock;
  static constexpr std::chrono::milliseconds batch_time_max{100};
  static constexpr std::chrono::seconds report_interval{2};

  const Options& options_;
  const Index first_;
  const Index last_;
  std::size_t entries_ = 1;
  Clock::time_point batch_begun_ = Clock::now();
  Clock::time_point reported_ = batch_begun_;
};

/// Applies entries in batches, with checkpoints on the way.
class Replayer {
 public:
  Replayer(const Options& options, state::Store& store, log::Log& log, Index last,
           const std::function<void(bool)>& pause)
      : options_(options),
        store_(store),
        log_(log),
        pause_(pause),
        growth_(store.disk().growth_allowed(options)),
        pace_(options, store.applied().index.next(), last) {}

  /// Runs the commands of the entries, unless `records` has what each one did.
  Result<void> apply(std::span<const raft::Entry> entries, std::span<const state::RedoRecord> records = {}) {
    const state::ReplayCheck& check = store_.machine().replay_check();
    while (!entries.empty()) {
      if (options_.cancel_open && options_.cancel_open()) return fail(Errc::shutting_down, "the replay was cancelled");
      // Takes checkpoints on the way, so that a very long log does not make the database file grow without limit. If a
      // command has changed, its results must not get into a checkpoint, because the old program could not undo them.
      if (store_.disk().grown_bytes() > 2 * growth_ && check.confirms(store_.applied().index)) {
        if (auto done = log_.sync().and_then([&] { return checkpoint(); }); !done) return done;
        growth_ = store_.disk().growth_allowed(options_);
      }
      pause_(false);
      const Index before = store_.applied().index;
      const std::size_t count = check.last_mark(before, entries[pace_.batch_of(entries) - 1].index) - before;
      const Result<void> applied = records.empty() ? store_.apply(entries.first(count)).map([](const auto&) {})
                                                   : store_.redo(entries.first(count), records.first(count));
      // A running member would get the pages that the last entries have freed, so this must get them too.
      const bool may_checkpoint = check.confirms(before) || before == store_.disk().last_checkpoint().index;
      if (!applied && applied.error() == Errc::map_full && may_checkpoint && released_at_ != before) {
        released_at_ = before;
        const auto done = log_.sync().and_then([&] { return store_.disk().release_pages(); });
        if (auto saved = done.and_then([&] { return checkpoint(); }); !saved) return saved;
        continue;
      }
      if (!applied) return applied;
      // apply() may stop after a part of the batch. If the disk is full, the next call then returns the error.
      entries = entries.subspan(store_.applied().index - before);
      if (!records.empty()) records = records.last(entries.size());
      if (changed_calls) changed_calls->committed(store_.applied().index);
      pace_.reached(store_.applied().index);
    }
    return {};
  }

  Result<void> checkpoint() {
    pause_(true);
    return store_.disk().checkpoint();
  }

  std::optional<ChangedCalls> changed_calls;

 private:
  const Options& options_;
  state::Store& store_;
  log::Log& log_;
  const std::function<void(bool)>& pause_;
  std::uint64_t growth_;
  std::optional<Index> released_at_;
  Pace pace_;
};

Result<void> replay_entries(Replayer& replayer, const state::Store& store, log::Log& log, Index last) {
  while (store.applied().index < last) {
    const auto entries = read(log, store.applied().index.next(), last);
    if (!entries) return fail(entries.error());
    if (auto applied = replayer.apply(*entries); !applied) return applied;
  }
  return {};
}

}  // namespace

Result<void> redo(const Options& options, state::Store& store, log::Log& log, const state::RedoLog& redo_log,
                  Index last, const std::function<void(bool)>& pause) {
  store.machine().replay_check() = state::ReplayCheck(log.recovered().marks);
  const auto may_redo = [&](const raft::Entry& entry, const state::RedoRecord& record) {
    // The other members skip this entry too, so a record from before that decision must not count.
    const bool contradicts_skip = record.effects.code != static_cast<std::uint16_t>(Errc::command_failed) &&
                                  !record.is_decided &&
                                  store.machine().safeguards().skipped.contains(state::id_of(entry));
    return record.belongs_to(entry) && !contradicts_skip;
  };
  Replayer replayer(options, store, log, last, pause);
  state::RedoSegment segment;
  std::vector<raft::Entry> read_ahead;
  std::span<const raft::Entry> entries;
  for (Index next = store.applied().index.next(); next <= last; next = store.applied().index.next()) {
    if (next - segment.first >= segment.records.size()) segment = redo_log.read(next);
    if (next - segment.first >= segment.records.size()) break;
    if (entries.empty()) {
      auto more = read(log, next, last);
      if (!more) return fail(more.error());
      entries = read_ahead = std::move(*more);
    }
    const auto records = std::span(segment.records).subspan(next - segment.first);
    const auto count =
        static_cast<std::size_t>(std::ranges::mismatch(entries, records, may_redo).in1 - entries.begin());
    if (count == 0) break;
    if (auto redone = replayer.apply(entries.first(count), records.first(count)); !redone) return redone;
    entries = entries.subspan(count);
  }
  store.machine().replay_check() = {};
  return {};
}

Result<void> replay(const Options& options, state::Store& store, log::Log& log, Index last,
                    const std::function<void(bool)>& pause) {
  const state::Applied& applied = store.applied();
  if (last <= applied.index) return {};
  const std::uint64_t count = last - applied.index;
  if (count >= long_replay) log_line(options.log_sink, LogLevel::info, "replaying {} entries of the log", count);
  Replayer replayer(options, store, log, last, pause);
  state::ReplayCheck& check = store.machine().replay_check();
  if (options.accept_changed_replay) {
    replayer.changed_calls.emplace(options.log_sink, log.recovered().marks, DigestAt{applied.index, applied.digest});
    check = state::ReplayCheck::observing(std::bind_front(&ChangedCalls::ran, &*replayer.changed_calls));
  } else {
    check = state::ReplayCheck(log.recovered().marks);
  }
  Result<void> done = replay_entries(replayer, store, log, last);
  if (!done && done.error() == Errc::diverged) done = fail(diverged(log, check.differing()));
  if (done || options.accept_changed_replay) check = {};
  if (!done || !options.accept_changed_replay) return done;
  replayer.changed_calls->finish();
  // The next start then does not compare the new results with the old ones.
  return log.sync().and_then([&] { return replayer.checkpoint(); });
}

}  // namespace flotilla::datadir
