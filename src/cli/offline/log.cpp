#include <deque>
#include <span>
#include <string>

#include <fmt/format.h>

#include "base/printable.hpp"
#include "cli/common/bytes.hpp"
#include "cli/common/connection.hpp"
#include "cli/common/report.hpp"
#include "cli/common/values.hpp"
#include "cli/common/verb.hpp"
#include "cli/offline/archive.hpp"
#include "cli/offline/archive_changes.hpp"
#include "cli/offline/archive_reader.hpp"
#include "cli/offline/named_archive.hpp"
#include "cli/offline/redis_entry.hpp"
#include "commands/command_label.hpp"
#include "repair/history.hpp"
#include "schema/migration/steps.hpp"
#include "state/earlier/rules.hpp"
#include "state/values/payload.hpp"

namespace flotilla::cli {
namespace {

constexpr auto log_details =
    R"(Prints the entry, its time in UTC, the command and its arguments. This finds the entry that `flotilla explain` and
`flotilla replay` need. It changes nothing. The arguments of this program's typed commands are printed as JSON.
A call with a named token ends with `by` and its name.

An entry may have several Redis commands. Each gets a line with the number of its database, such as redis[0] DEL("a").
--command finds them in upper or lower case. The log has the call of a script, but not the commands that it runs.
Changes of users and settings have other names, such as redis_set_user.

The steps of `flotilla migrate` are the commands __schema and __schema_remove. Their arguments are printed in words.

DIR may also be an archive, which is the directory of `serve --journal`, even while members write to it. It has no commands,
so each line is then a change of a row, or a message. Rows of declared tables are printed as JSON. With --from or --since, all
changes from there on are printed. With one of the options for archives, a data directory stands for its archive. docs/journal.md shows how to find deleted rows and put them back.

Exit status: 0 done; 1 refused or damaged, the output says why; 64 wrong usage.)";

struct LogWords {
  std::string directory;
  std::optional<std::uint64_t> from;
  std::optional<std::uint64_t> last;
  std::string command;
  ChangeArguments changes;
};

constexpr std::size_t argument_bytes_max = 40;
constexpr std::size_t line_bytes_max = 160;

std::string line_with(const raft::Entry& entry, std::string_view caller, std::string_view call) {
  return fmt::format("{:>10}  {}  {}{}{}\n", entry.index.value,
                     exact_time_text(LogTime(std::chrono::microseconds(entry.time))), call,
                     caller.empty() ? "" : " by ", printable(caller));
}

std::string line_of(const raft::Entry& entry, std::string_view caller, std::string_view name,
                    std::span<const std::string_view> args, const model::Function& function = {}) {
  std::string arguments;
  for (std::size_t at = 0; at < args.size(); ++at) {
    if (!arguments.empty()) arguments += ", ";
    if (arguments.size() > line_bytes_max) {
      arguments += "...";
      break;
    }
    arguments += argument_text(function, at, args[at], argument_bytes_max);
  }
  return line_with(entry, caller, fmt::format("{}({})", name, arguments));
}

/// Returns a line for each call of `wanted` in the entry. An empty `wanted` stands for all commands.
std::string lines_of(const raft::Entry& entry, const state::CommandPayload& command, std::string_view wanted,
                     const Commands& commands) {
  const std::string label = command_label(command.name, entry.version());
  const std::string_view caller = command.caller.name;
  const bool all = wanted.empty() || command.name == wanted || label == wanted;
  if (const auto step = state::step_entry_text(state::earlier::successor_of(command.name), command.args))
    return all ? line_with(entry, caller, fmt::format("{}: {}", label, printable(*step))) : "";
  const auto redis = decode_redis_entry(command.name, command.args);
  if (!redis) return all ? line_of(entry, caller, label, command.args, function_of(commands, label)) : "";
  std::string lines;
  std::string_view database = redis->database;
  for (const RedisEntry::Command& one : redis->commands) {
    if (all || one.is(wanted))
      lines += line_of(entry, caller, fmt::format("{}[{}] {}", label, database, one.name), one.args);
    const bool selects = one.is("SELECT") && one.args.size() == 1 &&
                         one.args[0].find_first_not_of("0123456789") == std::string_view::npos;
    if (selects) database = one.args[0];
  }
  return lines;
}

int run_log(LogWords words, const Commands& commands) {
  if (words.changes != ChangeArguments()) switch_to_named_archive(words.directory, words.changes.cluster);
  if (is_archive(words.directory)) {
    if (words.command.empty()) return log_archive(words.directory, words.changes, words.from, words.last);
    return refuse(
        {Errc::invalid_argument, "an archive has no commands, only their changes. Use --table instead of --command"});
  }
  if (words.changes != ChangeArguments())
    return refuse({Errc::invalid_argument,
                   fmt::format("{} is no archive, so only --from, --command and --last apply", words.directory)});
  const bool first = words.from && !words.last;
  const std::uint64_t count = words.last.value_or(100);
  ReplayOptions options;
  options.member_dir = words.directory;
  const auto history = repair::History::open(options);
  if (!history) return refuse(history.error());
  std::deque<std::string> lines;
  std::uint64_t matches = 0;
  for (Index next = std::max(Index{words.from.value_or(1)}, (*history)->first_index());
       next <= (*history)->last_index() && !(first && matches > count);) {
    const auto entries = (*history)->entries(next);
    if (!entries) return refuse(entries.error());
    next = entries->back().index.next();
    for (const raft::Entry& entry : *entries) {
      if (entry.type != raft::EntryType::command) continue;
      const auto command = state::decode_command(entry.payload.view());
      if (!command) continue;
      std::string found = lines_of(entry, *command, words.command, commands);
      if (found.empty()) continue;
      if (++matches > count && first) break;
      lines.push_back(std::move(found));
      if (lines.size() > count) lines.pop_front();
    }
  }
  for (const std::string& line : lines) print(stdout, line);
  if (matches > count) {
    print(stderr, first ? "Later calls are not shown. Repeat this with a higher --from.\n"
                        : fmt::format("Earlier calls are not shown. --last {} shows all.\n", matches));
  }
  print(stderr, fmt::format("The log has the entries {} to {}.\n", (*history)->first_index().value,
                            (*history)->last_index().value));
  return Exit::done;
}

void add_change_options(CLI::App& verb, ChangeArguments& words) {
  auto* const table =
      verb.add_option("--table", words.table, "archive: only changes of this table")->option_text("TABLE");
  verb.add_option_function<std::string>(
          "--key", [&words](const std::string& key) { words.key = key; },
          "archive: only those of this key, or of a declared key with these first parts")
      ->option_text("KEY")
      ->needs(table);
  add_time(verb, "--since", words.since, "archive: begin at this time. Without a zone, it is in UTC");
  add_time(verb, "--until", words.until, "archive: end at this time");
  verb.add_option("--to", words.to, "archive: end with this entry")->option_text("INDEX")->transform(whole_number(1));
  verb.add_flag("--removals", words.removals, "archive: only changes that remove rows");
  verb.add_flag("--json", words.json, "archive: print whole changes, as `flotilla follow` does");
  verb.add_flag("--old-rows", words.old_rows,
                "archive: print the rows as they were before these changes, for `flotilla import`. It needs room for "
                "the database in TMPDIR")
      ->needs(table)
      ->excludes("--last");
  verb.add_flag("--include-changed", words.include_changed,
                "with --old-rows: also print the rows that have changed again since. Default: list them as left out")
      ->needs("--old-rows");
  add_branch(verb, words.branch);
  add_cluster_id(verb, words.cluster, "archive: the cluster, if it has several");
}

}  // namespace

void add_log(Program& program) {
  const auto run = [&commands = program.commands](const LogWords& words) { return run_log(words, commands); };
  auto [verb, words] = program.add<LogWords>(
      "log", "list the commands in the log of a stopped member, or the changes in an archive", log_details, run);
  add_path(verb, "DIR", words.directory, "the data directory, or an archive");
  verb.add_option("--from", words.from, "begin with this entry (default: the oldest in the log)")
      ->option_text("INDEX")
      ->transform(whole_number());
  verb.add_option("--command", words.command, "only calls of this command")->option_text("NAME");
  verb.add_option("--last", words.last, "only the last N entries (default: 100, or the first 100 if you use --from)")
      ->option_text("N")
      ->transform(whole_number(1));
  add_change_options(verb, words.changes);
  program.add_tables_option(verb);
}

}  // namespace flotilla::cli
