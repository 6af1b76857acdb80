#include "cli/offline/doctor_report.hpp"

#include <string_view>

#include <fmt/format.h>

#include "base/printable.hpp"
#include "cli/common/report.hpp"
#include "cli/offline/named_archive.hpp"
#include "datadir/identity.hpp"
#include "datadir/lock_holder.hpp"
#include "files/ownership.hpp"
#include "log/format.hpp"

namespace flotilla::cli {
namespace {

// --- JSON

using cli::json;  // the functions below would hide it

std::string json(const datadir::Identity& identity) {
  return object({{"cluster_id", identity.cluster_id ? json_text(identity.cluster_id.text()) : "null"},
                 {"node_id", json_text(to_string(identity.node_id))},
                 {"incarnation", json(identity.incarnation)}});
}

std::string json(const log::SegmentStart& start) {
  return object({{"name", json_text(log::segment_name(start.segment.id))},
                 {"bytes", json(start.segment.bytes)},
                 {"first_block", or_null(start.first, [](const auto& block) { return json(block.number); })}});
}

std::string json(const log::Log::Recovered& log, const std::optional<repair::Examination::TornTail>& torn_tail) {
  const NodeId vote = log.hard_state.voted_for;
  return object({{"first_index", json(log.first_index.value)},
                 {"last_index", json(log.last_index.value)},
                 {"last_term", json(log.last_term.value)},
                 {"term", json(log.hard_state.term.value)},
                 {"vote", vote ? json_text(to_string(vote)) : "null"},
                 {"commit_index", json(log.commit_index.value)},
                 {"blocks", json(log.blocks)},
                 {"torn_tail", or_null(torn_tail, [](const auto& tail) {
                    return object({{"segment", json_text(tail.segment)}, {"offset", json(tail.offset)}});
                  })}});
}

std::string json(const state::Checkpoint& checkpoint) {
  return object({{"index", json(checkpoint.index.value)},
                 {"term", json(checkpoint.term.value)},
                 {"transaction", json(checkpoint.meta.txn_id())},
                 {"installed", json(checkpoint.installed)}});
}

std::string json(const repair::Examination::Problem& problem) {
  return object({{"part", json_text(problem.part)},
                 {"code", fmt::to_string(problem.error.code().value())},
                 {"message", json_text(problem.error.message())}});
}

std::string json(const repair::ExaminedIndex& index) {
  return object({{"name", json_text(index.name)},
                 {"with_functions", json(index.with_functions)},
                 {"problem", index.problem.empty() ? "null" : json_text(index.problem)}});
}

std::string json(const state::UnfinishedCommand& command, std::uint64_t ended_runs) {
  return object({{"entry", json_text(state::to_text(command.entry))},
                 {"index", json(command.entry.index.value)},
                 {"command", json_text(command.label)},
                 {"ended_runs", json(ended_runs)}});
}

std::string unfinished_json(const repair::Examination& found) {
  if (found.interruption) return json(found.interruption->command, found.interruption->command.runs);
  return found.running ? json(*found.running, 0) : "null";
}

// --- Text

void add_log_lines(Lines& lines, const repair::Examination& found) {
  std::uint64_t bytes = 0;
  for (const auto& start : found.segments) bytes += start.segment.bytes;
  if (!found.segments.empty()) {
    lines.add("segments", "{} to {}, {}", log::segment_name(found.segments.front().segment.id),
              log::segment_name(found.segments.back().segment.id), size_of(bytes));
  }
  if (!found.log) return;
  const log::Log::Recovered& log = *found.log;
  if (log.first_index > log.last_index) {
    lines.add("log", "no entries; the next one is {}, the term {}", log.first_index.value, log.hard_state.term.value);
  } else {
    lines.add("log", "entries {} to {} (term {}), committed up to {} or further; current term {}",
              log.first_index.value, log.last_index.value, log.last_term.value, log.commit_index.value,
              log.hard_state.term.value);
  }
  if (found.torn_tail)
    lines.add("", "torn tail in {} from byte {} on", found.torn_tail->segment, found.torn_tail->offset);
}

void add_versions(Lines& lines, const repair::Examination& found) {
  if (!found.content || !found.content->applied.versions || !found.log) return;
  const bool has_more = found.log->last_index > found.content->applied.index;
  for (const auto& [name, in_use] : *found.content->applied.versions) {
    const bool needed = found.log->first_index < in_use.since;
    lines.add("command", "{} has version {} since entry {}; the log {}", name, in_use.version, in_use.since.value,
              needed     ? "still needs the version before"
              : has_more ? "may have other versions after the checkpoint, which `flotilla log` shows"
                         : "needs no other version");
  }
}

void add_indexes(Lines& lines, const repair::Examination& found) {
  for (const repair::ExaminedIndex& index : found.indexes) {
    if (!index.problem.empty()) continue;
    if (index.is_rule) {
      lines.add("rule", "{}: {}", printable(index.name),
                index.with_functions ? "holds" : "not checked, because this program lacks its functions");
      continue;
    }
    lines.add("index", "{}: {}", printable(index.name),
              index.with_functions ? "has the keys that this program computes"
                                   : "fits its rows, but this program lacks the functions to check its keys");
  }
  for (const repair::ExaminedIndex& index : found.indexes) {
    if (index.problem.empty()) continue;
    lines.add(
        "PROBLEM",
        "{}. If the member refuses to start, stop all members, and start them with the same program and the option "
        "accept_changed_schema. Then run: flotilla migrate --rebuild {}",
        printable(index.problem), printable(index.name));
  }
}

std::string_view verdict(const repair::Examination& found) {
  if (found.sound() && found.live) return "nothing wrong was seen, but only a stopped member can be verified";
  if (found.sound() && found.has_old_identity())
    return "the member would stop right after its start; nothing was changed";
  if (found.sound() && found.has_fatal_entry())
    return "the files are intact, but a command would probably stop the member again, see PROBLEM; nothing was changed";
  if (found.sound() && !found.misfit.empty())
    return "the files are intact, but they need another program, see PROBLEM; nothing was changed";
  if (found.sound() && found.has_wrong_index())
    return "the files are intact, but an index differs from its rows, see PROBLEM; nothing was changed";
  if (found.sound()) return "sound";
  if (!found.identity && found.problems.front().error == Errc::not_found) return "there is nothing to examine";
  if (found.refused()) return "a start would fail, see PROBLEM; nothing was changed";
  if (found.has_old_identity()) return "damaged, and the file `node` is older than the data. Do not start this member";
  if (found.repairs_itself) return "damaged. Start the member: it gets the data of a sound voter, if there is one";
  return "damaged, but a start would not notice, because it checks no database file that is larger than "
         "Options::verify_bytes_max (by default 1 GiB). Do not start this member; nothing was changed";
}

}  // namespace

std::string doctor_text(const repair::Examination& found) {
  Lines lines;
  lines.add("directory", "{}", found.directory.string());
  if (found.live) {
    lines.add("live", "{} has the directory open; this shows the member at one moment, and nothing is verified",
              datadir::describe_holder(found.directory));
  }
  if (const std::string foreign = found.identity ? files::find_foreign_file(found.directory) : ""; !foreign.empty())
    lines.add("owner", "{}", foreign);
  if (found.identity) {
    lines.add("member id", "{}, incarnation {}", to_string(found.identity->node_id), found.identity->incarnation);
    lines.add("cluster id", "{}", found.identity->cluster_id ? found.identity->cluster_id.text() : "none yet");
  }
  if (const auto archive = NamedArchive::of(found.directory)) lines.add("archive", "{}", archive->path);
  add_log_lines(lines, found);
  if (found.checkpoint) {
    lines.add("checkpoint", "of {} at entry {} (term {}), transaction {}{}", found.database,
              found.checkpoint->index.value, found.checkpoint->term.value, found.checkpoint->meta.txn_id(),
              found.checkpoint->installed ? ", an installed snapshot" : "");
  }
  if (found.content) add_content(lines, *found.content);
  add_versions(lines, found);
  for (const std::string& step : found.start) lines.add("a start", "{}", step);
  add_indexes(lines, found);
  if (!found.misfit.empty()) lines.add("PROBLEM", "{}", printable(found.misfit));
  for (const auto& problem : found.problems) lines.add("PROBLEM", "{}: {}", problem.part, problem.error.message());
  if (found.interruption) lines.add(found.has_fatal_entry() ? "PROBLEM" : "WARNING", "{}", found.interruption->text());
  if (found.running) {
    lines.add("running", "the command {} of entry {}, whose id is {}", printable(found.running->label),
              found.running->entry.index.value, state::to_text(found.running->entry));
  }
  if (found.identity && !found.live && !found.locked)
    lines.add("note", "the file LOCK does not exist, so a member could have started during the examination");
  lines.add("verdict", "{}", verdict(found));
  return lines.take();
}

std::string doctor_json(const repair::Examination& found) {
  const auto print = [](const auto& value) { return json(value); };
  const std::string live = object({{"process", fmt::to_string(found.holder)}});
  return object({{"directory", json_text(found.directory.string())},
                 {"sound", json(found.is_flawless())},
                 {"live", found.live ? live : "null"},
                 {"locked", json(found.locked)},
                 {"identity", or_null(found.identity, print)},
                 {"segments", list(found.segments, print)},
                 {"log", or_null(found.log, [&](const auto& log) { return json(log, found.torn_tail); })},
                 {"database", found.database.empty() ? "null" : json_text(found.database)},
                 {"leftovers", list(found.leftovers, [](const std::string& name) { return json_text(name); })},
                 {"checkpoint", or_null(found.checkpoint, print)},
                 {"content", or_null(found.content, print)},
                 {"indexes", list(found.indexes, print)},
                 {"misfit", found.misfit.empty() ? "null" : json_text(found.misfit)},
                 {"start", list(found.start, [](const std::string& step) { return json_text(step); })},
                 {"unfinished", unfinished_json(found)},
                 {"problems", list(found.problems, print)}}) +
         "\n";
}

}  // namespace flotilla::cli
