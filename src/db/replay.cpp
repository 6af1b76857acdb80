#include "flotilla/replay.hpp"

#include <random>
#include <utility>

#include <fmt/format.h>

#include "datadir/start.hpp"
#include "db/open/option_checks.hpp"
#include "db/threads/replay_thread.hpp"
#include "repair/history.hpp"
#include "repair/restore.hpp"
#include "repair/restored_access.hpp"

namespace flotilla {
namespace {

LogTime log_time(std::uint64_t microseconds) {
  return LogTime(std::chrono::microseconds(microseconds));
}

/// Makes the database in `directory`, so that a new log can begin after it.
Result<Replayed> make_database(repair::History& history, const std::filesystem::path& directory,
                               const Commands& commands, std::size_t map_size) {
  auto store = history.replay(directory, commands, true);
  if (!store) return fail(store.error());
  const state::Applied& applied = (*store)->applied();
  Replayed replayed{.index = applied.index, .time = log_time(applied.time), .next_time = {}, .digest = applied.digest};
  if (applied.index < history.committed()) {
    const auto next = history.entry(applied.index.next());
    if (!next) return fail(next.error());
    replayed.next_time = log_time(std::max(next->time, applied.time));
  } else {
    replayed.uncertain_entries = history.last_index() - applied.index;
  }
  if (auto saved = (*store)->disk().checkpoint(); !saved) return fail(saved.error());
  if (auto confirmed = history.confirm(**store); !confirmed) return fail(confirmed.error());
  // That has run later commands. Opening the database undoes them, so that the tools of LMDB do not show them.
  store->reset();
  store = state::Store::open(
      {.directory = directory, .map_size = map_size, .verify_bytes_max = 0, .may_map_less = true}, commands);
  if (!store) return fail(store.error());
  if (auto saved = (*store)->disk().checkpoint(); !saved) return fail(saved.error());
  state::Checkpoint checkpoint = (*store)->disk().last_checkpoint();
  store->reset();
  checkpoint.installed = true;
  if (auto written = state::write_checkpoint(directory, checkpoint, true); !written) return fail(written.error());
  return replayed;
}

Result<Replayed> replay_here(const ReplayOptions& options, const Commands& commands) {
  if (auto valid = commands.check(); !valid) return fail(valid.error());
  if (options.new_dir.empty()) return fail(Errc::invalid_argument, "ReplayOptions::new_dir is not set");
  auto history = repair::History::open(options);
  if (!history) return fail(history.error());
  if (db::is_inside(options.new_dir, options.member_dir)) {
    return fail(Errc::invalid_argument,
                fmt::format("{} is inside {}, which must not be changed; name another directory",
                            options.new_dir.string(), options.member_dir.string()));
  }
  std::random_device device;
  const datadir::Surroundings surroundings{.files = files::posix_file_system(),
                                           .random = (std::uint64_t{device()} << 32) | device(),
                                           .prepare_ahead = false};
  Replayed replayed;
  const auto make = [&](const std::filesystem::path& directory) -> Result<std::uint64_t> {
    auto made = make_database(**history, directory, commands, options.map_size);
    if (!made) return fail(made.error());
    replayed = *made;
    const bool omits_entries = replayed.index < (*history)->last_index();
    history->reset();  // it has the spool of the new directory open
    const auto amended =
        repair::RestoredAccess::of(surroundings.files, directory).and_then([&](repair::RestoredAccess access) {
          if (omits_entries) access.suspend();
          return access.apply(surroundings.files, options.new_dir, directory);
        });
    if (!amended) return fail(amended.error());
    return static_cast<std::uint64_t>(replayed.time.time_since_epoch().count());
  };
  if (auto made = repair::make_cluster(surroundings, options.new_dir, "replay", make); !made) return fail(made.error());
  return replayed;
}

}  // namespace

Result<Replayed> replay(const ReplayOptions& options, const Commands& commands) {
  return db::on_replay_thread([&] { return replay_here(options, commands); });
}

}  // namespace flotilla
