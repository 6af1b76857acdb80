#include "cli/offline/archive.hpp"

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <sstream>
#include <vector>

#include <fmt/ranges.h>

#include "base/printable.hpp"
#include "cli/common/report.hpp"
#include "cli/common/verb.hpp"
#include "cli/offline/next_steps.hpp"
#include "flotilla/detail/redis_restore.hpp"
#include "repair/archive_check.hpp"

namespace flotilla::cli {
namespace {

std::string moment_text(Index index, std::uint64_t time) {
  return fmt::format("entry {} of {}", index.value, exact_time_text(LogTime(std::chrono::microseconds(time))));
}

Result<std::vector<ClusterId>> clusters_in_archive(const std::string& archive, const ClusterId& wanted,
                                                   const std::string& branch) {
  auto clusters = journal::list_clusters(files::posix_file_system(), archive);
  if (clusters && clusters->empty()) {
    return fail(
        Errc::not_found,
        fmt::format("{} is a directory, but no archive. Name a backup, or the directory that --journal named, in "
                    "which each cluster has a folder",
                    archive));
  }
  if (clusters && !wanted && !branch.empty()) {
    std::erase_if(*clusters, [&](const ClusterId& one) {
      return !files::posix_file_system().exists(fmt::format("{}/{}/{}", archive, one.text(), branch)).value_or(true);
    });
    if (clusters->empty()) return fail(Errc::not_found, fmt::format("{} has no branch {}", archive, branch));
  }
  if (!clusters || !wanted) return clusters;
  if (std::ranges::count(*clusters, wanted) > 0) return std::vector{wanted};
  return fail(Errc::wrong_cluster,
              fmt::format("{} has no files of the cluster {}; nothing was changed", archive, wanted.text()));
}

Error ambiguous_archive_error(const std::string& archive, const std::vector<ClusterId>& clusters) {
  std::string text =
      fmt::format("{} has several clusters, as after an earlier restore. Nothing was restored. Choose one:", archive);
  for (const ClusterId& cluster : clusters) {
    journal::ArchiveFile newest;
    const auto chains =
        journal::list_chains(files::posix_file_system(), archive, cluster).value_or(std::vector<journal::Chain>());
    for (const journal::Chain& chain : chains) {
      if (!chain.volumes.empty() && newest.is_older_than(chain.volumes.back())) newest = chain.volumes.back();
    }
    text += fmt::format("\n  --cluster-id {}   ends with {}", cluster.text(), moment_text(newest.last, newest.time));
  }
  return {Errc::invalid_argument, text};
}

std::string archive_json(const ClusterId& cluster, const repair::ArchiveReport& report) {
  const auto span = [](const repair::ArchiveReport::Span& one) {
    return object({{"first_index", json(one.first.last.value)},
                   {"first_time", json(one.first.time)},
                   {"last_index", json(one.last.last.value)},
                   {"last_time", json(one.last.time)}});
  };
  return object({{"cluster_id", json_text(cluster.text())},
                 {"backups", json(report.backups)},
                 {"volumes", json(report.volumes)},
                 {"bytes", json(report.bytes)},
                 {"spans", list(report.spans, span)},
                 {"forks", list(report.forks, [](const journal::Fork& fork) { return json_text(fork.text()); })},
                 {"problems", list(report.problems, json_text)}});
}

void add_archive_lines(Lines& lines, const ClusterId& cluster, const repair::ArchiveReport& report) {
  lines.add("cluster id", "{}", cluster.text());
  lines.add("files", "{} with backups, {} with the journal, {}", report.backups, report.volumes, size_of(report.bytes));
  Index reached;
  for (const auto& [first, last] : report.spans) {
    if (reached)
      lines.add("gap", "the entries {} to {} cannot be restored; another member may have them", reached.value + 1,
                first.last.value - 1);
    lines.add("restores", "{} to {}", moment_text(first.last, first.time), moment_text(last.last, last.time));
    reached = last.last;
  }
  for (const journal::Fork& fork : report.forks) lines.add("fork", "{}", fork.text());
  for (const journal::Branch::DivergentChain& branch : report.abandoned)
    lines.add("abandoned", "entry {} to {}; --branch {} restores these", branch.first.value,
              moment_text(branch.end.last, branch.end.time), std::filesystem::path(branch.path).filename().string());
  for (const std::string& problem : report.problems) {
    std::istringstream text(problem);
    std::string_view label = "problem";
    for (std::string line; std::getline(text, line); label = "") lines.add(label, "{}", printable(line));
  }
}

}  // namespace

int restore_archive(repair::ArchiveRestore wanted, const std::string& directory) {
  const auto clusters = clusters_in_archive(wanted.archive, wanted.cluster, wanted.branch);
  if (!clusters) return refuse(clusters.error());
  if (clusters->size() > 1) return refuse(ambiguous_archive_error(wanted.archive, *clusters));
  wanted.cluster = clusters->front();
  wanted.on_unusable = [](const Error& why) { print(stderr, fmt::format("warning: {}\n", printable(why.message()))); };
  wanted.restrict_user = flotilla::detail::restrict_redis_user;
  const auto moment = repair::restore_moment(surroundings(), wanted, directory);
  if (!moment) {
    refuse(moment.error());
    if (moment.error() != Errc::not_found && moment.error() != Errc::damaged) return Exit::refused;
    print(stderr, fmt::format("Nothing was restored. `flotilla verify {}` shows which moments the archive has.\n",
                              wanted.archive));
    return Exit::refused;
  }
  // If the moment was given as a time, the other members must use the time too. It may lie on an abandoned branch,
  // whereas an index is looked up on the newest branch.
  std::string same_moment =
      wanted.time ? fmt::format("--time '{}'", exact_time_text(LogTime(std::chrono::microseconds(*wanted.time))))
                  : fmt::format("--index {}", moment->last.index.value);
  if (!wanted.branch.empty()) same_moment += " --branch " + wanted.branch;
  print(stdout,
        fmt::format("{0} holds the data after {1}, with the digest {2:016x}.\n"
                    "It begins a new cluster when it starts, and then runs the timers that are overdue.\n"
                    "If it replaces the old cluster, stop all old members now.\n"
                    "Start the others empty, or restore them with {3}. Give all the same --cluster list.\n",
                    directory, moment_text(moment->last.index, moment->time), moment->last.digest, same_moment));
  if (!moment->restricted.empty())
    print(stdout,
          fmt::format("Later revocations and restrictions apply to {}.\n", fmt::join(moment->restricted, ", ")));
  print_next_steps(directory);
  return Exit::done;
}

int verify_archive(const std::string& archive, const ClusterId& cluster, const std::string& branch, bool as_json) {
  const auto clusters = clusters_in_archive(archive, cluster, branch);
  if (!clusters && !as_json) return refuse(clusters.error());
  std::optional<std::string> problem = clusters ? std::nullopt : std::optional(clusters.error().message());
  Lines lines;
  lines.add("archive", "{}", archive);
  std::vector<std::string> objects;
  bool has_conflict = false;
  for (const ClusterId& one : clusters.value_or(std::vector<ClusterId>())) {
    auto checked = repair::check_archive(files::posix_file_system(), archive, one, branch);
    has_conflict = has_conflict || (!checked && checked.error() == Errc::diverged);
    repair::ArchiveReport report =
        checked ? std::move(*checked) : repair::ArchiveReport{.problems = {checked.error().message()}};
    if (checked && (report.spans.empty() || report.spans.back().last.last < report.newest))
      report.problems.push_back(
          fmt::format("no sound backup leads to entry {}, which is the newest", report.newest.value));
    if (!problem && !report.problems.empty()) problem = report.problems.front();
    objects.push_back(archive_json(one, report));
    add_archive_lines(lines, one, report);
  }
  lines.add("verdict", "{}",
            has_conflict ? "the live branch is unknown"
            : problem    ? "files are missing, damaged or unreadable"
                         : "sound");
  print(stdout, as_json ? object({{"file", json_text(archive)},
                                  {"sound", json(!problem)},
                                  {"problem", or_null(problem, json_text)},
                                  {"clusters", list(objects, std::identity())}}) +
                              "\n"
                        : lines.take());
  return problem ? Exit::refused : Exit::done;
}

void add_branch(CLI::App& verb, std::string& folder) {
  const auto store = [&folder](const std::string& path) {
    folder = (std::filesystem::path(path) / "").parent_path().filename();
  };
  verb.add_option_function<std::string>("--branch", store, "archive: follow the branch that has this folder")
      ->option_text("FOLDER");
}

}  // namespace flotilla::cli
