#include "datadir/start.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

#include <fmt/format.h>

#include "base/build_id.hpp"
#include "base/log_sink.hpp"
#include "base/random.hpp"
#include "datadir/conversion.hpp"
#include "datadir/interruption.hpp"
#include "datadir/journal_marker.hpp"
#include "datadir/journal_run.hpp"
#include "datadir/layout.hpp"
#include "datadir/other_databases.hpp"
#include "datadir/plan.hpp"
#include "datadir/program_check.hpp"
#include "datadir/redo_owner.hpp"
#include "datadir/replay.hpp"
#include "datadir/skip.hpp"
#include "journal/journal.hpp"
#include "log/format.hpp"
#include "log/synced_position.hpp"
#include "net/wire/address.hpp"
#include "state/apply/own_votes.hpp"
#include "state/checkpoints/loaded.hpp"
#include "state/lmdb/space.hpp"
#include "state/txn/environment.hpp"

namespace flotilla::datadir {
namespace {

constexpr std::size_t restore_bytes = 16u << 20;

std::uint64_t draw_id(Random& random) {
  return random.next() | 1;  // never 0
}

ClusterId draw_cluster_id(Random& random) {
  return {draw_id(random) >> 8,
          draw_id(random)};  // not one of the highest ids, because formation.cpp needs higher ones
}

Result<std::unique_ptr<log::Log>> open_log(const Surroundings& surroundings, const Options& options,
                                           bool creates = true) {
  return log::Log::open(surroundings.files, {.directory = log_path(options.data_dir),
                                             .segment_bytes = options.segment_bytes,
                                             .prepare_ahead = surroundings.prepare_ahead,
                                             .sync_each_group = options.durability == Durability::every_commit,
                                             .creates = creates});
}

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

Result<std::unique_ptr<state::Store>> open_store(const Surroundings& surroundings, const Options& options,
                                                 const state::Directory& directory, const Commands& commands) {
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
                                   .auto_migrate = options.auto_migrate},
                                  commands);
  if (!store && store.error() == Errc::damaged && options.accept_changed_replay)  // the next start must verify it too
    static_cast<void>(files::write_file_durably(surroundings.files, state::damage_marker(directory.path()), ""));
  return store;
}

Result<void> remove_files(files::FileSystem& files, const std::string& directory) {
  auto names = files.list(directory);
  if (!names) return fail(names.error());
  std::erase_if(*names, [&](const std::string& name) {  // the user's own
    return !log::segment_id(name) && !name.ends_with(".tmp") &&
           directory + "/" + name != log::synced_position_path(directory);
  });
  // Removes the newest segment first, so that an interruption leaves a log that only lacks its end. The synced
  // position, which every log has, is removed last.
  std::stable_partition(names->begin(), names->end(), [&](const std::string& name) {
    return directory + "/" + name == log::synced_position_path(directory);
  });
  // A killed start may have removed a segment, and a power loss must not bring it back without the files that follow.
  if (auto synced = files.sync_directory(directory); !synced) return synced;
  for (auto name = names->rbegin(); name != names->rend(); ++name) {
    if (auto removed = files.remove(directory + "/" + *name); !removed) return removed;
    if (auto synced = files.sync_directory(directory); !synced) return synced;
  }
  return {};
}

/// Removes what an interrupted first start has left in a directory without data/node: at most the first configuration
/// in the log, and an unused database.
Result<void> clear_unfinished(const Surroundings& surroundings, const Options& options) {
  files::FileSystem& files = surroundings.files;
  if (auto checked = check_unfinished(files, options.data_dir); !checked) return checked;
  const auto exists = files.exists(log_path(options.data_dir));
  if (!exists) return fail(exists.error());
  if (*exists) {
    if (auto removed = remove_files(files, log_path(options.data_dir)); !removed) return removed;
  }
  if (!options.journal_dir.empty()) {
    if (auto removed = files::remove_if_exists(files, options.data_dir / journal::spool_name); !removed) return removed;
  }
  return state::Directory::remove(options.data_dir, files);
}

