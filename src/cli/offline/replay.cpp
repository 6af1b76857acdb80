#include "flotilla/replay.hpp"
#include "cli/common/pipes.hpp"
#include "cli/common/report.hpp"
#include "cli/common/values.hpp"
#include "cli/common/verb.hpp"
#include "cli/offline/named_archive.hpp"
#include "cli/offline/next_steps.hpp"
#include "datadir/layout.hpp"
#include "flotilla/detail/value_text.hpp"
#include "log/synced_position.hpp"

namespace flotilla::cli {
namespace {

constexpr auto replay_details = R"(DIR is not changed.

This runs the commands in the log again. The installed program has only the built-in commands. The header
flotilla/replay.hpp shows how to build a program that has yours.

Start the new member with NEW as its data directory. Then start the others with empty directories, and with a
--cluster list or --join that names it.

Timers keep their times. So those that are overdue run as soon as the new member starts, and may change its data.

Never start members of the old cluster together with those of the new one: they do not know of each other.

Exit status: 0 done; 1 refused or damaged, and NEW is empty; 64 wrong usage.)";

struct ReplayWords {
  std::string directory;
  std::string new_directory;
  std::string backup;
  std::optional<std::uint64_t> index;
  std::optional<LogTime> time;
  bool accept_changed_replay = false;
  bool include_uncertain = false;
};

int run_replay(const ReplayWords& words, const Commands& commands) {
  ReplayOptions options;
  options.member_dir = words.directory;
  options.new_dir = words.new_directory;
  const auto backup = seekable(words.backup);
  if (!backup) return refuse(backup.error());
  options.backup = *backup;
  options.accept_changed_replay = words.accept_changed_replay;
  options.include_uncertain = words.include_uncertain;
  if (words.index) options.last_index = Index{*words.index};
  options.last_time = words.time;
  const auto replayed = flotilla::replay(options, commands);
  const auto archive = NamedArchive::of(words.directory);
  if (!replayed) {
    refuse(replayed.error());
    if (archive) {
      print(stderr, fmt::format("This member has an archive. `{}` needs no log, and also takes --index or --time.\n",
                                archive->restore_command()));
    }
    return Exit::refused;
  }
  if (replayed->uncertain_entries > 0) {
    print(stdout,
          fmt::format("WARNING: the last entries of this log ({}) were left out, because its member does not know\n"
                      "whether they were committed. They may include acknowledged commands. If you give up the old\n"
                      "cluster, repeat this with --include-uncertain, on the member with the newest log.\n",
                      replayed->uncertain_entries));
  }
  if (std::error_code code;
      !std::filesystem::exists(log::synced_position_path(datadir::log_path(options.member_dir)), code))
    print(stdout, "WARNING: log/synced is missing, so this may be an incomplete copy that lacks later entries.\n");
  if (!words.index && !replayed->next_time) {
    if (const auto end = archive ? archive->end() : NamedArchive::End(); !end) {
      print(stdout, fmt::format("WARNING: the archive {} may have later entries, but it cannot be read: {}.\n",
                                archive->path, end.error().message()));
    } else if (end->index > replayed->index) {
      print(stdout, fmt::format("WARNING: the archive has later entries, up to {}. `{}` saves them.\n",
                                end->index.value, archive->restore_command()));
    }
    if (options.last_time > replayed->time && replayed->uncertain_entries == 0)
      print(stdout, "WARNING: this log ends before the time that you asked for.\n");
    print(stdout,
          "If the old cluster had other members, one may have newer data. Before you empty their directories,\n"
          "compare the last entries that `flotilla recover` shows for all of them, and answer no.\n");
  }
  print(stdout,
        fmt::format("{} holds a new cluster of one member, with the data of {} (entry {}).\n"
                    "Its digest there was {:016x}.\n"
                    "{}\n"
                    "If it replaces the old cluster, stop all old members now. Start this member first.\n{}",
                    options.new_dir.string(), exact_time_text(replayed->time), replayed->index.value, replayed->digest,
                    replayed->next_time       ? fmt::format("The next entry, which was left out, is of {}.",
                                                            exact_time_text(*replayed->next_time))
                    : words.include_uncertain ? "The log has no later entry."
                                              : "The log has no later entry that is known to be committed.",
                    others_join));
  print_next_steps(words.new_directory);
  return Exit::done;
}

}  // namespace

void add_replay(Program& program) {
  const auto run = [&commands = program.commands](const ReplayWords& words) { return run_replay(words, commands); };
  auto [verb, words] = program.add<ReplayWords>(
      "replay", "make a new cluster of one member, with the data of an earlier moment", replay_details, run);
  add_path(verb, "DIR", words.directory, "the data directory of a member that does not run, or a copy of it");
  add_path(verb, "NEW", words.new_directory, "a new or empty directory for the new member");
  verb.add_option("--index", words.index,
                  "include the entries of the log up to N. `flotilla explain` says what each did")
      ->option_text("N")
      ->transform(whole_number(1));
  add_last_time(verb, words.time);
  verb.add_option("--backup", words.backup,
                  "begin with this backup, which must be older than the wanted moment. Default: begin with the last "
                  "checkpoint in DIR or with the first entry of the log")
      ->option_text("FILE");
  verb.add_flag(
      "--include-uncertain", words.include_uncertain,
      "also include the last entries of the log, which may not be committed, and accept a missing log/synced");
  verb.add_flag("--accept-changed-replay", words.accept_changed_replay,
                "accept that commands have a different effect than when they first ran");
  program.add_tables_option(verb);
}

}  // namespace flotilla::cli
