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

#include "base/command_label.hpp"
#include "base/log_sink.hpp"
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
              "the command depends on more than its arguments and its transaction. None of the changed results was "
              "kept. If the command uses something that the program sets up only after it opens the database, set "
              "that up first. If it was changed, start the program that ran here before. In the new one, keep the "
              "old function, and register the changed one as a new version (Commands::add). If that is impossible, "
              "the option accept_changed_replay accepts the new results. If a command fails now, that discards its "
              "acknowledged writes. In rare cases, an unchanged command had read a damaged value. If that has "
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

}  // namespace

Result<void> replay(const Options& options, state::Store& store, log::Log& log, Index last,
                    const std::function<void(bool)>& pause) {
  const Index first = store.applied().index.next();
  if (last < first) return {};
  const std::uint64_t count = last - first + 1;
  if (count >= long_replay) log_line(options.log_sink, LogLevel::info, "replaying {} entries of the log", count);
  state::ReplayCheck& check = store.replay_check();
  if (!options.accept_changed_replay) check = state::ReplayCheck(log.recovered().marks);
  std::uint64_t growth = state::growth_allowed(store, options);
  std::optional<Index> released_at;
  const auto checkpoint = [&] {
    pause(true);
    return store.checkpoint();
  };
  Pace pace(options, first, last);
  for (Index next = first; next <= last;) {
    const auto entries = read(log, next, last);
    if (!entries) return fail(entries.error());
    next = entries->back().index.next();
    for (std::span<const raft::Entry> rest(*entries); !rest.empty();) {
      if (options.cancel_open && options.cancel_open()) return fail(Errc::shutting_down, "the replay was cancelled");
      // Takes checkpoints on the way, so that a very long log does not make the database file grow without limit. If a
      // command has changed, its results must not get into a checkpoint, because the old program could not undo them.
      if (store.grown_bytes() > 2 * growth && check.confirms(store.applied().index)) {
        if (auto synced = log.sync(); !synced) return synced;
        if (auto done = checkpoint(); !done) return done;
        growth = state::growth_allowed(store, options);
      }
      pause(false);
      const Index before = store.applied().index;
      const Index end = check.last_mark(before, rest[pace.batch_of(rest) - 1].index);
      auto applied = store.apply(rest.first(end - before));
      if (!applied && applied.error() == Errc::diverged) return fail(diverged(log, check.differing()));
      // A running member would get the pages that the last entries have freed, so this must get them too.
      const bool may_checkpoint = check.confirms(before) || before == store.last_checkpoint().index;
      if (!applied && applied.error() == Errc::map_full && may_checkpoint && released_at != before) {
        released_at = before;
        const auto done = log.sync().and_then([&] { return store.release_pages(); });
        if (auto saved = done.and_then(checkpoint); !saved) return saved;
        continue;
      }
      if (!applied) return fail(applied.error());
      // apply() may stop after a part of the batch. If the disk is full, the next call then returns the error.
      rest = rest.subspan(store.applied().index - before);
      pace.reached(store.applied().index);
    }
  }
  check = {};
  // The next start then does not compare the new results with the old ones.
  if (options.accept_changed_replay) return log.sync().and_then(checkpoint);
  return {};
}

}  // namespace flotilla::datadir
