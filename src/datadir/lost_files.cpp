// How a DataDir notices that it has lost files, and what it saves then.
#include <stdlib.h>
#include <unistd.h>

#include <fmt/format.h>

#include "base/advice.hpp"
#include "base/log_sink.hpp"
#include "datadir/data_dir.hpp"
#include "datadir/layout.hpp"
#include "engine/lmdb/checkpoint.hpp"
#include "flotilla/detail/cause.hpp"
#include "log/recovery.hpp"
#include "state/checkpoints/loaded.hpp"

namespace flotilla::datadir {
namespace {

bool is_missing(files::FileSystem& files, const std::string& path) {
  return !files.exists(path).value_or(true);
}

/// Whether the checkpoint in force is a copy of the database whose file is gone.
Result<bool> lacks_copy(files::FileSystem& files, const state::Store& store, const std::filesystem::path& data_dir) {
  const std::string directory = state_path(data_dir);
  const std::uint8_t known = store.disk().last_checkpoint().copy;
  if (known == 0) return false;
  const auto exists = files.exists(state::pages_path(directory, known));
  if (!exists || *exists) return exists.map([](bool) { return false; });
  const auto is_gone = [&](std::uint8_t copy) {
    return copy != 0 && is_missing(files, state::pages_path(directory, copy));
  };
  // A new checkpoint removes the previous copy. So the copy must be missing while the same checkpoint is on the disk.
  const auto before = state::checkpoint_of(directory, files).value_or(std::nullopt);
  if (!before || !is_gone(before->copy)) return false;
  const auto after = state::checkpoint_of(directory, files).value_or(std::nullopt);
  return after && after->index == before->index && after->copy == before->copy && is_gone(after->copy);
}

Error directory_gone(const std::filesystem::path& data_dir) {
  return Error(
      Errc::io_error,
      fmt::format(
          "{} was removed, renamed or emptied while this member was running, or it has lost its file `node`. If only "
          "that file is gone, the member writes it again. If the directory was renamed, rename it back and start the "
          "member again. A copy that was made meanwhile, for example by `mv` to another disk, may lack acknowledged "
          "commands, so use it only if there is no other voter. If other files are gone too, keep those that are left, "
          "and run `flotilla doctor` on the directory. If nothing is left, a member of a working cluster starts with "
          "an empty directory, and receives all data from the others",
          data_dir.string()));
}

}  // namespace

/// Returns nullopt for a shortage, which passes.
std::optional<Error> DataDir::cannot_examine(const Error& error) const {
  if (error == Errc::disk_full) return std::nullopt;
  return disk_fault(error.code(), "the data directory cannot be examined: " + error.message(), durability_, error);
}

DataDir::Losses DataDir::check() const {
  Losses losses{.is_replaced = store().disk().file_state() == state::FileState::replaced};
  const auto exists = files().exists(identity_path(path_));
  losses.is_another = !exists && exists.error() == Errc::in_use;  // see files::PinnedFileSystem
  if (losses.is_another) {
    losses.lost = Error(Errc::io_error, exists.error().message(), exists.error());
  } else if (!exists.value_or(true)) {
    losses.lost = directory_gone(path_);
  } else {
    const auto database = find_lost_database();
    if (database) losses.lost = *database;
    if (!exists || !database) losses.fault = cannot_examine(exists ? database.error() : exists.error());
  }
  if (losses.lost) losses.fault = losses.lost;
  if (!losses.fault && losses.is_replaced) {
    losses.fault =
        Error(Errc::io_error,
              fmt::format("the database in {} was replaced by a copy while this member was running. The copy may lack "
                          "the commands since it was made. If the original still exists, move it back before you start "
                          "the member again",
                          path_.string()));
  }
  // An idle member would otherwise look healthy until its next checkpoint.
  if (const auto sound = store().disk().known_loss(); !sound && !losses.fault)
    losses.fault = disk_fault(Errc::io_error, sound.error().message(), durability_, sound.error());
  return losses;
}

/// A deleted file keeps its space while it is open, so a full disk has no room for the copy. Without other members, the
/// open file is the only one with the data. /var/tmp is often on another disk, and survives a reboot. A service or a
/// container loses its own /var/tmp when it ends, so its package names a lasting place in FLOTILLA_RESCUE_DIR.
bool DataDir::save_elsewhere(const Error& why) {
  if (store().applied().configuration.has_other_voters(identity().node_id)) return false;
  if (saved_elsewhere_) return true;
  const char* const lasting = std::getenv("FLOTILLA_RESCUE_DIR");
  for (const char* const parent : {lasting, "/var/tmp", "/tmp"}) {
    if (parent == nullptr || *parent == '\0') continue;
    std::string directory = fmt::format("{}/flotilla-XXXXXX", parent);
    if (::mkdtemp(directory.data()) == nullptr) continue;
    if (!store().disk().backup(directory + "/backup", identity().cluster_id, 0)) {
      ::rmdir(directory.c_str());
      continue;
    }
    log_line(log_sink_, LogLevel::error,
             "the database could not be written again ({}). It was saved as a backup, with all commands up to entry "
             "{}. Fix the cause, run `flotilla restore {}/backup NEW`, and start the member with the directory NEW",
             why.message(), store().applied_index().value, directory);
    saved_elsewhere_ = true;
    return true;
  }
  return false;
}

/// Whether a restart or a salvage would find all applied entries after the last checkpoint. Reads the whole log.
bool DataDir::log_has_rest() const {
  if (lost_log_) return false;
  const auto parts = log::readable_parts(files(), {.directory = log_path(path_)});
  if (!parts || parts->empty()) return false;
  const log::LogMap& newest = parts->back().map;
  return newest.first_index() <= store().disk().last_checkpoint().index.next() &&
         newest.last_index() >= store().applied_index();
}

void DataDir::write_database_again() {
  Result<void> done = store().disk().write_files_again(store().disk().damage() && log_has_rest());
  if (done && is_missing(files(), state_path(path_))) done = directory().link_again();
  if (done && store().disk().damage()) {
    return log_line(log_sink_, LogLevel::warning,
                    "the files of the database were written again. Restart this member. If that is refused because of "
                    "the damage found earlier, see {}",
                    damage_page);
  }
  if (done) {
    return log_line(
        log_sink_, LogLevel::warning,
        "the files of the database were written again, with all commands up to entry {}. Restart this member",
        store().applied_index().value);
  }
  if (save_elsewhere(done.error())) return;
  log_line(log_sink_, LogLevel::error,
           "the files of the database could not be written again: {}. Fix the cause, and restart this member. If that "
           "is refused, {}",
           done.error().message(), replace_directory);
}

void DataDir::write_identity_again() {
  const std::string path = identity_path(path_);
  if (const auto written = write_identity(files(), path, identity()); !written) {
    return log_line(log_sink_, LogLevel::error, "{} could not be written again: {}. Fix the cause, and {}", path,
                    written.error().message(), replace_directory);
  }
  log_line(log_sink_, LogLevel::warning, "{} was written again. Restart this member", path);
}

void DataDir::checkpoint_without_log() {
  // In a copy of the directory, a new checkpoint would name pages that the copy lacks.
  if (store().disk().file_state() != state::FileState::in_place) return;
  if (store().fenced() || store().disk().last_checkpoint().index == store().applied_index()) return;
  if (const auto saved = store().disk().checkpoint(); !saved) {
    if (save_elsewhere(saved.error())) return;
    return log_line(log_sink_, LogLevel::error,
                    "the database could not be saved, so its checkpoint lacks the commands after entry {}: {}. Copy "
                    "the directory before you recover it, because `mdb_dump` may still show their data",
                    store().disk().last_checkpoint().index.value, saved.error().message());
  }
  log_line(log_sink_, LogLevel::warning,
           "the database was saved with all commands up to entry {}, even if an earlier attempt failed",
           store().applied_index().value);
}

Error DataDir::log_failed(const Error& error) {
  lost_log_ = error == Errc::not_found || error == Errc::damaged;
  if (error == Errc::damaged) {
    return {Errc::damaged,
            fmt::format("the log cannot be read: {}. The database still has all applied commands. Test the disk. "
                        "If the member does not start again, {}",
                        detail::cause_of(error).before(detail::Cause::unusable_directory), replace_directory),
            detail::Cause::unusable_directory};
  }
  if (error != Errc::not_found)
    return disk_fault(error.code(), "the log cannot be written: " + error.message(), durability_, error);
  return {Errc::damaged,
          fmt::format(
              "the log has lost a file while this member was running: {}. The database still has all applied commands. "
              "If the file was moved within its file system, move it back. Otherwise, {}",
              error.message(), replace_directory),
          error | detail::Cause::unusable_directory};
}

/// Returns the fault of a member whose database has lost a file, or its link; nullopt if nothing is lost.
Result<std::optional<Error>> DataDir::find_lost_database() const {
  const state::FileState state = store().disk().file_state();
  if (state == state::FileState::replaced) return std::nullopt;
  const auto has_checkpoint = files().exists(state_path(path_) + "/checkpoint");  // through the link
  if (state == state::FileState::in_place && !has_checkpoint) return fail(has_checkpoint.error());
  if (state == state::FileState::in_place && *has_checkpoint) {
    const auto lacks = lacks_copy(files(), store(), path_);
    if (!lacks) return fail(lacks.error());
    if (!*lacks) return std::nullopt;
  }
  return Error(
      Errc::io_error,
      fmt::format("{} or a file in it was removed or replaced while this member was running. The member still has "
                  "the database open, and tries to write it again, so do not kill it. Its next log line says whether "
                  "you can restart it",
                  state_path(path_)));
}

bool DataDir::save_lost_files() {
  if (check().is_another) return false;
  if (is_missing(files(), identity_path(path_))) {
    // If the database is gone too, the directory was moved or emptied on purpose.
    if (store().disk().file_state() != state::FileState::in_place) return true;
    write_identity_again();
  }
  if (find_lost_database().value_or(std::nullopt)) write_database_again();
  // Another loss may have stopped the member before it noticed this one.
  const auto segments = log::list_segments(files(), log_path(path_));
  const bool has_no_log = segments ? segments->empty() : segments.error() == Errc::not_found;
  if (lost_log_ || has_no_log) checkpoint_without_log();
  return !lost_log_ && !has_no_log && !is_missing(files(), identity_path(path_)) &&
         !find_lost_database().value_or(std::nullopt);
}

}  // namespace flotilla::datadir