/// Appends a committed entry that makes `id` the only voter. In an empty log, this is the first entry of a new cluster.
Result<void> append_only_voter(log::Log& log, NodeId id, std::uint64_t time) {
  raft::Configuration configuration;
  configuration.members.push_back({id, Address(), true});  // the address is recorded once this member listens
  const log::Log::Recovered& recovered = log.recovered();
  raft::Entry entry{.term = recovered.hard_state.term.next(),
                    .index = recovered.last_index.next(),
                    .type = raft::EntryType::configuration,
                    .time = time,
                    .payload = SharedBytes(raft::encode(configuration))};
  raft::seal(entry);
  const log::Log::Write write{raft::HardState{entry.term, id}, {&entry, 1}, entry.index};
  return log.append({&write, 1});
}

Result<Opened> start_new(const Surroundings& surroundings, const Options& options, const Commands& commands,
                         DirectoryLock lock) {
  files::FileSystem& files = surroundings.files;
  Random random(surroundings.random);
  const bool bootstraps =
      options.bootstrap || options.listen.empty() || (options.cluster.size() == 1 && !listens_first(options));
  if (options.cluster_id && (bootstraps || (options.join.empty() && options.cluster.size() < 2))) {
    return fail(
        Errc::wrong_cluster,
        fmt::format("{} holds no member of cluster {} (Options::cluster_id), and the options name no other member "
                    "to join. Nothing was changed. Check that its disk is mounted. For a new cluster, leave the id out",
                    options.data_dir.string(), options.cluster_id.text()));
  }
  if (!bootstraps && options.join.empty() && options.cluster.empty()) {
    return fail(Errc::not_bootstrapped,
                fmt::format("{} holds no member yet: set Options::cluster to the addresses of all "
                            "members, or Options::join to enter an existing cluster",
                            options.data_dir.string()));
  }
  if (auto cleared = clear_unfinished(surroundings, options); !cleared) return fail(cleared.error());
  Opened started{.lock = std::move(lock), .identity = {}, .log = {}, .directory = {}, .store = {}, .restored = {}};
  started.identity.node_id = NodeId{draw_id(random)};
  started.redo_log = open_redo_log(files, options, started.identity);
  datadir::begin_run(started.identity, surroundings.session);
  if (bootstraps) started.identity.cluster_id = draw_cluster_id(random);
  auto log = open_log(surroundings, options);
  if (!log) return fail(log.error());
  started.log = std::move(*log);
  if (bootstraps) {
    if (auto done = append_only_voter(*started.log, started.identity.node_id, 0); !done) return fail(done.error());
    started.log.reset();
    log = open_log(surroundings, options);  // recovers the log as every later start does
    if (!log) return fail(log.error());
    started.log = std::move(*log);
  }
  auto directory = state::Directory::create(options.data_dir, true, files);
  if (!directory) return fail(directory.error());
  started.directory = std::make_unique<state::Directory>(std::move(*directory));
  auto store = open_store(surroundings, options, *started.directory, commands);
  if (!store) return fail(store.error());
  started.store = std::move(*store);
  if (auto synced = files.sync_directory(options.data_dir.string()); !synced) return fail(synced.error());
  if (auto written = datadir::write_identity(files, identity_path(options.data_dir), started.identity); !written) {
    return fail(written.error());
  }
  pass_on_redo_log(files, options, started.identity);
  return started;
}

/// Resets the log to continue after an installed snapshot, which a crash has prevented before.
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

bool is_unformed(const Opened& started) {
  return !started.store->was_removed(started.identity.node_id) &&
         datadir::is_unformed(started.identity, started.store->applied(), started.log->last_index());
}

/// Gives a member that was restored from a backup a cluster of its own, unless it can look for others with that backup.
Result<void> form_after_restore(const Surroundings& surroundings, const Options& options, Opened& started) {
  const state::Applied& applied = started.store->applied();
  if (!is_unformed(started) || options.cluster.size() > 1 || !options.join.empty()) return {};
  // The identity comes first, because an entry must not belong to an id that other restored members have too.
  started.identity.cluster_id = own_cluster(started.identity);
  if (auto written = write_identity(surroundings.files, identity_path(options.data_dir), started.identity); !written)
    return written;
  if (auto appended = append_only_voter(*started.log, started.identity.node_id, applied.time); !appended)
    return appended;
  started.log.reset();
  return open_log(surroundings, options).map([&](auto log) { started.log = std::move(log); });
}

