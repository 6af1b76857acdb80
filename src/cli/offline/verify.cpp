#include "cli/common/pipes.hpp"
#include "cli/common/report.hpp"
#include "cli/common/verb.hpp"
#include "cli/offline/archive.hpp"
#include "cli/offline/backup_cluster.hpp"
#include "cli/offline/named_archive.hpp"
#include "convert/earlier_content.hpp"
#include "state/copies/backup.hpp"

namespace flotilla::cli {
namespace {

constexpr auto verify_details = R"(It changes nothing.

JSON has the names file, sound, problem (null or a string), cluster_id, time (microseconds since the epoch), bytes (of the
database, which is one page smaller than the file), and content as `flotilla doctor` has it.
If the backup is not sound, only the first three are there.

FILE may also be an archive, or a data directory that names one. It then shows which moments can be restored, and names each missing or damaged file. A gap after
which a member has begun again with a backup is shown, but counts as sound. JSON has file, sound, problem and clusters (cluster_id,
backups, volumes, bytes, problems, and spans with first_index, first_time, last_index and last_time).

Exit status: 0 sound; 1 do not use this backup; 64 wrong usage.)";

struct VerifyWords {
  std::string file;
  ClusterId cluster_id;
  std::string branch;
  bool json = false;
};

int run_verify(VerifyWords& words) {
  switch_to_named_archive(words.file, words.cluster_id);
  if (std::error_code ignored; std::filesystem::is_directory(words.file, ignored))
    return verify_archive(words.file, words.cluster_id, words.branch, words.json);
  const auto input = seekable(words.file);
  const std::filesystem::path path = input.value_or(words.file);
  files::FileSystem& files = files::posix_file_system();
  const auto refused = [&](const Error& error) {
    if (!words.json) return refuse(error);
    print(
        stdout,
        object({{"file", json_text(path.string())}, {"sound", json(false)}, {"problem", json_text(error.message())}}) +
            "\n");
    return int{Exit::refused};
  };
  if (!input) return refused(input.error());
  const auto backup = read_backup_of(words.cluster_id, path);
  if (!backup) return refused(backup.error());
  const auto content = convert::verify_any_backup(files, path, *backup, ReadProgress(backup->bytes));
  if (!content) return refused(content.error());
  if (words.json) {
    print(stdout, object({{"file", json_text(path.string())},
                          {"sound", json(true)},
                          {"problem", "null"},
                          {"cluster_id", json_text(backup->cluster_id.text())},
                          {"time", json(backup->time)},
                          {"bytes", json(backup->bytes)},
                          {"content", json(*content)}}) +
                      "\n");
    return Exit::done;
  }
  Lines lines;
  lines.add("backup", "{}, {}", path.string(),
            size_of(backup->bytes + content->pages.value().bytes));  // with the last page
  lines.add("cluster id", "{}", backup->cluster_id.text());
  lines.add("time", "{}", time_text(backup->time));
  add_content(lines, *content);
  lines.add("verdict", "sound");
  print(stdout, lines.take());
  return Exit::done;
}

}  // namespace

void add_verify(Program& program) {
  auto [verb, words] = program.add<VerifyWords>(
      "verify", "read a whole backup or archive, and check its hashes and every page of a database", verify_details,
      run_verify);
  add_path(verb, "FILE", words.file, "the backup, or - for standard input; or an archive");
  add_backup_cluster(verb, words.cluster_id);
  add_branch(verb, words.branch);
  verb.add_flag("--json", words.json, "print one JSON object");
}

}  // namespace flotilla::cli
