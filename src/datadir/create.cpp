// The first start in a directory, and the changes with which the tools give an existing one to a new cluster.
#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "base/random.hpp"
#include "datadir/layout.hpp"
#include "datadir/phases.hpp"
#include "datadir/plan.hpp"
#include "datadir/redo_owner.hpp"
#include "journal/journal.hpp"
#include "log/format.hpp"
#include "log/synced_position.hpp"
#include "state/checkpoints/loaded.hpp"
#include "state/values/payload.hpp"

namespace flotilla::datadir {
namespace {

std::uint64_t draw_id(Random& random) {
  return random.next() | 1;  // never 0
}

ClusterId draw_cluster_id(Random& random) {
  return {draw_id(random) >> 8,
          draw_id(random)};  // not one of the highest ids, because formation.cpp needs higher ones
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

/// Opens the log of a member that does not run, so that it continues the database.
Result<std::unique_ptr<log::Log>> continue_log(const Surroundings& surroundings,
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

}  // namespace

Result<void> append_only_voter(log::Log& log, NodeId id, std::uint64_t time, std::string_view command) {
  raft::Configuration configuration;
  configuration.members.push_back({id, Address(), true});  // the address is recorded once this member listens
  const log::Log::Recovered& recovered = log.recovered();
  raft::Entry entry{.term = recovered.hard_state.term.next(),
                    .index = recovered.last_index.next(),
                    .type = raft::EntryType::configuration,
                    .time = time,
                    .payload = SharedBytes(raft::encode(configuration))};
  raft::seal(entry);
  std::vector<raft::Entry> entries{entry};
  if (!command.empty()) {
    entries.push_back({.term = entry.term,
                       .index = entry.index.next(),
                       .type = raft::EntryType::command,
                       .time = time,
                       .payload = state::encode_command({}, 0, command, {})});
    raft::seal(entries.back());
  }
  const log::Log::Write write{raft::HardState{entry.term, id}, entries, entries.back().index};
  return log.append({&write, 1});
}

Result<Opened> create(const Start& start, Locked locked) {
  const Surroundings& surroundings = start.surroundings;
  const Options& options = start.options;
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
  if (bootstraps || (options.join.empty() && options.cluster.size() == 1)) {
    if (auto unused = check_archive_unused(surroundings.archive_files(), options); !unused) return fail(unused.error());
  }
  if (auto cleared = clear_unfinished(surroundings, options); !cleared) return fail(cleared.error());
  Opened opened{.lock = std::move(locked.lock), .markers = std::move(locked.markers), .is_new = true};
  opened.identity.node_id = NodeId{draw_id(random)};
  opened.redo_log = open_redo_log(files, options, opened.identity);
  datadir::begin_run(opened.identity, surroundings.session);
  if (bootstraps) opened.identity.cluster_id = draw_cluster_id(random);
  auto log = open_log(surroundings, options);
  if (!log) return fail(log.error());
  opened.log = std::move(*log);
  if (bootstraps) {
    if (auto done = append_only_voter(*opened.log, opened.identity.node_id, 0); !done) return fail(done.error());
    opened.log.reset();
    log = open_log(surroundings, options);  // recovers the log as every later start does
    if (!log) return fail(log.error());
    opened.log = std::move(*log);
  }
  auto directory = state::Directory::create(options.data_dir, true, files);
  if (!directory) return fail(directory.error());
  opened.directory = std::make_unique<state::Directory>(std::move(*directory));
  if (auto done = open_store(start, opened); !done) return fail(done.error());
  if (auto synced = files.sync_directory(options.data_dir.string()); !synced) return fail(synced.error());
  if (auto written = datadir::write_identity(files, identity_path(options.data_dir), opened.identity); !written) {
    return fail(written.error());
  }
  pass_on_redo_log(files, options, opened.identity);
  return opened;
}

Result<void> make_unformed(const Surroundings& surroundings, const std::filesystem::path& data_dir,
                           std::uint64_t origin) {
  if (const auto log = continue_log(surroundings, data_dir); !log) return fail(log.error());
  Random random(surroundings.random);
  const Identity identity{.cluster_id = {(origin | 0x100) >> 8, 0}, .node_id = NodeId{draw_id(random)}, .sessions = {}};
  return write_identity(surroundings.files, identity_path(data_dir), identity);
}

Result<void> make_only_voter(const Surroundings& surroundings, const std::filesystem::path& data_dir, Identity identity,
                             std::uint64_t time, std::string_view command) {
  const auto log = continue_log(surroundings, data_dir);
  if (!log) return fail(log.error());
  Random random(surroundings.random);
  if (!identity.node_id) identity.node_id = NodeId{draw_id(random)};
  if (auto appended = append_only_voter(**log, identity.node_id, time, command); !appended) return appended;
  if (auto voided = void_redo_log(surroundings.files, data_dir); !voided) return voided;
  identity.cluster_id = draw_cluster_id(random);
  return write_identity(surroundings.files, identity_path(data_dir), identity);
}

}  // namespace flotilla::datadir
