#include "datadir/replay.hpp"

#include <algorithm>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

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
  return {
      Errc::diverged,
      fmt::format("{} no longer has the same effect as when it first ran: this program has changed the command {}, or "
                  "the command depends on more than its arguments and its transaction. None of the changed results was "
                  "kept. If the command uses something that the program sets up only after it opens the database, set "
                  "that up first. If it was changed, start the program that ran here before. In the new one, keep the "
                  "old function, and register the changed one as a new version (Commands::add). If that is impossible, "
                  "the option accept_changed_replay accepts the new results. If a command fails now, that discards its "
                  "acknowledged writes. In rare cases, an unchanged command had read a damaged value. If that has "
                  "happened, and `flotilla doctor` calls the directory sound, the option is the remedy too",
                  exact ? fmt::format("entry {} of the log", range.first.value)
                        : fmt::format("one of the entries {} to {} of the log", range.first.value, range.last.value),
                  name_commands(log, range))};
}

}  // namespace

Result<void> replay(const Options& options, state::Store& store, log::Log& log, Index last) {
  const Index first = store.applied().index.next();
  if (last < first) return {};
  const std::uint64_t count = last - first + 1;
  if (count >= long_replay) log_line(options.log_sink, LogLevel::info, "replaying {} entries of the log", count);
  state::ReplayCheck& check = store.replay_check();
  if (!options.accept_changed_replay) check = state::ReplayCheck(log.recovered().marks);
  std::uint64_t growth = state::growth_allowed(store, options);
  std::optional<Index> released_at;
  for (Index next = first; next <= last;) {
    const auto entries = read(log, next, last);
    if (!entries) return fail(entries.error());
    next = entries->back().index.next();
    for (std::span<const raft::Entry> rest(*entries); !rest.empty();) {
      // Takes checkpoints on the way, so that a very long log does not make the database file grow without limit. If a
      // command has changed, its results must not get into a checkpoint, because the old program could not undo them.
      if (store.grown_bytes() > 2 * growth && check.confirms(store.applied().index)) {
        if (auto synced = log.sync(); !synced) return synced;
        if (auto done = store.checkpoint(); !done) return done;
        growth = state::growth_allowed(store, options);
      }
      const Index before = store.applied().index;
      const Index end = check.last_mark(before, rest[std::min(rest.size(), options.batch_entries_max) - 1].index);
      auto applied = store.apply(rest.first(end - before));
      if (!applied && applied.error() == Errc::diverged) return fail(diverged(log, check.differing()));
      // A running member would get the pages that the last entries have freed, so this must get them too.
      const bool may_checkpoint = check.confirms(before) || before == store.last_checkpoint().index;
      if (!applied && applied.error() == Errc::map_full && may_checkpoint && released_at != before) {
        released_at = before;
        const auto done = log.sync().and_then([&] { return store.release_pages(); });
        if (auto saved = done.and_then([&] { return store.checkpoint(); }); !saved) return saved;
        continue;
      }
      if (!applied) return fail(applied.error());
      // apply() may stop after a part of the batch. If the disk is full, the next call then returns the error.
      rest = rest.subspan(store.applied().index - before);
    }
    if (count >= long_replay) {
      log_line(options.log_sink, LogLevel::info, "replayed {} of {}", next - first, count);
    }
  }
  check = {};
  // The next start then does not compare the new results with the old ones.
  if (options.accept_changed_replay) return log.sync().and_then([&] { return store.checkpoint(); });
  return {};
}

}  // namespace flotilla::datadir
