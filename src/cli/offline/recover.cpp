#include "repair/recover.hpp"

#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <optional>

#include <fmt/ranges.h>

#include "base/printable.hpp"
#include "cli/common/report.hpp"
#include "cli/common/verb.hpp"
#include "cli/offline/named_archive.hpp"
#include "datadir/plan.hpp"
#include "files/ownership.hpp"
#include "flotilla/detail/address_timeout.hpp"
#include "flotilla/stream.hpp"
#include "repair/doctor.hpp"
#include "repair/salvage.hpp"

namespace flotilla::cli {
namespace {

constexpr auto recover_details =
    R"(First stop the members that are left, and copy their directories to one machine. Keep the originals, but move them
aside, so that nothing starts them. Name all copies in one call.

It shows what each directory holds, and chooses the member with the newest log. That member becomes the only voter of a
new cluster, and keeps all of its entries. Copy its directory back to its machine, and start it first. Then start the
others with empty directories, and with a --cluster list or --join that names it.

Commands that only the lost members had stored are lost, even if they were reported successful. So first make sure that
the lost members do not come back.

If the log of the chosen member is damaged or missing, --salvage continues with its checkpoint and the entries that
follow it up to the damage. If a table has a wrong checksum, --salvage keeps the table as it is now. Both also work for a
cluster of one member. You also need --salvage if the data differed from that of a majority, or if the log of another
member is damaged, because that log may have been the newest.

If the newest log has no usable database, it prints the `flotilla replay` command that rebuilds it. A lost or damaged
file `node` only causes a warning. A directory whose member stopped with rolled_back is an old copy: use it only if no
better one is left.

It refuses if something still answers at the address of a lost member. It also refuses if an archive has later entries than
the chosen member, because `flotilla restore` then saves more. It reads the archives that the directories name, and refuses if
one is not on this machine. Use --archive for a copy of it, or for the archives of the lost members.

Exit status: 0 recovered; 1 refused, and nothing was changed, or damaged; 64 wrong usage.)";

struct RecoverWords {
  std::vector<std::string> directories;
  bool yes = false;
  bool salvage = false;
  bool ignore_answers = false;
  std::vector<std::string> archives;
  bool ignore_archive = false;
};

void show_survivors(const std::vector<repair::Examination>& survivors) {
  Lines lines;
  for (const repair::Examination& found : survivors) {
    lines.add("directory", "{}", found.directory.string());
    if (const auto& log = found.log_after_gap; log && found.last) {
      lines.add("", "last entry {} (term {})", log->last_index.value, log->last_term.value);
    } else if (found.last && found.last->index) {
      lines.add("", "last entry {} (term {}) of {}", found.last->index.value, found.last->term.value,
                time_text(found.last->time));
    }
    if (!found.last && repair::lacks_database(found))
      lines.add("", "last entry {} (term {})", found.log->last_index.value, found.log->last_term.value);
    if (found.log && found.checkpoint && (found.log->commit_index || found.checkpoint->index)) {
      lines.add("", "at least the entries up to {} are committed",
                std::max(found.log->commit_index, found.checkpoint->index).value);
    }
    if (found.needs_salvage && found.log_after_gap) {
      lines.add("WARNING", "the log begins at entry {}, but the database ends at entry {}",
                found.log_after_gap->first_index.value, found.checkpointed().index.value);
    } else if (found.needs_salvage) {
      lines.add("WARNING", "the log is damaged or missing, so later entries may be lost. `flotilla doctor` says more");
      if (const auto [term, last] = found.damaged_log_end; found.last && last > found.last->index)
        lines.add("", "it had reached at least entry {} (term {})", last.value, term.value);
    }
    if (found.has_damaged_tables())
      lines.add("WARNING", "{}", state::check_checksums(found.content->damaged_tables).error().message());
    if (found.diverged)
      lines.add("WARNING", "the data was damaged or differed from that of a majority, and was not repaired");
    if (found.lacks_identity)
      lines.add("WARNING",
                "the file `node` is lost or damaged, so make sure that this directory is of the right cluster");
    if (found.lacks_synced) {
      lines.add("WARNING",
                "log/synced is missing or damaged, so this may be an incomplete copy that lacks later entries. If the "
                "original directory still exists, use that one");
    }
  }
  print(stdout, lines.take());
}

/// Returns the addresses of the members that are not among the survivors.
std::vector<Address> unnamed(const std::vector<repair::Examination>& survivors, const raft::Configuration& members) {
  std::vector<Address> addresses;
  for (const MemberInfo& one : members.members) {
    const bool survives = std::any_of(survivors.begin(), survivors.end(), [&](const repair::Examination& found) {
      return found.identity && found.identity->node_id == one.id;
    });
    if (!survives && std::ranges::find(addresses, one.address) == addresses.end()) addresses.push_back(one.address);
  }
  return addresses;
}

/// Returns an address at which something answers.
Result<std::optional<Address>> answering(const std::vector<Address>& addresses) {
  constexpr std::chrono::seconds patience{1};
  auto dialler = StreamMux::open({});
  if (!dialler) return fail(dialler.error());
  for (const Address& address : addresses) {
    // No service has this tag, so a member only closes the connection.
    constexpr Tag unused = 0x15;
    const auto dial = [&](std::chrono::milliseconds timeout) { return dialler->dial(address, unused, timeout); };
    if (detail::ask_patiently(address, patience, std::chrono::seconds(30), dial)) return address;
  }
  return std::nullopt;
}

Error offer_replay(const repair::Examination& found, const repair::Examination& chosen) {
  return {
      Errc::damaged,
      fmt::format("the database of {0} ends before its log begins. Nothing was changed. With a backup that reaches "
                  "entry {1}, `flotilla replay {0} NEW --include-uncertain --backup FILE` saves the data up to entry "
                  "{2}. Without one, repeat this with --salvage, which saves only the data up to entry {3}",
                  found.directory.string(), found.log_after_gap->first_index.previous().value,
                  found.log_after_gap->last_index.value, chosen.last->index.value)};
}

Error offer_salvage(const repair::Examination& found) {
  if (found.diverged && !found.needs_salvage) {
    const bool is_complete = found.log && found.log->first_index == Index{1};
    return {Errc::diverged,
            fmt::format("{0} has the newest log, but its data was damaged or differed from that of a majority. Nothing "
                        "was changed. With the right program, `flotilla replay {0} NEW --include-uncertain "
                        "--accept-changed-replay{1}` rebuilds the data. Otherwise, recover another member and lose "
                        "the entries that only this one has, or repeat this with --salvage to keep the wrong data",
                        found.directory.string(), is_complete ? "" : " --backup FILE")};
  }
  if (!found.needs_salvage) {
    const std::string_view rebuilds =
        found.log && found.log->first_index == Index{1}
            ? "` rebuilds the correct data with all commands, unless they have been changed since."
            : " --backup FILE` rebuilds the correct data with all commands, if the log reaches back to the backup. If "
              "you have none, start a sound member, and make one with `flotilla backup --local -c ADDRESS`.";
    return {
        Errc::damaged,
        fmt::format(
            "{0} has the newest log, but a damaged key or value. Nothing was changed. `flotilla replay {0} "
            "NEW --include-uncertain{1} Otherwise, repeat this with --salvage to keep the damaged data, or leave this "
            "member out and lose the entries that only it has",
            found.directory.string(), rebuilds)};
  }
  return {
      Errc::damaged,
      fmt::format("the log of {} is damaged or missing, but the data up to entry {} can be saved. Nothing was changed. "
                  "If no other member, copy or backup has newer data, repeat this with --salvage",
                  found.directory.string(), found.last->index.value)};
}

/// The end of a damaged log is unknown, so it may have been the newest one.
Error offer_other_log(const repair::Examination& damaged, const repair::Examination& chosen) {
  return {Errc::damaged,
          fmt::format("the log of {} is damaged or missing, and may have had acknowledged commands that {} lacks. "
                      "Nothing was changed. If no other member, copy or backup has newer data, repeat this with "
                      "--salvage, which saves the data up to entry {}",
                      damaged.directory.string(), chosen.directory.string(), chosen.last->index.value)};
}

std::string consequences(const repair::Examination& found) {
  if (found.needs_salvage) {
    return fmt::format(
        "\nThe member of {} becomes the only voter of a new cluster, with the data up to entry {}.\n"
        "Any later commands are lost, even if they were reported successful.\n"
        "Members that joined later are unknown here, so check yourself that none of them still runs.\n"
        "If anything is left of the old log, it moves to {}.\n",
        found.directory.string(), found.last->index.value, repair::damaged_log_path(found));
  }
  // The later entries of this log may be those of a leader that the others had replaced.
  const Index certain =
      std::max(found.log ? found.log->commit_index : Index{}, found.checkpoint ? found.checkpoint->index : Index{});
  return fmt::format(
      "\nThe member of {} becomes the only voter of a new cluster, with all of its entries.\n"
      "Commands after entry {} that only the lost members had stored are lost, even if they were\n"
      "reported successful. Do not start the lost members again. Be sure that they are gone: if they\n"
      "still run behind a broken network, there will be two clusters.\n",
      found.directory.string(), certain.value);
}

/// Fails if an archive has entries that the chosen member lacks, or cannot be read. Those of --archive stand for the missing ones.
Result<void> compare_with_archives(const RecoverWords& words, const repair::Examination& chosen) {
  if (words.ignore_archive) return {};  // reading it may hang
  const ClusterId cluster = chosen.identity->cluster_id;
  std::vector<NamedArchive> archives;
  for (const std::string& path : words.archives) archives.push_back({path, cluster});
  for (const std::string& directory : words.directories) {
    const auto named = NamedArchive::of(directory);
    if (named && std::ranges::count(archives, named->path, &NamedArchive::path) == 0) archives.push_back(*named);
  }
  std::optional<Error> refusal;
  std::pair newest(chosen.last->term, chosen.last->index);
  Lines lines;
  for (const NamedArchive& archive : archives) {
    const auto end = archive.end();
    lines.add("archive", "{}", archive.path);
    const bool is_replaced = !words.archives.empty() && std::ranges::count(words.archives, archive.path) == 0;
    if (!end && end.error() == Errc::not_found && is_replaced) {
      lines.add("", "it is not here, so those of --archive stand for it");
      continue;
    }
    if (!end) {
      return fail(
          end.error().errc(),
          fmt::format("the archive {} may have later commands, but cannot be read: {}. Nothing was changed. Mount "
                      "it, or name a copy with --archive. To go on without it, use --ignore-archive",
                      archive.path, end.error().message()));
    }
    lines.add("", "last entry {} (term {})", end->index.value, end->term.value);
    // As in an election, a later term counts more than a longer log.
    if (std::pair(end->term, end->index) <= newest) continue;
    newest = {end->term, end->index};
    refusal = Error(Errc::invalid_argument,
                    fmt::format("the archive {} has later entries than {}, so a recovery could lose acknowledged "
                                "commands. Nothing was changed. `{}` saves them. To give them up, repeat this with "
                                "--ignore-archive",
                                archive.path, chosen.directory.string(), archive.restore_command()));
  }
  print(stdout, lines.take());
  return refusal ? Result<void>(fail(*refusal)) : Result<void>();
}

int run_recover(const RecoverWords& words) {
  std::vector<repair::Examination> survivors;
  for (const std::string& directory : words.directories) {
    survivors.push_back(repair::examine(directory, {.for_recovery = true}));
  }
  show_survivors(survivors);
  const auto chosen = repair::choose_survivor(survivors);
  if (!chosen) return refuse(chosen.error());
  const repair::Examination& found = survivors[*chosen];
  const std::string directory = found.directory.string();
  const std::vector<Address> lost = unnamed(survivors, found.configuration);
  const auto answers = words.ignore_answers ? std::nullopt : answering(lost);
  if (!answers) return refuse(answers.error());
  if (*answers) {
    return refuse(Error(
        Errc::invalid_argument,
        fmt::format(
            "something answers at {}, the address of a member that you did not name. Nothing was "
            "changed. If a majority of the voters can still start with their data, start them: you need no recovery. "
            "Otherwise, stop that member, and name its directory too, unless it is empty. "
            "If it belongs to another cluster, first find out whether that has replaced this one. If something else "
            "uses that address, repeat this with --ignore-answers",
            **answers)));
  }
  if (const auto newest = compare_with_archives(words, found); !newest) return refuse(newest.error());
  const repair::Examination* const better = repair::better_for_replay(survivors, found);
  if (better != nullptr && !words.salvage) return refuse(offer_replay(*better, found));
  if (found.is_damaged() && !words.salvage) return refuse(offer_salvage(found));
  for (const repair::Examination& other : survivors) {
    if (other.needs_salvage && !other.log_after_gap && !words.salvage) return refuse(offer_other_log(other, found));
  }
  print(stdout, consequences(found));
  // A directory without its file `node` may be that of any member.
  const bool nameless = std::ranges::any_of(survivors, &repair::Examination::lacks_identity);
  if (!lost.empty() && !(nameless && found.configuration.members.size() == 1)) {
    print(stdout, fmt::format("You named no directory for {}{}.\n"
                              "If one of these members still has data, answer no, and name its directory too,\n"
                              "unless this subcommand has told you to leave it out.\n",
                              fmt::join(lost, ", "), nameless ? ", unless it is one without the file `node`" : ""));
    const auto is_new = [&](const repair::Examination& one) {
      return !found.configuration.is_voter(one.identity->node_id);
    };
    if (!nameless && std::ranges::any_of(survivors, is_new))
      print(stdout, "If one of them was started again with an empty directory, this means its earlier directory.\n");
  }
  for (const repair::Examination& other : survivors) {
    if (&other != &found && other.needs_salvage) {
      print(stdout, fmt::format("Commands that only the log of {} has, but that a recovery cannot use, are lost too.\n",
                                other.directory.string()));
    }
    if (!repair::may_have_more(other, found)) continue;
    print(stdout,
          fmt::format("The log of {0} ends in an earlier term, and may have entries that the chosen one lacks.\n"
                      "In rare cases, these were reported successful. Keep that directory, and compare\n"
                      "`flotilla log {0}` with `flotilla log {1}`.\n",
                      other.directory.string(), directory));
  }
  if (found.diverged) {
    print(stdout,
          "Its wrong data counts as right from now on. Start it with the right program and the option\n"
          "accept_changed_replay, so that the commands after its last checkpoint get the right results.\n");
  }
  if (found.has_damaged_tables()) {
    print(stdout, "The damaged keys or values count as right from now on. Check the data of these tables:\n");
    for (const std::string& table : found.content->damaged_tables)
      print(stdout, fmt::format("  {}\n", in_quotes(table)));
    if (found.content->schema)
      print(stdout, "Indexes may differ from their rows now. Run `doctor` with the application's program.\n");
    if (found.last->index > found.checkpoint->index) {
      print(stdout,
            fmt::format(
                "The commands after entry {} run again on this data. If one of them reads a damaged value, it may\n"
                "have another effect. The member then starts only with the option accept_changed_replay.\n",
                found.checkpoint->index.value));
    }
  }
  if (!confirmed("Continue?", words.yes)) {
    return refuse(Error(Errc::invalid_argument, "Nothing was changed."));
  }
  if (auto done = repair::recover(surroundings(), survivors, *chosen); !done) return refuse(done.error());
  print(stdout, fmt::format("Done. Start the member of {} first.\n{}", directory, others_join));
  print(stdout,
        "Tokens and Redis users are suspended, because a revocation may be lost. `flotilla token confirm` ends that.\n"
        "Receivers may have lost changes, so each consumer waits for `flotilla consumer reset NAME`.\n");
  if (const std::string foreign = files::find_foreign_file(directory); !foreign.empty()) print(stdout, foreign + "\n");
  return Exit::done;
}

}  // namespace

void add_recover(Program& program) {
  auto [verb, words] = program.add<RecoverWords>(
      "recover", "make a new cluster after a majority of the voters was lost for good", recover_details, run_recover);
  verb.add_option("DIR", words.directories, "the data directories of the members that are left")->required();
  verb.add_flag("--yes", words.yes, "do not ask");
  verb.add_flag("--salvage", words.salvage, "continue although the log or a value is damaged, and save what is left");
  verb.add_flag("--ignore-answers", words.ignore_answers,
                "continue although something answers, because it does not belong to this cluster any more");
  verb.add_option("--archive", words.archives, "also compare with this archive. Repeat it for more")
      ->option_text("ARCHIVE")
      ->allow_extra_args(false);
  verb.add_flag("--ignore-archive", words.ignore_archive, "read no archive, and give up any later entries in it")
      ->excludes("--archive");
}

}  // namespace flotilla::cli
