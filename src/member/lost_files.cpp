#include "member/lost_files.hpp"

#include <fmt/format.h>

#include "base/log_sink.hpp"

namespace flotilla::member {
namespace {

void write_file_again(state::Store& store, const Options& options) {
  const auto written = store.write_file_again();
  if (written) return log_line(options.log_sink, LogLevel::warning, "data.mdb was written again. Restart this member");
  log_line(options.log_sink, LogLevel::error,
           "data.mdb could not be written again: {}. If the cluster has other members, start this one with an empty "
           "directory. Otherwise, rebuild the database with `flotilla replay {} NEW`, from a backup if necessary",
           written.error().message(), options.data_dir.string());
}

}  // namespace

Error log_fault(const Error& error) {
  if (error != Errc::not_found) {
    return {error.code(),
            fmt::format(
                "the log cannot be written: {}. Nothing acknowledged is lost: fix the disk, then restart this member",
                error.message())};
  }
  return {Errc::damaged,
          fmt::format(
              "the log has lost a file while this member was running: {}. The database still has all applied commands. "
              "If the file was moved, move it back. Otherwise, if a majority of the voters still works, start this "
              "member with an empty directory. "
              "If not, run `flotilla recover --salvage DIR`",
              error.message())};
}

std::optional<Error> find_lost_database(const state::Store& store, const Options& options) {
  if (store.file_state() != state::FileState::removed) return std::nullopt;
  return Error(Errc::io_error,
               fmt::format("{}/state/data.mdb was removed while this member was running. The member still has the file "
                           "open, and tries to write it again. Its next log line says whether you can restart it",
                           options.data_dir.string()));
}

void save_database(state::Store& store, const Options& options, bool lost_log) {
  if (store.file_state() == state::FileState::removed) write_file_again(store, options);
  if (!lost_log) return;
  // In a copy of the directory, a new checkpoint would name pages that the copy lacks.
  if (store.file_state() != state::FileState::in_place) return;
  if (store.fenced() || store.last_checkpoint().index == store.applied_index()) return;
  if (const auto saved = store.checkpoint(); !saved) {
    return log_line(options.log_sink, LogLevel::error,
                    "the database could not be saved, so its checkpoint lacks the commands after entry {}: {}",
                    store.last_checkpoint().index.value, saved.error().message());
  }
  log_line(options.log_sink, LogLevel::warning, "the database was saved with all commands up to entry {}",
           store.applied_index().value);
}

void save_database_soon(const Platform& platform, state::Store& store, const Options& options, bool lost_log) {
  // Takes the same way through the threads as a checkpoint, so one that was already running has ended by then.
  const auto save = [&store, &options, lost_log] { save_database(store, options, lost_log); };
  platform.apply.post([&platform, save] {
    platform.loop.post(
        [&platform, save] { platform.checkpoint.post([&platform, save] { platform.apply.post(save); }); });
  });
}

}  // namespace flotilla::member
