// The subcommand `migrate`.
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "base/printable.hpp"
#include "cli/common/connection.hpp"
#include "cli/common/report.hpp"
#include "cli/common/values.hpp"

namespace flotilla::cli {
namespace {

constexpr auto migrate_details =
    R"(Runs the steps that the members' program declares, one after the other: it records the types of tables, builds
indexes, converts rows and drops what is marked as dropped. Commands and reads continue. All voters must run the same program.
This one needs no declarations. See docs/changing.md.

After each step, a program that lacks it cannot start.

If you interrupt this, the step that has begun keeps running. Run it again for the later ones, or to give the running
one another pace. If a step fails, the output names the row, and nothing is lost. Correct the program,
or the row with `flotilla put` or `flotilla del`, and run this again.

--rebuild compares an index with its rows. If they differ, it removes the index and builds it again. Until that is done, reads
through the index fail, and it enforces no uniqueness.

Exit status: 0 done, or nothing to do; 1 refused or failed, and the output says why; 64 wrong usage.)";

struct MigrateArguments : Surveying {
  ConnectionWords connection;
  bool dry_run = false;
  std::vector<std::string> rebuild;
  std::optional<std::uint32_t> rows_per_second;
};

/// Shows the progress of the steps. On a terminal, each line overwrites the previous one. Any other output gets a line
/// for each new step, and one every ten seconds.
class StepProgress {
 public:
  void show(const Status::Step& step) {
    if (::isatty(STDERR_FILENO) != 0) {
      has_line_ = true;
      return print(stderr, "\r\x1b[K" + step_text(step));
    }
    const auto now = std::chrono::steady_clock::now();
    const bool is_same = std::exchange(step_, step.description()) == step.description();
    if (is_same && now - printed_ < std::chrono::seconds(10)) return;
    printed_ = now;
    print(stderr, step_text(step) + "\n");
  }
  void end() const {
    if (has_line_) print(stderr, "\r\x1b[K");
  }

 private:
  std::string step_;
  std::chrono::steady_clock::time_point printed_;
  bool has_line_ = false;
};

/// Checks with the other members that there are no steps. During a rolling upgrade, the member that was asked may still
/// run the old program, which has none.
int confirm_nothing_to_do(const MigrateArguments& args, const Status& asked) {
  const Survey::Result survey = Survey(client_options(args.connection)).ask();
  for (const MemberHealth& member : survey.health.members) {
    if (!member.status || member.status->steps.empty() || member.status->applied_index < asked.applied_index) continue;
    return refuse(
        Error(Errc::unknown_command,
              fmt::format("The program of {} has no steps, but that of {} has one to {}. Nothing was changed. "
                          "Run this again when all members have the same program.",
                          asked.listen, member.info.address, member.status->steps.front().description())));
  }
  print(stdout, "There is nothing to do.\n");
  return Exit::done;
}

int run_migrate(const MigrateArguments& args) {
  auto client = connect(args.connection);
  if (!client) return refuse(client.error());
  // After a linearizable read, the member knows of all steps that have ended.
  const auto status = client->tables().and_then([&](const auto&) { return client->status(); });
  if (!status) return refuse(status.error());
  if (status->steps.empty() && args.rebuild.empty()) return confirm_nothing_to_do(args, *status);
  Lines lines;
  for (const Status::Step& step : status->steps) {
    lines.add(to_string(step.state), "{}", step_text(step));
    if (!step.note.empty()) lines.add("", "{}", printable(step.note));
    if (!step.failure.empty()) lines.add("", "in the previous attempt: {}", printable(step.failure));
  }
  print(stdout, lines.take());
  if (args.dry_run) return Exit::done;
  StepProgress progress;
  const auto migrated = client->migrate(
      {.rows_per_second = args.rows_per_second ? *args.rows_per_second : model::MigrateOptions::adaptive,
       .progress = [&](const Status::Step& step) { progress.show(step); },
       .rebuild = args.rebuild});
  progress.end();
  if (migrated) {
    print(stdout, "All steps are done.\n");
    return Exit::done;
  }
  refuse(migrated.error());
  if (migrated.error() == Errc::command_failed)
    print(stderr,
          "The step has failed, and nothing is lost. Correct the program, or the row with `flotilla put` or `flotilla "
          "del`, and run this again.\n");
  return Exit::refused;
}

}  // namespace

void add_migrate(Program& program) {
  auto [subcommand, args] = program.add<MigrateArguments>(
      "migrate", "bring the stored schema up to what the members' program declares", migrate_details, run_migrate);
  add_connection(subcommand, args.connection);
  subcommand.add_flag("--dry-run", args.dry_run, "only list the steps");
  subcommand
      .add_option("--rebuild", args.rebuild, "build this index again if it differs from its rows. May be repeated")
      ->option_text("TABLE.INDEX")
      ->allow_extra_args(false)
      ->excludes("--dry-run");
  subcommand
      .add_option("--rows-per-second", args.rows_per_second,
                  "the pace of a step while other commands run. By default, it follows the load")
      ->option_text("N")
      ->transform(whole_number(1, UINT32_MAX));
}

}  // namespace flotilla::cli
