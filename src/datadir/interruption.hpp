// Finds the command that was running when the member's process last ended. The operator needs to know it, because a
// command that crashes or hangs will do so again at the next start.
#pragma once

#include <filesystem>
#include <memory>
#include <optional>
#include <string>

#include "files/file.hpp"
#include "flotilla/options.hpp"
#include "log/log.hpp"
#include "state/apply/command_trace.hpp"
#include "state/values/skipped.hpp"

namespace flotilla::datadir {

struct Interruption {
  state::UnfinishedCommand command;
  bool was_applied = false;  ///< the command had returned in an earlier run

  /// One interruption proves nothing, because a process can be killed during any command.
  bool is_repeated() const { return command.runs > 1; }
  /// Says what has happened, and what the operator can do.
  std::string text() const;
};

/// Returns the interrupted command, or nullopt if there is none or the member will not run it again. `checkpoint` is
/// the last entry that the checkpoint includes. Requires: the member does not run, and `log` has read its newest mark.
std::optional<Interruption> find_interruption(files::FileSystem& files, const std::filesystem::path& data_dir,
                                              log::Log& log, Index checkpoint, const state::SkippedEntries& skipped);

struct BegunTrace {
  std::shared_ptr<state::CommandTrace> trace;  ///< nullptr if it cannot be written, for example on a full disk
  /// An entry that has ended two runs of this build, and for which this member cannot have voted.
  std::optional<state::EntryId> crashing;
  Index suspect;  ///< an entry that has ended two runs of this build and has never returned, whatever else holds for it
  Index interrupted;             ///< an entry that has ended a run of this build, and has never returned
  Index inherited;               ///< see state::CommandTrace::Origin
  bool was_interrupted = false;  ///< even if the log has lost that entry
};
/// Logs the interruption, if there is one, and begins the trace of this run. `boot`: see state::CommandTrace::Origin.
BegunTrace begin_trace(files::FileSystem& files, const Options& options, std::optional<Interruption> interruption,
                       std::uint64_t boot, Index last_index);
/// Identifies this boot of the machine. Returns 0 if the system does not tell.
std::uint64_t this_boot();

}  // namespace flotilla::datadir
