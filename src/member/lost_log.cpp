#include "member/lost_log.hpp"

#include <fmt/format.h>

#include "base/log_sink.hpp"

namespace flotilla::member {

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

void save_database(state::Store& store, const Options& options) {
  // In a copy of the directory, a new checkpoint would name pages that the copy lacks.
  if (store.fenced() || store.file_was_replaced() || store.last_checkpoint().index == store.applied_index()) return;
  if (const auto saved = store.checkpoint(); !saved) {
    return log_line(options.log_sink, LogLevel::error,
                    "the database could not be saved, so its checkpoint lacks the commands after entry {}: {}",
                    store.last_checkpoint().index.value, saved.error().message());
  }
  log_line(options.log_sink, LogLevel::warning, "the database was saved with all commands up to entry {}",
           store.applied_index().value);
}

void save_database_soon(const Platform& platform, state::Store& store, const Options& options) {
  // Takes the same way through the threads as a checkpoint, so one that was already running has ended by then.
  platform.apply.post([&] {
    platform.loop.post(
        [&] { platform.checkpoint.post([&] { platform.apply.post([&] { save_database(store, options); }); }); });
  });
}

}  // namespace flotilla::member
