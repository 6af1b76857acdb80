#include "datadir/lost_files.hpp"

#include <stdlib.h>
#include <unistd.h>

#include <fmt/format.h>

#include "base/advice.hpp"
#include "base/log_sink.hpp"
#include "log/recovery.hpp"
#include "state/checkpoints/loaded.hpp"
#include "state/lmdb/checkpoint.hpp"

namespace flotilla::member {
namespace {

bool is_missing(files::FileSystem& files, const std::string& path) {
  return !files.exists(path).value_or(true);
}

/// Whether the checkpoint in force is a copy of the database whose file is gone.
Result<bool> lacks_copy(files::FileSystem& files, const state::Store& store, const Options& options) {
  const std::string directory = state_path(options.data_dir);
  const std::uint8_t known = store.last_checkpoint().copy;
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

/// A deleted file keeps its space while it is open, so a full disk has no room for the copy. Without other members, the
/// open file is the only one with the data. /var/tmp is often on another disk, and survives a reboot.
bool save_elsewhere(Started& started, const Options& options, const Error& why) {
  if (started.store->applied().configuration.has_other_voters(started.identity.node_id)) return false;
  if (started.saved_elsewhere) return true;
  for (std::string directory : {"/var/tmp/flotilla-XXXXXX", "/tmp/flotilla-XXXXXX"}) {
    if (::mkdtemp(directory.data()) == nullptr) continue;
    if (!started.store->backup(directory + "/backup", started.identity.cluster_id, 0)) {
      ::rmdir(directory.c_str());
      continue;
    }
    log_line(options.log_sink, LogLevel::error,
             "the database could not be written again ({}). It was saved as a backup, with all commands up to entry "
             "{}. Fix the cause, run `flotilla restore {}/backup NEW`, and start the member with the directory NEW",
             why.message(), started.store->applied_index().value, directory);
    started.saved_elsewhere = true;
    return true;
  }
  return false;
}

/// Whether a restart or a salvage would find all applied entries after the last checkpoint. Reads the whole log.
bool log_has_rest(files::FileSystem& files, const Started& started, const Options& options) {
  if (started.lost_log) return false;
  const auto parts = log::readable_parts(files, {.directory = log_path(options.data_dir)});
  if (!parts || parts->empty()) return false;
  const log::LogMap& newest = parts->back().map;
  return newest.first_index() <= started.store->last_checkpoint().index.next() &&
         newest.last_index() >= started.store->applied_index();
}

void write_database_again(files::FileSystem& files, Started& started, const Options& options) {
  Result<void> done =
      started.store->write_files_again(started.store->damage() && log_has_rest(files, started, options));
  if (done && is_missing(files, state_path(options.data_dir))) done = started.directory->link_again();
  if (done && started.store->damage()) {
    return log_line(options.log_sink, LogLevel::warning,
                    "the files of the database were written again. Restart this member. If that is refused because of "
                    "the damage found earlier, see {}",
                    damage_page);
  }
  if (done) {
    return log_line(
        options.log_sink, LogLevel::warning,
        "the files of the database were written again, with all commands up to entry {}. Restart this member",
        started.store->applied_index().value);
  }
  if (save_elsewhere(started, options, done.error())) return;
  log_line(options.log_sink, LogLevel::error,
           "the files of the database could not be written again: {}. Fix the cause, and restart this member. If that "
           "is refused, {}",
           done.error().message(), replace_directory);
}

void write_identity_again(files::FileSystem& files, const Started& started, const Options& options) {
  const std::string path = identity_path(options.data_dir);
  if (const auto written = write_identity(files, path, started.identity); !written) {
    return log_line(options.log_sink, LogLevel::error, "{} could not be written again: {}. Fix the cause, and {}", path,
                    written.error().message(), replace_directory);
  }
  log_line(options.log_sink, LogLevel::warning, "{} was written again. Restart this member", path);
}

void checkpoint_without_log(Started& started, const Options& options) {
  state::Store& store = *started.store;
  // In a copy of the directory, a new checkpoint would name pages that the copy lacks.
  if (store.file_state() != state::FileState::in_place) return;
  if (store.fenced() || store.last_checkpoint().index == store.applied_index()) return;
  if (const auto saved = store.checkpoint(); !saved) {
    if (save_elsewhere(started, options, saved.error())) return;
    return log_line(options.log_sink, LogLevel::error,
                    "the database could not be saved, so its checkpoint lacks the commands after entry {}: {}. Copy "
                    "the directory before you recover it, because `mdb_dump` may still show their data",
                    store.last_checkpoint().index.value, saved.error().message());
  }
  log_line(options.log_sink, LogLevel::warning,
           "the database was saved with all commands up to entry {}, even if an earlier attempt failed",
           store.applied_index().value);
}

}  // namespace

Error log_fault(const Error& error) {
  if (error == Errc::damaged) {
    return {Errc::damaged,
            fmt::format("the log cannot be read: {}. The database still has all applied commands. Test the disk. "
                        "If the member does not start again, {}",
                        without_advice(error.message()), replace_directory)};
  }
  if (error != Errc::not_found) {
    return {error.code(),
            fmt::format(
                "the log cannot be written: {}. Nothing acknowledged is lost: fix the disk, then restart this member",
                error.message())};
  }
  return {Errc::damaged,
          fmt::format(
              "the log has lost a file while this member was running: {}. The database still has all applied commands. "
              "If the file was moved within its file system, move it back. Otherwise, {}",
              error.message(), replace_directory)};
}

std::optional<Error> find_other_directory(files::FileSystem& files, const std::filesystem::path& data_dir) {
  const auto exists = files.exists(data_dir);
  if (exists || exists.error() != Errc::in_use) return std::nullopt;
  return Error(Errc::io_error, exists.error().message());
}

Result<std::optional<Error>> find_lost_database(files::FileSystem& files, const state::Store& store,
                                                const Options& options) {
  const state::FileState state = store.file_state();
  if (state == state::FileState::replaced) return std::nullopt;
  const auto has_checkpoint = files.exists(state_path(options.data_dir) + "/checkpoint");  // through the link
  if (state == state::FileState::in_place && !has_checkpoint) return fail(has_checkpoint.error());
  if (state == state::FileState::in_place && *has_checkpoint) {
    const auto lacks = lacks_copy(files, store, options);
    if (!lacks) return fail(lacks.error());
    if (!*lacks) return std::nullopt;
  }
  return Error(
      Errc::io_error,
      fmt::format("{} or a file in it was removed or replaced while this member was running. The member still has "
                  "the database open, and tries to write it again, so do not kill it. Its next log line says whether "
                  "you can restart it",
                  state_path(options.data_dir)));
}

bool save_lost_files(files::FileSystem& files, Started& started, const Options& options) {
  if (find_other_directory(files, options.data_dir)) return false;
  if (is_missing(files, identity_path(options.data_dir))) {
    // If the database is gone too, the directory was moved or emptied on purpose.
    if (started.store->file_state() != state::FileState::in_place) return true;
    write_identity_again(files, started, options);
  }
  if (find_lost_database(files, *started.store, options).value_or(std::nullopt))
    write_database_again(files, started, options);
  // Another loss may have stopped the member before it noticed this one.
  const auto segments = log::list_segments(files, log_path(options.data_dir));
  const bool has_no_log = segments ? segments->empty() : segments.error() == Errc::not_found;
  if (started.lost_log || has_no_log) checkpoint_without_log(started, options);
  return !started.lost_log && !has_no_log && !is_missing(files, identity_path(options.data_dir)) &&
         !find_lost_database(files, *started.store, options).value_or(std::nullopt);
}

Error with_durability(const Error& fault, const Options& options) {
  constexpr std::string_view promise = "Nothing acknowledged is lost";
  std::string text = fault.message();
  const std::size_t at = text.find(promise);
  if (options.durability == Durability::every_commit || at == std::string::npos) return fault;
  return {fault.code(), text.replace(at, promise.size(), "The commands since the last sync may be lost")};
}

void save_lost_files_soon(const Platform& platform, files::FileSystem& files, Started& started,
                          const Options& options) {
  // Takes the same way through the threads as a checkpoint, so one that was already running has ended by then.
  const auto save = [&files, &started, &options] { save_lost_files(files, started, options); };
  platform.apply.post([&platform, save] {
    platform.loop.post(
        [&platform, save] { platform.checkpoint.post([&platform, save] { platform.apply.post(save); }); });
  });
}

}  // namespace flotilla::member