/// Commands may have read wrong values from such a database, so their records must not outlive it.
Result<void> void_records_of_wrong_data(files::FileSystem& files, const Options& options, const Opened& started) {
  const std::filesystem::path database = started.directory->path();
  for (const auto& marker : {state::damage_marker(database), state::divergence_marker(database)}) {
    const auto exists = files.exists(marker);
    if (!exists) return fail(exists.error());
    if (*exists) return void_redo_log(files, options.data_dir);
  }
  return {};
}

Result<Opened> start_again(const Surroundings& surroundings, const Options& options, const Commands& commands,
                           DirectoryLock lock, datadir::Identity identity) {
  files::FileSystem& files = surroundings.files;
  if (auto parts = check_parts(files, options.data_dir); !parts) return fail(parts.error());
  if (auto synced = sync_inherited_files(files, options.data_dir); !synced) return fail(synced.error());
  Opened started{
      .lock = std::move(lock), .identity = identity, .log = {}, .directory = {}, .store = {}, .restored = {}};
  // If this created a log in place of a lost one, the next start would accept it.
  auto log = open_log(surroundings, options, false);
  if (!log) return fail(log.error());
  started.log = std::move(*log);
  if (auto held = check_not_emptied(started.log->recovered(), options.data_dir); !held) return fail(held.error());
  if (const auto doubt = incomplete_log_warning(started.log->recovered(), options.data_dir)) {
    log_line(options.log_sink, LogLevel::warning, "{}", *doubt);
  }
  const Index first = started.log->recovered().first_index;
  if (auto linked = state::Directory::check_link(options.data_dir, first, files); !linked) return fail(linked.error());
  auto directory = state::Directory::open(options.data_dir, true, files);
  if (!directory) return fail(directory.error());
  started.directory = std::make_unique<state::Directory>(std::move(*directory));
  // This comes first, because the store removes the marker of a damage that its checkpoint does not have.
  if (auto voided = void_records_of_wrong_data(files, options, started); !voided) return fail(voided.error());
  auto store = open_store(surroundings, options, *started.directory, commands);
  if (!store) return fail(store.error());
  started.store = std::move(*store);
  started.redo_log = open_redo_log(files, options, started.identity);
  started.has_records = !started.redo_log->is_empty() && started.log->last_index() > started.store->applied().index;
  if (auto fits =
          started.has_records ? Result<void>() : check_program(started, options, surroundings.deferred_rows_min);
      !fits)
    return fail(fits.error());

  const LogContinuity fit =
      check_log_continuity(started.store->applied(), started.store->last_checkpoint().installed, *started.log);
  if (fit.finding) return fail(fit.finding->error);
  if (fit.resets_log) {
    if (auto followed = follow_snapshot(surroundings, options, started.store->applied(), started.log); !followed)
      return fail(followed.error());
  }
  // Without entries, the id only says which cluster this member was about to enter.
  const ClusterId found = started.log->last_index() ? started.identity.cluster_id : ClusterId();
  if (auto same = check_cluster_id(options, found, is_unformed(started)); !same) return fail(same.error());
  if (auto formed = form_after_restore(surroundings, options, started); !formed) return fail(formed.error());
  // An interrupted compaction may have filled the disk. Otherwise, this waits until the start has succeeded.
  if (!check_room_to_start(options.data_dir) ||
      !files::check_room(files, options.data_dir, 0, options.disk_reserve_bytes)) {
    if (auto tidied = remove_other_databases(files, options, started); !tidied) return fail(tidied.error());
  }
  return started;
}

