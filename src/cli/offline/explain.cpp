#include <algorithm>

#include "base/printable.hpp"
#include "cli/common/bytes.hpp"
#include "cli/common/connection.hpp"
#include "cli/common/pipes.hpp"
#include "cli/common/report.hpp"
#include "cli/common/values.hpp"
#include "cli/common/verb.hpp"
#include "cli/offline/archive_changes.hpp"
#include "cli/offline/archive_reader.hpp"
#include "cli/offline/named_archive.hpp"
#include "flotilla/replay.hpp"
#include "repair/history.hpp"
#include "schema/migration/steps.hpp"
#include "state/earlier/rules.hpp"
#include "state/values/payload.hpp"

namespace flotilla::cli {
namespace {

constexpr auto explain_details =
    R"(Prints the time of the entry, its caller, its command with the arguments, the result, and all writes. DIR is not changed.

To find the writes, this runs the commands in the log again. It needs room for the whole database in the directory for
temporary files (TMPDIR). The installed program has only the built-in commands. For other commands, it prints what the
log says, but no writes. The header flotilla/replay.hpp shows how to build a program that has yours.

The arguments and results of this program's typed commands are printed as JSON. Elsewhere, bytes that are not printable
ASCII are printed as \xHH.

DIR may also be an archive. That has the writes of every program's entries, but no commands, arguments or results.

Exit status: 0 explained; 1 refused, or the writes are not known; 64 wrong usage.)";

struct ExplainWords {
  std::string directory;
  std::uint64_t index = 0;
  std::string backup;
  ClusterId cluster;
  bool full = false;
};

std::string_view text_of(CommandEffect::Run run) {
  switch (run) {
    case CommandEffect::Run::ran: return "it ran";
    case CommandEffect::Run::repeated_call: return "it did not run again, because an earlier entry has the same call";
    case CommandEffect::Run::repeated_request: return "it did not run again, because its request id was used before";
    case CommandEffect::Run::refused: return "it was refused, and did not run";
  }
  return {};
}

void add_effect(Lines& lines, const Explanation& explained, const Commands& commands, std::size_t bytes_max) {
  const CommandEffect& effect = *explained.effect;
  const bool timer_is_gone = explained.timer && effect.run == CommandEffect::Run::repeated_request;
  lines.add(
      "effect", "{}",
      timer_is_gone ? "it did not run, because the timer had been cancelled or had already run" : text_of(effect.run));
  if (effect.result) {
    lines.add("result", "{}", result_text(function_of(commands, explained.command), *effect.result, bytes_max));
  } else {
    lines.add("error", "{}", in_quotes(effect.result.error().message(), bytes_max));
  }
  const bool undone = !effect.result && !effect.writes.empty();
  if (undone) lines.add("writes", "all rolled back, because the command failed:");
  if (effect.writes.empty()) lines.add("writes", "none");
  for (const Write& write : effect.writes) {
    lines.add(&write == &effect.writes.front() && !undone ? "writes" : "", "{}",
              write_text(commands, write, bytes_max));
  }
}

void add_command(Lines& lines, const Explanation& explained, const Commands& commands, std::size_t bytes_max) {
  lines.add("command", "{}", explained.command);
  const std::vector<std::string_view> args(explained.args.begin(), explained.args.end());
  const auto step = state::step_entry_text(state::earlier::successor_of(explained.command), args);
  if (step) lines.add("step", "{}", printable(*step));
  const model::Function function = function_of(commands, explained.command);
  for (std::size_t at = 0; !step && at < args.size(); ++at)
    lines.add(at == 0 ? "arguments" : "", "{}", argument_text(function, at, args[at], bytes_max));
  if (!explained.request_id.empty() && explained.timer)
    lines.add("timer", "{}", in_quotes(explained.request_id, bytes_max));
  if (!explained.request_id.empty() && !explained.timer)
    lines.add("request id", "{}", in_quotes(explained.request_id, bytes_max));
  if (explained.effect) add_effect(lines, explained, commands, bytes_max);
}

/// Adds the name of the token with which a command was called, if there is one.
Result<void> add_caller(Lines& lines, const std::string& directory, Index index) {
  const auto history = repair::History::open({.member_dir = directory});
  if (!history) return fail(history.error());
  const auto entry = (*history)->entry(index);
  if (!entry) return fail(entry.error());
  const auto command = state::decode_command(entry->payload.view());
  if (command && !command->caller.name.empty()) lines.add("caller", "{}", printable(command->caller.name));
  return {};
}

int run_explain(const ExplainWords& words, const Commands& commands) {
  const std::size_t bytes_max = words.full ? std::string_view::npos : shown_bytes_max;
  if (is_archive(words.directory)) {
    if (!words.backup.empty()) return refuse({Errc::invalid_argument, "an archive needs no --backup"});
    return explain_archived(words.directory, words.cluster, Index{words.index}, bytes_max);
  }
  if (words.cluster)
    return refuse(
        {Errc::invalid_argument, fmt::format("{} is no archive, so it takes no --cluster-id", words.directory)});
  ReplayOptions options;
  options.member_dir = words.directory;
  const auto backup = seekable(words.backup);
  if (!backup) return refuse(backup.error());
  options.backup = *backup;
  const auto explained = flotilla::explain(options, Index{words.index}, commands);
  if (!explained) {
    refuse(explained.error());
    std::string archive = words.directory;
    ClusterId cluster;
    if (!switch_to_named_archive(archive, cluster)) return Exit::refused;
    return explain_archived(archive, cluster, Index{words.index}, bytes_max);
  }
  Lines lines;
  lines.add("entry", "{} (term {})", explained->index.value, explained->term.value);
  lines.add("time", "{}", exact_time_text(explained->time));
  switch (explained->kind) {
    case Explanation::Kind::command:
      if (const auto added = add_caller(lines, words.directory, explained->index); !added) return refuse(added.error());
      add_command(lines, *explained, commands, bytes_max);
      break;
    case Explanation::Kind::configuration: lines.add("kind", "a change of the members, which are now:"); break;
    case Explanation::Kind::session:
      lines.add("kind", "the member {} has started", to_string(explained->member));
      break;
    case Explanation::Kind::empty: lines.add("kind", "an empty entry; it changes no data"); break;
  }
  for (const MemberInfo& member : explained->members) add_member(lines, member);
  print(stdout, lines.take());
  if (explained->effect) return Exit::done;
  print(stderr, fmt::format("\nIts result and its writes are not known: {}\n", explained->effect.error().message()));
  return Exit::refused;
}

}  // namespace

void add_explain(Program& program) {
  const auto run = [&commands = program.commands](const ExplainWords& words) { return run_explain(words, commands); };
  auto [verb, words] = program.add<ExplainWords>("explain", "say what an entry of the log did", explain_details, run);
  add_path(verb, "DIR", words.directory,
           "the data directory of a member that does not run, a copy of it, or an archive");
  verb.add_option("INDEX", words.index, "the entry")->required()->transform(whole_number(1));
  verb.add_option("--backup", words.backup,
                  "begin with this backup, which must be older than the entry. Default: begin with the last checkpoint "
                  "in DIR or with the first entry of the log")
      ->option_text("FILE");
  add_cluster_id(verb, words.cluster, "the cluster, if an archive has several");
  verb.add_flag("--full", words.full, "do not cut off long strings");
  program.add_tables_option(verb);
}

}  // namespace flotilla::cli
