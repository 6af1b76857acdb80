// The phases of a start that lock a directory and open what it has.
#include <algorithm>
#include <utility>

#include "base/build_id.hpp"
#include "base/log_sink.hpp"
#include "datadir/conversion.hpp"
#include "datadir/layout.hpp"
#include "datadir/other_databases.hpp"
#include "datadir/phases.hpp"
#include "datadir/plan.hpp"
#include "datadir/program_check.hpp"
#include "datadir/redo_owner.hpp"
#include "state/checkpoints/loaded.hpp"
#include "state/txn/environment.hpp"

namespace flotilla::datadir {
namespace {

state::buffer::Limits buffer_limits(const Surroundings& surroundings, const Options& options) {
  state::buffer::Limits limits{options.write_buffer_bytes.value_or(0),
                               options.state_bytes_max == 0 ? options.map_size : options.state_bytes_max,
                               options.disk_reserve_bytes};
  if (options.write_buffer_bytes) return limits;
  // A buffer delays checkpoints, so it stays in proportion to the limits that were chosen for restarts, the file and the log.
  constexpr std::uint64_t bytes_max = std::uint64_t{8} << 30;
  limits.bytes = std::min<std::uint64_t>({4 * std::min<std::uint64_t>(options.checkpoint_log_bytes, bytes_max / 4),
                                          options.checkpoint_growth_bytes / 2, options.log_bytes_max / 8});
  if (!surroundings.buffer.spare_memory) limits.bytes = 0;
  limits.automatic = surroundings.buffer;
  return limits;
}

/// Gives a member that was restored from a backup a cluster of its own, unless it can look for others with that backup.
Result<void> form_after_restore(const Surroundings& surroundings, const Options& options, Opened& opened) {
  const state::Applied& applied = opened.store->applied();
  if (!is_unformed(opened) || options.cluster.size() > 1 || !options.join.empty()) return {};
  // The identity comes first, because an entry must not belong to an id that other restored members have too.
  opened.identity.cluster_id = own_cluster(opened.identity);
  if (auto written = write_identity(surroundings.files, identity_path(options.data_dir), opened.identity); !written)
    return written;
  if (auto appended = append_only_voter(*opened.log, opened.identity.node_id, applied.time); !appended) return appended;
  opened.log.reset();
  return open_log(surroundings, options).map([&](auto log) { opened.log = std::move(log); });
}

/// Commands may have read wrong values from such a database, so their records must not outlive it.
Result<void> void_records_of_wrong_data(files::FileSystem& files, const Options& options, const Opened& opened) {
  const std::filesystem::path database = opened.directory->path();
  for (const auto& marker : {state::damage_marker(database), state::divergence_marker(database)}) {
    const auto exists = files.exists(marker);
    if (!exists) return fail(exists.error());
    if (*exists) return void_redo_log(files, options.data_dir);
  }
  return {};
}

}  // namespace

Result<std::unique_ptr<log::Log>> open_log(const Surroundings& surroundings, const Options& options, bool creates) {
  return log::Log::open(surroundings.files, {.directory = log_path(options.data_dir),
                                             .segment_bytes = options.segment_bytes,
                                             .prepare_ahead = surroundings.prepare_ahead,
                                             .sync_each_group = options.durability == Durability::every_commit,
                                             .creates = creates});
}

Result<void> open_store(const Start& start, Opened& opened) {
  const Surroundings& surroundings = start.surroundings;
  const Options& options = start.options;
  const state::Directory& directory = *opened.directory;
  // Damage changes the results of commands too, and those must not be accepted.
  const std::uint64_t verify_bytes_max = options.accept_changed_replay ? ~std::uint64_t{0} : options.verify_bytes_max;
  auto store = state::Store::open({.directory = directory.path(),
                                   .map_size = options.map_size,
                                   .readers_max = options.readers_max,
                                   .feed_bytes_max = options.feed_bytes_max,
                                   .verify_bytes_max = verify_bytes_max,
                                   .log_sink = options.log_sink,
                                   .files = &surroundings.files,
                                   .durability = options.durability,
                                   .buffer = buffer_limits(surroundings, options),
                                   .checks_meanings = !options.accept_changed_schema},
                                  start.commands);
  if (!store && store.error() == Errc::damaged && options.accept_changed_replay)  // the next start must verify it too
    static_cast<void>(files::write_file_durably(surroundings.files, state::damage_marker(directory.path()), ""));
  if (!store) return fail(store.error());
  opened.store = std::move(*store);
  const state::RunNotes run{.build = build_id(options.build_id), .interpreter = options.interpreter};
  opened.program = std::make_unique<state::Program>(*opened.store,
                                                    state::Program::Settings{options.log_sink, options.build_id, run});
  return {};
}

Result<void> follow_snapshot(const Surroundings& surroundings, const Options& options, const state::Applied& applied,
                             std::unique_ptr<log::Log>& log) {
  const auto& recovered = log->recovered();
  if (recovered.hard_state.term < applied.term) {
    // The snapshot ends with an entry of this term, so the term has begun. This member has not voted in it.
    const log::Log::Write write{raft::HardState{applied.term, NodeId{}}, {}, Index{}};
    if (auto written = log->append({&write, 1}); !written) return written;
  }
  if (auto begun = log->reset(applied.index, applied.term); !begun) return begun;
  log.reset();
  auto opened = open_log(surroundings, options);  // recovers the log as every later start does
  if (!opened) return fail(opened.error());
  log = std::move(*opened);
  return {};
}

bool is_unformed(const Opened& opened) {
  return !opened.store->was_removed(opened.identity.node_id) &&
         datadir::is_unformed(opened.identity, opened.store->applied(), opened.log->last_index());
}

Result<Locked> lock_directory(const Start& start) {
  files::FileSystem& files = start.surroundings.files;
  const Options& options = start.options;
  if (auto apart = check_not_nested(options.data_dir); !apart) return fail(apart.error());
  if (auto made = make_durably(files, options.data_dir); !made) return fail(made.error());
  auto lock = DirectoryLock::take(options.data_dir, files);
  if (!lock) return fail(lock.error());
  auto [markers, findings] = check_markers(files, options.data_dir);
  if (!findings.empty()) return fail(findings.front().error);
  Locked locked{std::move(*lock), std::move(markers), std::nullopt};
  const auto identity =
      read_or_convert_identity(files, options, start.commands, start.surroundings.conversion_progress);
  if (!identity && identity.error() == Errc::not_found) return locked;
  if (!identity) return fail(identity.error());
  if (options.bootstrap) {
    log_line(options.log_sink, LogLevel::info, "{} already holds a member; Options::bootstrap is ignored",
             options.data_dir.string());
  }
  // A member that ended while it waited for its first cluster has promised nothing. Without a port, it would wait forever.
  if (!identity->cluster_id && locked.markers.expected_by.empty() && options.listen.empty()) {
    if (auto removed = files.remove(identity_path(options.data_dir)); !removed) return fail(removed.error());
    if (auto synced = files.sync_directory(options.data_dir); !synced) return fail(synced.error());
  } else {
    locked.identity = *identity;
  }
  return locked;
}

Result<Opened> open(const Start& start, Locked locked) {
  const Surroundings& surroundings = start.surroundings;
  const Options& options = start.options;
  files::FileSystem& files = surroundings.files;
  if (auto parts = check_parts(files, options.data_dir); !parts) return fail(parts.error());
  if (auto synced = sync_inherited_files(files, options.data_dir); !synced) return fail(synced.error());
  auto conversion = convert::convert_database(
      files,
      {.data_dir = options.data_dir, .log_sink = options.log_sink, .progress = surroundings.conversion_progress});
  if (!conversion) return fail(conversion.error());
  if (*conversion) start.conversion = std::move(*conversion);
  Opened opened{
      .lock = std::move(locked.lock), .markers = std::move(locked.markers), .identity = locked.identity.value()};
  // If this created a log in place of a lost one, the next start would accept it.
  auto log = open_log(surroundings, options, false);
  if (!log) return fail(log.error());
  opened.log = std::move(*log);
  if (auto held = check_not_emptied(opened.log->recovered(), options.data_dir); !held) return fail(held.error());
  const Index first = opened.log->recovered().first_index;
  if (auto linked = state::Directory::check_link(options.data_dir, first, files); !linked) return fail(linked.error());
  auto directory = state::Directory::open(options.data_dir, true, files);
  if (!directory) return fail(directory.error());
  opened.directory = std::make_unique<state::Directory>(std::move(*directory));
  // This comes first, because the store removes the marker of a damage that its checkpoint does not have.
  if (auto voided = void_records_of_wrong_data(files, options, opened); !voided) return fail(voided.error());
  if (auto done = open_store(start, opened); !done) return fail(done.error());
  opened.has_all_records = owns_redo_log(files, options, opened.identity);
  opened.redo_log = open_redo_log(files, options, opened.identity);
  opened.has_records = !opened.redo_log->is_empty() && opened.log->last_index() > opened.store->applied().index;
  if (auto fits = opened.has_records ? Result<void>() : check_program(opened, options, surroundings.deferred_rows_min);
      !fits)
    return fail(fits.error());

  const LogContinuity fit =
      check_log_continuity(opened.store->applied(), opened.store->disk().last_checkpoint().installed, *opened.log);
  if (fit.finding) return fail(fit.finding->error);
  if (fit.resets_log) {
    if (auto followed = follow_snapshot(surroundings, options, opened.store->applied(), opened.log); !followed)
      return fail(followed.error());
  }
  // Without entries, the id only says which cluster this member was about to enter.
  const ClusterId found = opened.log->last_index() ? opened.identity.cluster_id : ClusterId();
  if (auto same = check_cluster_id(options, found, is_unformed(opened)); !same) return fail(same.error());
  if (auto formed = form_after_restore(surroundings, options, opened); !formed) return fail(formed.error());
  // An interrupted compaction may have filled the disk. Otherwise, this waits until the start has succeeded.
  if (!check_room_to_start(options.data_dir) ||
      !files::check_room(files, options.data_dir, 0, options.disk_reserve_bytes)) {
    if (auto tidied = remove_other_databases(files, options, opened, false); !tidied) return fail(tidied.error());
  }
  return opened;
}

}  // namespace flotilla::datadir
