#include "datadir/journal_run.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/log_sink.hpp"
#include "journal/consumers.hpp"
#include "journal/journal.hpp"

namespace flotilla::datadir {
namespace {

constexpr std::chrono::seconds last_volumes_timeout{5};
constexpr std::chrono::seconds last_backup_timeout{20};

files::Cancelled cancelled_after(std::chrono::seconds span) {
  return [end = std::chrono::steady_clock::now() + span] { return std::chrono::steady_clock::now() >= end; };
}

Result<std::uint64_t> last_log_time(const state::Applied& applied, log::Log& log) {
  if (log.last_index() <= applied.index) return applied.time;
  return log.read(log.last_index(), 1).map([&](const auto& last) { return std::max(applied.time, last.at(0).time); });
}

}  // namespace

bool awaits_archive(files::FileSystem& files, const Options& options, const state::Store& store) {
  const auto consumers = journal::consumers_of(store);
  return consumers && !consumers->empty() && files.exists(options.data_dir / journal::spool_name).value_or(false) &&
         !files.exists(journal::archive_note_path(options.data_dir)).value_or(true);
}

Result<std::shared_ptr<journal::Journal>> attach_journal(const Surroundings& surroundings, const Options& options,
                                                         const Identity& identity, state::Store& store, log::Log& log) {
  const state::Applied& applied = store.applied();
  // A read error can mostly be ignored here, because the log returns it again to its next user.
  const auto log_time = last_log_time(applied, log);
  auto journal = journal::Journal::open(surroundings.files, options,
                                        {.member = identity.node_id,
                                         .applied = {applied.index, applied.digest},
                                         .log_end = log.last_index(),
                                         .archive = surroundings.archive,
                                         .time = std::max(surroundings.wall_clock, log_time.value_or(applied.time))});
  if (!journal) return fail(journal.error());
  if (options.accept_changed_replay && log.last_index() > applied.index) {
    if (!log_time) return fail(log_time.error());
    (*journal)->expect_digests(log.recovered().marks, identity.cluster_id, *log_time);
  }
  store.machine().record_effects((*journal)->backlog());
  return std::move(*journal);
}

/// A spool that fails does not prevent the start. The running member tries again, and reports it.
std::function<void(bool)> spooling_to(journal::Journal* journal) {
  return [journal](bool all) {
    if (journal == nullptr) return;
    static_cast<void>(journal->spool(all ? journal->backlog().seal() : journal->backlog().state().sealed));
  };
}

bool finish_journal(journal::Journal& journal, const ClusterId& cluster) {
  journal.begin_closing();
  const std::uint64_t newest = journal.backlog().seal();
  if (const auto written = journal.write(cluster, newest, cancelled_after(last_volumes_timeout)); !written) {
    log_line(journal.options().log_sink, LogLevel::warning,
             "the newest entries are not in the archive, so they wait in the data directory for the next start: {}",
             written.error().message());
  }
  return journal.backlog().state().gone >= newest;
}

void finish_backup(journal::Journal& journal, const ClusterId& cluster, state::Store& store) {
  journal::Archiver& archiver = journal.archiver();
  if (archiver.view().failure || journal.report().spool_bytes > 0) return;
  // The member may have begun a backup that never ran, so that one is ended first.
  archiver.backup_ended(fail(Error(Errc::shutting_down)));
  const files::Cancelled cancelled = cancelled_after(last_backup_timeout);
  if (const auto path = archiver.begin_backup()) {
    Result<void> done =
        store.disk().backup(*path, cluster, journal.options().disk_reserve_bytes, cancelled, &journal.archive_files());
    archiver.backup_ended(done);
    if (done) done = journal.write(cluster, 0);
    if (!done) {
      log_line(journal.options().log_sink, LogLevel::warning, "the archive has not got the backup that it needs: {}",
               cancelled() ? "that takes longer than a close waits, so keep the database open until it is done"
                           : done.error().message());
    }
  }
  const auto consumers = journal::consumers_of(store);
  if (!consumers) return;
  Index consumed = store.applied_index();
  for (const Status::Consumer& consumer : *consumers) consumed = std::min(consumed, consumer.position);
  archiver.prune(store.machine().applied_time(), consumed, {});
}

/// Records that no archive waits for, as in a test copy, do not hold up other work.
Result<std::uint64_t> reserve_for_optional_work(const journal::Journal* journal, const Options& options) {
  if (journal == nullptr || !journal->has_archive()) return options.disk_reserve_bytes;
  return journal->reserve_for_optional_work();
}

}  // namespace flotilla::datadir