Result<raft::Restored> restore(const Opened& started) {
  const state::Applied& applied = started.store->applied();
  log::Log& log = *started.log;
  const auto& recovered = log.recovered();
  raft::Restored restored{
      .hard_state = recovered.hard_state,
      .base_index = applied.index,
      .base_term = applied.term,
      .configuration = applied.configuration,
      .configuration_index = applied.configuration_index,
      .entries = {},
      .commit_index = std::max(applied.index, std::min(recovered.commit_index, recovered.last_index)),
      .applied_index = applied.index,
      .first_index = recovered.first_index,
      .time = applied.time,
      .older_terms = log.terms_until(applied.index)};
  if (is_unformed(started)) {
    restored.configuration = {};
    restored.configuration_index = {};
  }
  for (Index next = applied.index.next(); next <= recovered.last_index;) {
    auto entries = log.read(next, restore_bytes);
    if (!entries) return fail(entries.error());
    if (entries->empty()) return fail(Errc::damaged, fmt::format("entry {} is missing in the log", next.value));
    next = entries->back().index.next();
    restored.entries.insert(restored.entries.end(), std::make_move_iterator(entries->begin()),
                            std::make_move_iterator(entries->end()));
  }
  return restored;
}

}  // namespace

/// Opens the log of a member that does not run, so that it continues the database.
static Result<std::unique_ptr<log::Log>> continue_log(const Surroundings& surroundings,
                                                      const std::filesystem::path& data_dir) {
  Options options;
  options.data_dir = data_dir;
  const auto checkpoint = state::checkpoint_of(state_path(data_dir), surroundings.files);
  if (!checkpoint) return fail(checkpoint.error());
  auto log = open_log(surroundings, options);
  if (!log) return fail(log.error());
  if (*checkpoint && (*checkpoint)->installed) {
    const state::Applied applied{.index = (*checkpoint)->index, .term = (*checkpoint)->term};
    const auto anew = must_reset_log(applied, **log);
    if (!anew) return fail(anew.error());
    if (auto followed = *anew ? follow_snapshot(surroundings, options, applied, *log) : Result<void>(); !followed)
      return fail(followed.error());
  }
  return log;
}

Result<void> make_unformed(const Surroundings& surroundings, const std::filesystem::path& data_dir,
                           std::uint64_t origin) {
  if (const auto log = continue_log(surroundings, data_dir); !log) return fail(log.error());
  Random random(surroundings.random);
  const Identity identity{.cluster_id = {(origin | 0x100) >> 8, 0}, .node_id = NodeId{draw_id(random)}, .sessions = {}};
  return write_identity(surroundings.files, identity_path(data_dir), identity);
}

Result<void> make_only_voter(const Surroundings& surroundings, const std::filesystem::path& data_dir, Identity identity,
                             std::uint64_t time) {
  const auto log = continue_log(surroundings, data_dir);
  if (!log) return fail(log.error());
  Random random(surroundings.random);
  if (!identity.node_id) identity.node_id = NodeId{draw_id(random)};
  if (auto appended = append_only_voter(**log, identity.node_id, time); !appended) return appended;
  if (auto voided = void_redo_log(surroundings.files, data_dir); !voided) return voided;
  identity.cluster_id = draw_cluster_id(random);
  return write_identity(surroundings.files, identity_path(data_dir), identity);
}

