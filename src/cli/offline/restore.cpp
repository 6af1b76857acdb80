#include "repair/restore.hpp"

#include <chrono>

#include "cli/common/pipes.hpp"
#include "cli/common/report.hpp"
#include "cli/common/values.hpp"
#include "cli/common/verb.hpp"
#include "cli/offline/archive.hpp"
#include "cli/offline/backup_cluster.hpp"
#include "cli/offline/named_archive.hpp"
#include "cli/offline/next_steps.hpp"
#include "commands/command_label.hpp"
#include "flotilla/detail/redis_restore.hpp"
#include "repair/test_copy.hpp"
#include "repair/time_reset.hpp"

namespace flotilla::cli {
namespace {

constexpr auto restore_details =
    R"(It first checks the backup as `flotilla verify` does. Run it on one machine, or with the same
backup on several. Members that were restored from one backup and list each other form one cluster.

FILE may also be an archive, which is the directory of `serve --journal`, or a data directory that names one. Without --time or --index, the result has its newest
entry. A missing or damaged file is named, and fails the restore unless another member's file has the same entries. See
docs/journal.md.

Start each member with DIR as its data directory, and any others with empty directories. Give all the same
--cluster list.

Never start members of the old cluster together with those of the new one: they do not know of each other.

--reset-time is for a cluster whose time is far ahead, because a clock was wrong. Use it on one machine only, whose
clock is right. Request ids, tokens and Redis keys keep the time that they had left, and a migration step resumes. Times that the application has stored
do not change. See docs/disasters.md#clocks-were-wrong.

Exit status: 0 restored; 1 refused or damaged, and nothing was restored; 64 wrong usage.)";

struct RestoreWords {
  std::string file;
  std::string directory;
  ClusterId cluster_id;
  bool reset_time = false;
  bool test_copy = false;
  std::string branch;
  std::string timers;
  std::optional<LogTime> time;
  std::optional<std::uint64_t> index;
};

int restore_at_present(const RestoreWords& words, const state::Backup& backup, std::chrono::microseconds ahead) {
  const repair::TimeReset reset{
      .span = static_cast<std::uint64_t>(ahead.count()),
      .moves_timer = [&](std::string_view command) -> std::optional<bool> {
        if (flotilla::detail::is_redis_timer(command) || is_schema_command(command) || is_tokens_command(command))
          return true;
        return words.timers.empty() ? std::nullopt : std::optional(words.timers == "move");
      },
      .move_stored_times =
          [ahead](WriteTxn& txn, std::string_view from) {
            return flotilla::detail::move_redis_expiries(txn, ahead, from);
          }};
  const auto done =
      repair::restore_earlier(surroundings(), words.file, backup, words.directory, reset, ReadProgress(backup.bytes));
  if (!done) return refuse(done.error());
  print(stdout, fmt::format("{} holds a new cluster of one member, with the data of entry {}.\n"
                            "Its time was set back from {} to {}, by {} microseconds.\n"
                            "Subtract that from the log times that the application has stored.\n"
                            "Stop all old members now. Start this member first.\n{}",
                            words.directory, backup.index.value, time_text(backup.time),
                            time_text(backup.time - reset.span), reset.span, others_join));
  print_next_steps(words.directory);
  return Exit::done;
}

int restore_into(RestoreWords& words) {
  switch_to_named_archive(words.file, words.cluster_id);
  if (std::error_code ignored; std::filesystem::is_directory(words.file, ignored)) {
    if (words.reset_time)
      return refuse(Error(Errc::invalid_argument,
                          "--reset-time needs a backup. Restore the archive, and take a backup of the result"));
    repair::ArchiveRestore wanted{words.file, words.cluster_id};
    wanted.branch = words.branch;
    if (words.index) wanted.index = Index{*words.index};
    if (words.time) wanted.time = std::max<std::int64_t>(words.time->time_since_epoch().count(), 0);
    return restore_archive(std::move(wanted), words.directory);
  }
  if (words.index || words.time || !words.branch.empty()) {
    return refuse(
        Error(Errc::invalid_argument,
              fmt::format("--time, --index and --branch need an archive, but {} is no directory. Nothing was restored",
                          words.file)));
  }
  const auto input = seekable(words.file);
  if (!input) return refuse(input.error());
  words.file = *input;
  const std::filesystem::path file = words.file;
  const std::filesystem::path directory = words.directory;
  const auto found = read_backup_of(words.cluster_id, file);
  if (!found) return refuse(found.error());
  if (words.reset_time) {
    const auto now = std::chrono::floor<std::chrono::microseconds>(std::chrono::system_clock::now());
    const auto ahead = std::chrono::microseconds(found->time) - now.time_since_epoch();
    if (ahead.count() > 0) return restore_at_present(words, *found, ahead);
    print(stdout, "The time of the backup is not ahead of this machine's clock, so it needs no reset.\n");
  }
  const auto backup = repair::restore(surroundings(), file, directory, ReadProgress(found->bytes));
  if (!backup) return refuse(backup.error());
  print(stdout, fmt::format("{} holds the data of {} (entry {}), and begins a new cluster when it starts.\n"
                            "If it replaces the old cluster, stop all old members now.\n"
                            "Start the others with the same backup restored, or with empty directories. Give all the "
                            "same --cluster list.\n"
                            "With a list that does not name this member, they can form a second cluster.\n"
                            "Take a new backup, because older ones belong to the previous cluster.\n",
                            directory.string(), time_text(backup->time), backup->index.value));
  print_next_steps(words.directory);
  return Exit::done;
}

int run_restore(RestoreWords& words) {
  if (const int status = restore_into(words); status != Exit::done || !words.test_copy) return status;
  if (const auto made = repair::make_test_copy(words.directory); !made) return refuse(made.error());
  print(stdout, "This is a test copy, so it runs alone and writes no archive. The old cluster can go on.\n");
  return Exit::done;
}

}  // namespace

void add_restore(Program& program) {
  auto [verb, words] = program.add<RestoreWords>(
      "restore", "make a member of a new cluster from a backup, or from any moment of an archive", restore_details,
      run_restore);
  add_path(verb, "FILE", words.file, "the backup, or - for standard input; or an archive");
  add_path(verb, "DIR", words.directory, "a new or empty directory for the member");
  add_backup_cluster(verb, words.cluster_id);
  verb.add_option("--index", words.index, "include the entries up to N")
      ->option_text("N")
      ->transform(whole_number(1))
      ->excludes(add_last_time(verb, words.time));
  add_branch(verb, words.branch);
  verb.add_flag("--test-copy", words.test_copy,
                "make a copy that ignores --journal, --cluster and --join when it runs");
  auto* const reset =
      verb.add_flag("--reset-time", words.reset_time, "begin at the present time, if that of the backup is ahead");
  verb.add_option("--timers", words.timers,
                  "with --reset-time, for timers of the application: move them, which changes their ids, or keep them, "
                  "which makes them late")
      ->option_text("move|keep")
      ->check(CLI::IsMember({"move", "keep"}))
      ->needs(reset);
}

}  // namespace flotilla::cli
