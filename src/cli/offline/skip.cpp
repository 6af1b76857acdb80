#include <algorithm>
#include <charconv>
#include <filesystem>
#include <string>
#include <vector>

#include <fmt/format.h>

#include "base/printable.hpp"
#include "cli/common/connection.hpp"
#include "cli/common/verb.hpp"
#include "cli/online/decisions.hpp"
#include "datadir/skip.hpp"
#include "repair/stopped_member.hpp"

namespace flotilla::cli {
namespace {

constexpr auto skip_details =
    R"(The command of that entry then fails without running, and its caller gets the error command_failed. All other
entries keep their place, and the cluster keeps its id and its members.

A member logs the id of an entry that has run for 10 seconds, or in which it has crashed. `flotilla doctor` prints it too.

Without DIR, this asks the running cluster. Members that are inside the command end their process with status 75, and
must be started again. This waits for a minute until the cluster is past the entry:
  flotilla skip 4711-9f3a01c26b7c

With DIR, it changes stopped members, and connects to none. Stop all members, and run this with the same ENTRY for the
directory of each one, including learners. Then start them. It refuses if one of the members has already applied the
entry, and then changes no directory. It records the entry in the file DIR/skipped. As long as no member was started,
removing the line there takes it back. If ENTRY is only an index, this prints the id and the command of that entry, and
changes nothing.

Exit status: 0 done; 1 refused or not finished, and the output says why; 64 wrong usage.)";

struct SkipArguments {
  std::string entry;
  std::vector<std::string> directories;
  ConnectionWords cluster;  ///< only used without directories
  bool yes = false;
};

/// Parses the id of an entry. An index alone is refused, because a typo in it would skip the wrong entry. The error
/// then shows the id of that entry.
Result<state::EntryId> entry_to_skip(const std::string& text, std::vector<repair::StoppedMember>& members) {
  Index index;
  const char* const end = text.data() + text.size();
  if (std::from_chars(text.data(), end, index.value).ptr != end) return state::parse_entry_id(text);
  for (repair::StoppedMember& one : members) {
    if (const auto command = one.command_at(index)) {
      return fail(Errc::invalid_argument,
                  fmt::format("Entry {} of {} runs the command {}. Nothing was changed. To skip it, repeat this with "
                              "its id: {}",
                              index.value, one.directory().string(), command->label, state::to_text(command->entry)));
    }
  }
  return fail(
      Errc::invalid_argument,
      fmt::format("No log of these directories has a command at entry {}. Nothing was changed. Take the id from a "
                  "member that has the entry, with `flotilla doctor DIR`.",
                  text));
}

std::string what_is_skipped(repair::StoppedMember& member, const state::EntryId& id) {
  const auto command = member.command_at(id.index);
  if (!command || command->entry != id) {
    return member.skips(id) ? "already skips this entry"
                            : "does not have this entry yet, and skips it only if exactly that one arrives";
  }
  return fmt::format("{} the command {} of entry {}", member.skips(id) ? "already skips" : "will skip",
                     printable(command->label), id.index.value);
}

int run_skip(const SkipArguments& args) {
  if (args.directories.empty()) return skip_in_cluster(args.cluster, args.entry, args.yes);
  std::vector<repair::StoppedMember> members;
  for (const std::string& directory : args.directories) {
    const auto is_same = [&](const repair::StoppedMember& one) {
      std::error_code unknown;
      return std::filesystem::equivalent(one.directory(), directory, unknown);
    };
    if (std::ranges::any_of(members, is_same)) continue;
    auto opened = repair::StoppedMember::open(directory);
    if (!opened) return refuse(opened.error());
    members.push_back(std::move(*opened));
  }
  const auto id = entry_to_skip(args.entry, members);
  if (!id) return refuse(id.error());
  for (repair::StoppedMember& one : members) {
    if (const auto allowed = one.check(*id); !allowed) {
      return refuse(Error(Errc::invalid_argument, allowed.error().message() + ". Nothing was changed."));
    }
  }
  for (repair::StoppedMember& one : members) {
    print(stdout, fmt::format("{} {}.\n", one.directory().string(), what_is_skipped(one, *id)));
  }
  if (!confirmed("Continue?", args.yes)) return refuse(Error(Errc::invalid_argument, "Nothing was changed."));
  for (repair::StoppedMember& one : members) {
    if (const auto done = one.skip(*id); !done) {
      return refuse(
          Error(Errc::io_error, done.error().message() + ". Fix that, and repeat this before you start any member."));
    }
  }
  print(stdout, "Done. Do the same for all members that you did not name, and then start them all.\n");
  return Exit::done;
}

}  // namespace

void add_skip(Program& program) {
  auto [subcommand, args] = program.add<SkipArguments>(
      "skip", "make an entry fail whose command crashes or never returns", skip_details, run_skip);
  subcommand.add_option("ENTRY", args.entry, "the id of the entry")->required();
  subcommand.add_option("DIR", args.directories, "the data directories of the stopped members on this machine");
  subcommand.add_flag("--yes", args.yes, "do not ask");
  add_connection(subcommand, args.cluster);
}

}  // namespace flotilla::cli