namespace {

/// A caller may rely on what this member has computed in its last run, although this run cannot repeat that.
void stand_by_last_vote(const Opened& started) {
  const auto& marks = started.log->recovered().marks;
  if (!marks.empty() && marks.back().index > started.store->applied_index())
    started.store->votes().stand_by(marks.back());
}

/// Returns whether the member waits for a copy, because its data is damaged or was outvoted. No command may run on it.
Result<bool> fence_wrong_data(files::FileSystem& files, const Options& options, Opened& started) {
  const auto damage = started.store->damage();
  const auto outvoted = files.exists(state::divergence_marker(started.directory->path()));
  if (!outvoted) return fail(outvoted.error());
  if (!damage && !*outvoted) return false;
  auto restored = restore(started);
  if (!restored) return fail(restored.error());
  started.restored = std::move(*restored);
  if (started.store->was_removed(started.identity.node_id)) return fail(removed(options.data_dir));
  if (damage) started.store->record_damage(*damage);  // the next start may not verify a file of this size
  if (!started.newest_configuration().has_other_voters(started.identity.node_id)) {
    if (damage) return fail(state::with_advice(*damage, started.directory->path()));
    return fail(outvoted_alone(options.data_dir));
  }
  started.store->fence(Errc::diverged);
  started.was_outvoted = !damage;
  stand_by_last_vote(started);
  started.needs_copy = Error(Errc::diverged, damage ? damaged_database(*damage) : std::string(outvoted_before));
  return true;
}

/// A member tells the others its new address. If that is only the default, they would lose the one that they can reach.
Result<void> check_address(const Options& options, const Opened& started) {
  const Address& wanted = options.advertise.empty() ? options.listen : options.advertise;
  const raft::Configuration members = started.newest_configuration();
  const MemberInfo* const own = members.find(started.identity.node_id);
  if (own == nullptr || own->address.empty() || !members.has_other_voters(own->id) || !net::is_loopback(wanted))
    return {};
  const auto is_neighbor = [&](const Address& other) { return other != wanted && net::is_loopback(other); };
  if (std::ranges::any_of(members.members, net::is_loopback, &MemberInfo::address) ||
      std::ranges::any_of(options.cluster, is_neighbor) || std::ranges::any_of(options.join, is_neighbor))
    return {};
  return fail(
      Errc::invalid_argument,
      fmt::format("the other members know this one as {}, and cannot reach {}. Nothing is lost: set Options::listen "
                  "(--listen). If they are all on this machine now, name them in Options::cluster (--cluster)",
                  own->address, wanted));
}

/// Must come before the first command runs, because that may end the process.
Result<BegunTrace> set_safeguards(const Surroundings& surroundings, const Options& options, Opened& started) {
  files::FileSystem& files = surroundings.files;
  const Index checkpoint = started.store->applied().index;
  auto skipped = skip_at_start(files, options, *started.log, checkpoint);
  if (!skipped) return fail(skipped.error());
  state::Safeguards& safeguards = started.store->safeguards();
  safeguards.skipped = std::move(*skipped);
  if (surroundings.trace_files == nullptr) return BegunTrace();
  files::FileSystem& real = *surroundings.trace_files;
  auto interruption = find_interruption(real, options.data_dir, *started.log, checkpoint, safeguards.skipped);
  BegunTrace begun = begin_trace(real, options, std::move(interruption), surroundings.boot, started.log->last_index());
  safeguards.trace = begun.trace;
  return begun;
}

/// Must come before the replay, which yields the records that the last run has not written.
Result<void> begin_journal(const Surroundings& surroundings, const Options& options, Opened& started) {
  if (options.journal_dir.empty() && !awaits_archive(surroundings.files, options, *started.store)) return {};
  return attach_journal(surroundings, options, started.identity, *started.store, *started.log).map([&](auto journal) {
    started.journal = std::move(journal);
  });
}

/// Returns the database to where the last run has left it. Returns false if the records do not fit the database or the digests in
/// the Raft log. They are void then, and the start must begin again.
Result<bool> redo_last_run(files::FileSystem& files, const Options& options, Opened& started) {
  if (started.store->damage()) return true;
  const auto redone =
      redo(options, *started.store, *started.log, *started.redo_log, spooling_to(started.journal.get()));
  if (redone) return true;
  const Error& error = redone.error();
  if (state::lacks_space(error) || error == Errc::io_error || error == Errc::shutting_down) return fail(error);
  log_line(options.log_sink, LogLevel::warning, "the redo log cannot be used, so the commands run again: {}",
           error.message());
  return void_redo_log(files, options.data_dir).map([] { return false; });
}

/// This program may be unable to run the commands whose effects it has redone, so a power loss must not take it back before them.
Result<void> checkpoint_redone(Opened& started) {
  if (started.store->damage()) return {};  // the last checkpoint may still be sound
  spooling_to(started.journal.get())(true);
  const auto done = started.log->sync().and_then([&] { return started.store->checkpoint(); });
  return !done && state::lacks_space(done.error()) ? Result<void>() : done;  // the running member tries again
}

/// Comes after the checks of the program, because the identity remembers only the newest runs, and a supervisor may repeat a
/// refused start very often.
Result<void> begin_next_run(const Surroundings& surroundings, const Options& options, Opened& started) {
  datadir::begin_run(started.identity, surroundings.session);
  pass_on_redo_log(surroundings.files, options, started.identity);
  return datadir::write_identity(surroundings.files, identity_path(options.data_dir), started.identity);
}

Result<Opened> start_member(const Surroundings& surroundings, const Options& options, const Commands& commands) {
  files::FileSystem& files = surroundings.files;
  if (auto apart = check_not_nested(options.data_dir); !apart) return fail(apart.error());
  if (auto made = make_durably(files, options.data_dir); !made) return fail(made.error());
  auto lock = DirectoryLock::take(options.data_dir, files);
  if (!lock) return fail(lock.error());
  if (const auto findings = check_markers(files, options.data_dir); !findings.empty())
    return fail(findings.front().error);
  const auto identity = read_or_convert_identity(files, options, commands);
  if (!identity && !(identity.error() == Errc::not_found)) return fail(identity.error());
  if (identity && options.bootstrap) {
    log_line(options.log_sink, LogLevel::info, "{} already holds a member; Options::bootstrap is ignored",
             options.data_dir.string());
  }
  auto expected_by = read_expected(files, options.data_dir);
  if (!expected_by) return fail(expected_by.error());
  auto former_members = read_former_members(files, options.data_dir);
  if (!former_members) return fail(former_members.error());
  // A member that ended while it waited for its first cluster has promised nothing. Without a port, it would wait forever.
  const bool is_unused = identity && !identity->cluster_id && expected_by->empty() && options.listen.empty();
  if (is_unused) {
    if (auto removed = files.remove(identity_path(options.data_dir)); !removed) return fail(removed.error());
    if (auto synced = files.sync_directory(options.data_dir); !synced) return fail(synced.error());
  }
  const bool has_run = identity && !is_unused;
  auto started = has_run ? start_again(surroundings, options, commands, std::move(*lock), *identity)
                         : start_new(surroundings, options, commands, std::move(*lock));
  if (!started) return started;
  started->expected_by = std::move(*expected_by);
  started->former_members = std::move(*former_members);
  started->store->join_votes(started->identity.node_id, {build_id(options.build_id), options.confirm_answers},
                             votes_path(options.data_dir));
  const auto traced = set_safeguards(surroundings, options, *started);
  if (!traced) return fail(traced.error());
  if (auto begun = begin_journal(surroundings, options, *started); !begun) return fail(begun.error());
  // The replay can take checkpoints, and it can add consumers.
  if (auto kept = check_journal_continues(files, options, *started->store); !kept) return fail(kept.error());
  const Index checkpoint = started->store->applied_index();
  if (started->has_records) {
    const auto redone = redo_last_run(files, options, *started);
    if (!redone) return fail(redone.error());
    if (!*redone) {
      { const Opened closed = std::move(*started); }
      return start_member(surroundings, options, commands);
    }
    if (auto fits = check_program(*started, options, surroundings.deferred_rows_min); !fits) return fail(fits.error());
  }
  if (auto begun = has_run ? begin_next_run(surroundings, options, *started) : Result<void>(); !begun)
    return fail(begun.error());
  started->store->keep_redo_log(started->redo_log);
  const auto abstention = abstain_at_start(files, options, *started->store, *started->log, traced->crashing);
  if (!abstention) return fail(abstention.error());
  started->abstention = *abstention;
  const auto fenced = fence_wrong_data(files, options, *started);
  if (!fenced) return fail(fenced.error());
  if (*fenced) return started;
  const auto& recovered = started->log->recovered();
  // The others may have made that entry fail, and this member learns of it only once it runs.
  if (!*abstention && started->store->applied().configuration.has_other_voters(started->identity.node_id) &&
      traced->suspect > started->store->applied_index())
    started->postponed = traced->suspect;
  const Index left_out = *abstention ? (*abstention)->entry.index : started->postponed;
  const Index runnable = left_out ? left_out.previous() : recovered.last_index;
  Index last = std::min(recovered.known_committed(), runnable);
  const Index checked = started->store->applied_index();
  for (;;) {
    if (auto fits = last > checked ? finish_program_check(*started) : Result<void>(); !fits) return fail(fits.error());
    const auto done = replay(options, *started->store, *started->log, last, spooling_to(started->journal.get()));
    const bool needs_copy = !done && (done.error() == Errc::diverged || done.error() == Errc::unknown_command);
    if (!done && !needs_copy) return fail(done.error());
    if (started->store->was_removed(started->identity.node_id)) return fail(removed(options.data_dir));
    auto restored = restore(*started);
    if (!restored) return fail(restored.error());
    started->restored = std::move(*restored);
    if (needs_copy) {
      const bool diverged = done.error() == Errc::diverged;
      if (!started->newest_configuration().has_other_voters(started->identity.node_id)) {
        return fail(diverged ? done.error() : start_old_program(done.error()));
      }
      started->store->fence(diverged ? Errc::diverged : Errc::unknown_command);
      started->needs_copy = done.error();
      stand_by_last_vote(*started);
      return started;
    }
    if (started->store->applied_index() >= runnable || !started->is_alone()) break;
    last = runnable;  // the whole log of an only voter is committed
  }
  if (auto fits = last > checked ? check_replayed(*started) : Result<void>(); !fits) return fail(fits.error());
  if (auto kept = check_journal_continues(files, options, *started->store); !kept) return fail(kept.error());
  if (auto kept = checked > checkpoint ? checkpoint_redone(*started) : Result<void>(); !kept) return fail(kept.error());
  update_journal_marker(files, options);
  return started;
}

/// The commands in the log were accepted, so they get a larger map if they need one. A database that has used up most of
/// its reserve gets a new one, because removing data needs room too. Options::map_size still decides which commands are
/// accepted.
Result<Opened> start_with_room(const Surroundings& surroundings, const Options& options, const Commands& commands) {
  Options roomy = options;
  if (auto started = start_member(surroundings, options, commands)) {
    roomy.map_size = started->store->contents_bytes();
    if (roomy.map_size <= options.map_size + state::map_reserve(options.map_size) / 2) return started;
  } else if (started.error() == Errc::map_full) {
    roomy.map_size = 2 * options.map_size + (std::size_t{4} << 30);
  } else {
    return started;
  }
  log_line(options.log_sink, LogLevel::warning,
           "the database needs more room than Options::map_size gives. Until the next start, its file may grow to {} "
           "bytes. Remove data, or raise map_size (--map-size)",
           roomy.map_size + state::map_reserve(roomy.map_size));
  return start_member(surroundings, roomy, commands);
}

}  // namespace

