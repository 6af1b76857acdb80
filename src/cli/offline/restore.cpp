#include "repair/restore.hpp"

#include "cli/common/report.hpp"
#include "cli/common/verb.hpp"

namespace flotilla::cli {
namespace {

constexpr auto restore_details =
    R"(It first checks the backup as `flotilla verify` does. Run it on one machine only, because each
restore makes a cluster of its own.

Start that member with DIR as its data directory. Then start the others with empty directories, and with a
--cluster list or --join that names it.

Never start members of the old cluster together with those of the new one: they do not know of each other.

Exit status: 0 restored; 1 refused or damaged, and nothing was restored; 64 wrong usage.)";

struct RestoreWords {
  std::string file;
  std::string directory;
};

int run_restore(const RestoreWords& words) {
  const std::filesystem::path file = words.file;
  const std::filesystem::path directory = words.directory;
  const auto found = state::read_backup(files::posix_file_system(), file);
  if (!found) return refuse(found.error());
  const auto backup = repair::restore(surroundings(), file, directory, ReadProgress(found->bytes));
  if (!backup) return refuse(backup.error());
  print(stdout, fmt::format("{} holds a new cluster of one member, with the data of {} (entry {}).\n"
                            "If it replaces the old cluster, stop all old members now. Start this member first.\n{}",
                            directory.string(), time_text(backup->time), backup->index.value, others_join));
  return Exit::done;
}

}  // namespace

void add_restore(Program& program) {
  auto [verb, words] = program.add<RestoreWords>("restore", "make a new cluster of one member from a backup",
                                                 restore_details, run_restore);
  add_path(verb, "FILE", words.file, "the backup");
  add_path(verb, "DIR", words.directory, "a new or empty directory for the member");
}

}  // namespace flotilla::cli
