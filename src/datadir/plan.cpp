#include "datadir/plan.hpp"

#include <sys/statvfs.h>

#include <fmt/format.h>

#include "base/advice.hpp"
#include "datadir/layout.hpp"
#include "flotilla/detail/cause.hpp"
#include "journal/archive.hpp"
#include "log/recovery.hpp"
#include "state/checkpoints/directory.hpp"
#include "state/values/payload.hpp"

namespace flotilla::datadir {
namespace {

tl::unexpected<Error> without_identity(const std::filesystem::path& data_dir, std::string_view part) {
  return fail(Errc::damaged,
              fmt::format("{} has {}, but the file `node` with the member's identity is missing. Nothing was changed. "
                          "Put the file back if you can. Otherwise, {}",
                          data_dir.string(), part, replace_directory),
              detail::Cause::unusable_directory);
}

}  // namespace

Result<void> check_same_cluster(const state::Applied& applied, log::Log& log) {
  const Index index = applied.configuration_index;
  if (index < log.first_index() || index > log.recovered().known_committed()) return {};
  const auto entries = log.read(index, 1);
  if (!entries) return fail(entries.error());
  if (const raft::Entry& entry = entries->front(); entry.type == raft::EntryType::configuration) {
    const auto logged = raft::decode_configuration(entry.payload.view());
    if (logged && logged->ids() == applied.configuration.ids()) return {};
  }
  return fail(Errc::damaged,
              fmt::format("the database and the log belong to different clusters, because they name different members "
                          "at entry {}. If files were copied into this directory, put its own files back, or at least "
                          "move the copied ones out. If the member still does not start, {}",
                          index.value, replace_directory),
              detail::Cause::unusable_directory);
}

Result<void> check_against_log(const state::Applied& applied, log::Log& log) {
  const auto& recovered = log.recovered();
  const auto damaged = [&](const std::string& what) {
    return fail(Errc::damaged,
                fmt::format("the database is at index {} (term {}), but the log {}. To continue, {}",
                            applied.index.value, applied.term.value, what, replace_directory),
                detail::Cause::unusable_directory);
  };
  if (applied.term > recovered.hard_state.term) {
    return damaged(fmt::format("knows only term {}", recovered.hard_state.term.value));
  }
  if (applied.index > recovered.last_index) return damaged(fmt::format("ends at {}", recovered.last_index.value));
  if (applied.index.next() < recovered.first_index) {
    return damaged(fmt::format("begins at {}", recovered.first_index.value));
  }
  if (applied.index >= recovered.first_index && applied.index) {
    const auto term = log.term_at(applied.index);
    if (!term) return fail(term.error());
    if (*term != applied.term) return damaged(fmt::format("has term {} there", term->value));
  }
  return {};
}

std::pair<Markers, std::vector<Finding>> check_markers(files::FileSystem& files,
                                                       const std::filesystem::path& data_dir) {
  std::vector<Finding> findings;
  const auto note = [&](Finding::Check check, const auto& result) {
    if (!result) findings.push_back({check, result.error()});
  };
  note(Finding::Check::rolled_back, check_rolled_back(files, data_dir));
  note(Finding::Check::recovery, check_finished(files, data_dir, "recover"));
  note(Finding::Check::creation, check_finished(files, data_dir, "restore"));
  note(Finding::Check::creation, check_finished(files, data_dir, "replay"));
  Markers markers;
  note(Finding::Check::marker,
       read_expected(files, data_dir).map([&](const Address& caller) { markers.expected_by = caller; }));
  note(Finding::Check::marker,
       read_former_members(files, data_dir).map([&](const auto& all) { markers.former_members = all; }));
  note(Finding::Check::marker, read_skipped(files, data_dir));
  return {std::move(markers), std::move(findings)};
}

LogContinuity check_log_continuity(const state::Applied& applied, bool is_installed, log::Log& log) {
  if (auto same = check_same_cluster(applied, log); !same) return {Finding{Finding::Check::mixed, same.error()}};
  const auto must_reset = is_installed ? must_reset_log(applied, log) : Result<bool>(false);
  if (!must_reset) return {Finding{Finding::Check::log, must_reset.error()}};
  if (*must_reset) return {std::nullopt, true};
  const auto agree = check_against_log(applied, log);
  if (agree) return {};
  const bool has_gap = applied.index.next() < log.recovered().first_index;
  return {Finding{has_gap ? Finding::Check::gap : Finding::Check::log, agree.error()}};
}

Result<bool> must_reset_log(const state::Applied& applied, log::Log& log) {
  const auto& recovered = log.recovered();
  const bool begins_there = recovered.first_index == applied.index.next();
  const bool is_in_log = applied.index >= recovered.first_index && applied.index <= recovered.last_index;
  if (begins_there) return false;
  if (is_in_log) {
    const auto term = log.term_at(applied.index);
    if (!term) return fail(term.error());
    if (*term == applied.term) return false;
  }
  if (recovered.commit_index > applied.index) {
    return fail(Errc::damaged, fmt::format("the log says that entry {} is committed, but the installed snapshot ends "
                                           "at {} with another term than the log has there",
                                           recovered.commit_index.value, applied.index.value));
  }
  return true;
}

bool is_unformed(const Identity& identity, const state::Applied& applied, Index last_index) {
  if (!identity.cluster_id || !applied.index || last_index != applied.index) return false;
  return !applied.configuration.contains(identity.node_id) &&
         (identity.cluster_id.low == 0 || identity.cluster_id == own_cluster(identity));
}

Result<void> check_cluster_id(const Options& options, const ClusterId& found, bool is_restored) {
  if (!options.cluster_id || !found || options.cluster_id == found) return {};
  const bool can_join = options.cluster.size() > 1 || !options.join.empty();
  if (is_restored && can_join && options.cluster_id.high == found.high) return {};
  return fail(
      Errc::wrong_cluster,
      fmt::format("{} {}, but Options::cluster_id is {}. Nothing is lost. Use the right directory, or correct the id",
                  options.data_dir.string(),
                  is_restored ? "was restored from a backup, and begins a cluster with a new id"
                              : "belongs to cluster " + found.text(),
                  options.cluster_id.text()));
}

Result<void> check_unfinished(files::FileSystem& files, const std::filesystem::path& data_dir) {
  if (auto removable = state::Directory::check_removable(data_dir, files); !removable) return removable;
  const auto exists = files.exists(log_path(data_dir));
  if (!exists) return fail(exists.error());
  if (!*exists) return {};
  const auto chain = log::walk(files, {.directory = log_path(data_dir)});
  if (!chain) return fail(chain.error());
  if (chain->map.last_index() > Index{1}) return without_identity(data_dir, "a log");
  return {};
}

Result<void> check_parts(files::FileSystem& files, const std::filesystem::path& data_dir) {
  constexpr std::string_view relink =
      ". But if the directory has exactly one state.N, only the link is lost, and `ln -s state.N state` repairs it";
  for (const std::string& part : {log_path(data_dir), state_path(data_dir)}) {
    const auto exists = files.exists(part);
    if (!exists) return fail(exists.error());
    if (*exists) continue;
    return fail(Errc::damaged,
                fmt::format("{} is missing. Without it, this member could lose acknowledged data. To continue, {}{}",
                            part, replace_directory, part == log_path(data_dir) ? std::string_view() : relink),
                detail::Cause::unusable_directory);
  }
  return {};
}

Result<void> check_not_emptied(const log::Log::Recovered& recovered, const std::filesystem::path& data_dir) {
  if (recovered.blocks > 0) return {};
  return fail(Errc::damaged,
              fmt::format("{} is empty, although this member has written to it. Without its log, it "
                          "could vote twice. To continue, {}",
                          log_path(data_dir), replace_directory),
              detail::Cause::unusable_directory);
}

Result<void> check_archive_unused(files::FileSystem& archive, const Options& options, const ClusterId& own) {
  if (options.journal_dir.empty()) return {};
  auto clusters = journal::list_clusters(archive, options.journal_dir).value_or(std::vector<ClusterId>());
  std::erase(clusters, own);
  if (clusters.empty()) return {};
  return fail(
      Errc::wrong_cluster,
      fmt::format("{0} has no data, but its archive {1} has that of the cluster {2}, so this member forms no new one. "
                  "If its disk is not mounted, mount it. If all disks are lost, run `flotilla restore {1} {0}` with "
                  "an empty directory. For a new database, name another archive",
                  options.data_dir.string(), options.journal_dir.string(), clusters.front().text()));
}

Error removed(const std::filesystem::path& data_dir) {
  return {Errc::removed,
          fmt::format("the member of {} was removed from its cluster. {}", data_dir.string(), after_removal)};
}

std::string damaged_database(const Error& damage) {
  return fmt::format("the database of this member is damaged ({})", damage.message());
}

Error damaged_alone(const Error& damage, std::string_view consequence) {
  return {Errc::damaged,
          fmt::format(
              "{}, so {}, and no other voter can repair it. Stop the member, which may not start again, and {}. See {}",
              damaged_database(damage), consequence, detail::row_of(detail::Cause::wrong_checksum).advice, damage_page),
          damage};
}

Error outvoted_alone(const std::filesystem::path& data_dir) {
  return {Errc::diverged,
          fmt::format(
              "{0}, and no other voter can repair it. Nothing was changed. If other members, even removed "
              "ones, still have their directories, run `flotilla recover` with all directories, including this one. "
              "Otherwise, rebuild the data with the right program: "
              "`flotilla replay {1} NEW --accept-changed-replay`, adding `--backup FILE` if the log was "
              "trimmed. If that is impossible, `flotilla recover --salvage {1}` keeps the wrong data",
              outvoted_before, data_dir.string())};
}

Error start_old_program(const Error& unknown) {
  return {Errc::unknown_command,
          fmt::format("{}. Nothing is lost: start the program that ran here before. When it has closed the "
                      "database, this program can open it, too",
                      unknown.message()),
          unknown};
}

Result<void> check_room_to_start(const std::filesystem::path& data_dir) {
  // Enough for a log segment, which is needed if the member ended while it wrote the last one, and some small files.
  constexpr std::uint64_t needed = 8u << 20;
  constexpr std::uint64_t files_needed = 4;
  struct statvfs disk {};
  if (::statvfs(data_dir.c_str(), &disk) != 0) return {};
  const std::uint64_t free = std::uint64_t{disk.f_bavail} * disk.f_frsize;
  const bool lacks_inodes = disk.f_files > 0 && disk.f_favail < files_needed;
  if (free >= needed && !lacks_inodes) return {};
  return fail(Errc::disk_full,
              fmt::format("the disk of {} is full: {}. Nothing is lost: {}, then start the member", data_dir.string(),
                          lacks_inodes ? fmt::format("it has inodes for only {} more files", disk.f_favail)
                                       : fmt::format("{} KiB are free, and a start needs up to {} KiB", free >> 10,
                                                     needed >> 10),
                          lacks_inodes ? "remove some other files" : "free some space"));
}

bool listens_first(const Options& options) {
  return !options.cluster.empty() && !options.listen.ends_with(":0");
}

void add_runs(std::map<NodeId, state::Run>& runs, const std::vector<raft::Entry>& entries) {
  for (const raft::Entry& entry : entries) {
    if (entry.type != raft::EntryType::session) continue;
    const auto session = state::decode_session(entry.payload.view());
    if (!session) continue;
    state::Run& newest = runs[session->node_id];
    if (session->incarnation > newest.incarnation) newest = {session->incarnation, session->session};
  }
}

}  // namespace flotilla::datadir