Result<DataDir> start(const Surroundings& surroundings, const Options& options, const Commands& commands) {
  auto started = start_with_room(surroundings, options, commands);
  if (started) {
    if (auto reachable = check_address(options, *started); !reachable) return fail(reachable.error());
    if (auto tidied = remove_other_databases(surroundings.files, options, *started); !tidied)
      return fail(tidied.error());
    warn_about_other_databases(surroundings.files, options, *started);
    return DataDir(surroundings.files, options, std::move(*started));
  }
  if (started.error() == Errc::map_full) {
    return fail(Errc::map_full,
                fmt::format("the commands in the log need more room than Options::map_size gives ({}). "
                            "Nothing is lost: start again with a larger map_size (--map-size)",
                            started.error().message()),
                started.error());
  }
  if (started.error() != Errc::disk_full)
    return fail(state::Directory::with_other_database(started.error(), options.data_dir, surroundings.files));
  // A lack of file descriptors or memory has the same code.
  const auto room = check_room_to_start(options.data_dir);
  if (room) return fail(started.error());
  const Error full(Errc::disk_full, fmt::format("{} ({})", room.error().message(), started.error().message()),
                   started.error());
  return fail(with_room_of_others(full, surroundings.files, options.data_dir));
}

}  // namespace flotilla::datadir
