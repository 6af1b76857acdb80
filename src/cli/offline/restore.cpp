#include "repair/restore.hpp"

#include "cli/common/report.hpp"
#include "cli/common/verb.hpp"

namespace flotilla::cli {
namespace {

constexpr auto restore_details =
    R"(It first checks the backup as `flotilla verify` does. Run it on one machine, or with the same
backup on several. Members that were restored from one backup and list each other form one cluster.

Start each member with DIR as its data directory, and any others with empty directories. Give all the same
--cluster list.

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
  print(stdout, fmt::format("{} holds the data of {} (entry {}), and begins a new cluster when it starts.\n"
                            "If it replaces the old cluster, stop all old members now.\n"
                            "Start the others with the same backup restored, or with empty directories. Give all the "
                            "same --cluster list.\n"
                            "With a list that does not name this member, they can form a second cluster.\n"
                            "Take a new backup, because older ones belong to the previous cluster.\n",
                            directory.string(), time_text(backup->time), backup->index.value));
  return Exit::done;
}

}  // namespace

void add_restore(Program& program) {
  auto [verb, words] = program.add<RestoreWords>("restore", "make a member of a new cluster from a backup",
                                                 restore_details, run_restore);
  add_path(verb, "FILE", words.file, "the backup");
  add_path(verb, "DIR", words.directory, "a new or empty directory for the member");
}

}  // namespace flotilla::cli
