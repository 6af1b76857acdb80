#include "datadir/interruption.hpp"

#include <fstream>
#include <utility>

#include <fmt/format.h>
#include <xxhash.h>

#include "base/build_id.hpp"
#include "base/log_sink.hpp"
#include "base/printable.hpp"
#include "commands/command_label.hpp"
#include "datadir/layout.hpp"
#include "datadir/skip.hpp"

namespace flotilla::datadir {

std::string Interruption::text() const {
  const std::string what =
      fmt::format("the command {} of entry {}", printable(command.label), command.entry.index.value);
  const std::string id = state::to_text(command.entry);
  const std::string remedy =
      was_applied
          ? fmt::format(
                "It had returned in an earlier run, so start the program that ran here before. As a "
                "last resort, the options skip_entries={} and accept_changed_replay make it fail",
                id)
          : fmt::format(
                "If the cluster does not get past it by itself, repair the command, or make this entry fail on all "
                "members, with `flotilla skip {0} DIR` or the option skip_entries={0}",
                id);
  if (is_repeated()) {
    return fmt::format("{} runs of this member have ended during {}, so it probably crashes or never returns. {}",
                       command.runs, what, remedy);
  }
  return fmt::format(
      "a run of this member has ended during {}. If the process was killed for another reason, this means nothing. "
      "Otherwise, the command may crash or hang again. {}",
      what, remedy);
}

std::optional<Interruption> find_interruption(files::FileSystem& files, const std::filesystem::path& data_dir,
                                              log::Log& log, Index checkpoint, const state::SkippedEntries& skipped) {
  auto command = state::CommandTrace::read_unfinished(files, trace_path(data_dir));
  if (!command || skipped.contains(command->entry)) return std::nullopt;
  // The trace may be older than the log, for example after a power loss, or after a run of a release that writes no
  // trace.
  const EntryStatus status = entry_status_of(command->entry, log, checkpoint).value_or(EntryStatus::foreign);
  if (status != EntryStatus::pending && status != EntryStatus::applied) return std::nullopt;
  return Interruption{std::move(*command), status == EntryStatus::applied};
}

BegunTrace begin_trace(files::FileSystem& files, const Options& options, std::optional<Interruption> interruption,
                       std::uint64_t boot, Index last_index) {
  const auto before = state::CommandTrace::read_origin(files, trace_path(options.data_dir));
  // A power loss can take this member's newest votes with it, so it may have voted for any entry that it had before.
  const bool is_same_boot = boot != 0 && boot == before.boot;
  const state::CommandTrace::Origin origin{boot, build_id(options.build_id),
                                           is_same_boot ? before.inherited : last_index};
  BegunTrace begun{
      .inherited = origin.inherited,
      .was_interrupted = state::CommandTrace::read_unfinished(files, trace_path(options.data_dir)).has_value()};
  if (interruption) {
    state::UnfinishedCommand& command = interruption->command;
    const bool is_same_build = origin.build == before.build;
    if (is_same_build && !interruption->was_applied) begun.interrupted = command.entry.index;
    if (interruption->is_repeated()) begun.suspect = begun.interrupted;
    if (begun.suspect > origin.inherited && !is_library_command(command.label)) begun.crashing = command.entry;
    log_line(options.log_sink, interruption->is_repeated() ? LogLevel::error : LogLevel::warning, "{}",
             interruption->text());
    if (!is_same_build) command.runs = 0;  // this build may have corrected the command
  }
  auto trace = state::CommandTrace::open(files, trace_path(options.data_dir),
                                         interruption ? std::optional(interruption->command) : std::nullopt, origin);
  if (trace) {
    begun.trace = std::move(*trace);
  } else {
    log_line(options.log_sink, LogLevel::warning, "if a command crashes in this run, the next start cannot name it: {}",
             trace.error().message());
  }
  return begun;
}

std::uint64_t this_boot() {
  std::string id;
  std::ifstream("/proc/sys/kernel/random/boot_id") >> id;
  return id.empty() ? 0 : XXH3_64bits(id.data(), id.size()) | 1;
}

}  // namespace flotilla::datadir
