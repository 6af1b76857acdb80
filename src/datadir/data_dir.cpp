#include "datadir/data_dir.hpp"

#include <fmt/format.h>

#include "base/log_sink.hpp"
#include "datadir/journal_run.hpp"
#include "datadir/layout.hpp"

namespace flotilla::datadir {

raft::Configuration Started::newest_configuration() const {
  raft::Configuration newest = restored.configuration;
  for (const raft::Entry& entry : restored.entries) {
    if (entry.type != raft::EntryType::configuration) continue;
    if (auto decoded = raft::decode_configuration(entry.payload.view())) newest = std::move(*decoded);
  }
  return newest;
}

Result<void> DataDir::enter(const ClusterId& cluster_id) {
  Identity admitted = identity();
  admitted.cluster_id = cluster_id;
  return write_identity(files(), identity_path(path_), admitted).map([&] { opened_.identity.cluster_id = cluster_id; });
}

Result<void> DataDir::forget_run() {
  datadir::forget_run(opened_.identity);
  return write_identity(files(), identity_path(path_), identity());
}

Result<void> DataDir::mark_rolled_back(const std::string& why) {
  return keep_rolled_back(files(), path_, why);
}

Result<void> DataDir::expect(const Address& caller) {
  opened_.markers.expected_by = caller;
  return write_expected(files(), path_, caller);
}

void DataDir::forget_expected() {
  // An error is ignored, because a leftover file is harmless.
  if (!std::exchange(opened_.markers.expected_by, {}).empty()) static_cast<void>(files().remove(expected_path(path_)));
}

void DataDir::forget_former_members() {
  // An error is ignored, because a leftover file only makes the next start contact these members again.
  if (!std::exchange(opened_.markers.former_members, {}).empty())
    static_cast<void>(files().remove(former_members_path(path_)));
}

Result<void> DataDir::close(const std::optional<Error>& fault) {
  if (!fault) protect_log();
  Result<void> synced = sync_acknowledged();
  // The journal must have all applied entries before the last checkpoint is taken, because no start replays the entries
  // before a checkpoint.
  const bool is_journaled = journal() == nullptr || (synced && finish_journal(*journal(), identity().cluster_id));
  if (auto checked = fault ? Result<void>() : check_files(); !checked) synced = std::move(checked);
  // Closing the log frees the space of its removed segments, which the checkpoint may need on a full disk.
  if (lost_log_) opened_.log.reset();
  if (!save_lost_files()) {
    const Error lost(Errc::io_error,
                     fmt::format("files of {0} were removed while this member was running. Before you start it again, "
                                 "read its last messages, and run `flotilla doctor {0}`",
                                 path_.string()));
    if (!fault && synced) synced = fail(lost);  // otherwise, the cause is already known
  } else if (!lost_log_ && is_journaled) {
    take_last_checkpoint(fault);
    if (journal() != nullptr && synced && !fault && !store().fenced())
      finish_backup(*journal(), identity().cluster_id, store());
  }
  store().close();
  return synced;
}

void DataDir::release() {
  opened_.log.reset();
  opened_.lock.reset();
}

/// Notices what has happened to the files since the last regular check. A lost log only sets `lost_log_`, because
/// close() must still save the database before it reports that.
Result<void> DataDir::check_files() {
  const auto report = [this](const Error& error) {
    log_line(log_sink_, LogLevel::error, "{}", error.message());
    return fail(error);
  };
  const Losses losses = check();
  if (losses.is_another) return report(*losses.lost);
  if (const auto checked = log().check_files(); !checked && checked.error() == Errc::not_found) {
    report(losses.lost.value_or(log_failed(checked.error())));
  }
  if (!losses.is_replaced) return {};
  return report({Errc::io_error,
                 fmt::format("the database in {} was replaced by a copy while this member was running. The copy may "
                             "lack acknowledged commands, so put the original back before you start the member",
                             path_.string())});
}

Result<void> DataDir::sync_acknowledged() {
  // If the log is lost, a checkpoint saves the commands instead.
  if (durability_ == Durability::every_commit || lost_log_) return {};
  const auto synced = log().sync();
  if (synced) return {};
  const Error error(synced.error().code(),
                    fmt::format("the database is closed, but the commands since its last sync may be lost: {}",
                                synced.error().message()),
                    synced.error());
  log_line(log_sink_, LogLevel::error, "{}", error.message());
  return fail(error);
}

/// Writes an empty block after the last group, as LogUpkeep does for an idle log, so that the next start can tell
/// damage in that group from a torn write. If this fails, the log ends as it would after a crash.
void DataDir::protect_log() {
  const state::Applied& applied = store().applied();
  log().applied(applied.term, {applied.index, applied.digest});
  const log::Log::Write nothing{std::nullopt, {}, log().recovered().commit_index};
  static_cast<void>(log().append({&nothing, 1}));
}

void DataDir::take_last_checkpoint(const std::optional<Error>& fault) {
  // If the database file was lost and written again, the file in the directory is a copy that receives no more commits.
  if (store().disk().file_state() != state::FileState::in_place) return;
  if ((fault && *fault != Errc::removed) || store().fenced()) return;
  if (!log().sync()) return;            // the checkpoint would be ahead of the log
  if (store().disk().damage()) return;  // keep the last checkpoint, which may be undamaged
  const state::Checkpoint last = store().disk().last_checkpoint();
  if (last.index == store().applied_index() && last.copy == 0) return;
  if (auto done = store().disk().checkpoint(); !done) {
    log_line(log_sink_, LogLevel::warning,
             "no checkpoint was taken when the database was closed, so the next start replays the log: {}",
             done.error().message());
  }
}

}  // namespace flotilla::datadir
