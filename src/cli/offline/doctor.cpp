#include "repair/doctor.hpp"

#include "cli/common/verb.hpp"
#include "cli/offline/doctor_report.hpp"

namespace flotilla::cli {
namespace {

constexpr auto doctor_details = R"(It changes nothing. While it runs, no member can start in DIR.

It verifies:
  - all checksums of the identity, the log and the checkpoint
  - that the log continues the database, and names the same members
  - the structure of every database page in use: its place, kind and bounds, the order of keys, and all counts
  - the checksum of every table, which shows a changed byte in a key or value
  - each index of the stored schema, against its rows

The installed program lacks the functions of the indexes. It checks that each pair is well-formed and points to a row, and
that an index with one key per row has each row once. A program with the application's tables also compares the keys.
The header flotilla/replay.hpp shows how to build it.

If the member has crashed or was killed during a command, it names that command and its entry. If that has happened
twice in the same entry, the directory does not count as sound: see `flotilla skip`.

To find differences between members, compare their `hash` at the same entry.

While a member is running in DIR, nothing is verified. The output then shows the member at one moment.

Exit status: 0 sound, or running and not verified; 1 not sound, and the last line says whether to
start the member; 64 wrong usage.)";

struct DoctorWords {
  std::string directory;
  bool json = false;
  bool no_content = false;
};

int run_doctor(const DoctorWords& words, const Commands& commands) {
  const repair::Examination found =
      repair::examine(words.directory, {.content = !words.no_content, .commands = &commands});
  print(stdout, words.json ? doctor_json(found) : doctor_text(found));
  return found.is_flawless() ? Exit::done : Exit::refused;
}

}  // namespace

void add_doctor(Program& program) {
  const auto run = [&commands = program.commands](const DoctorWords& words) { return run_doctor(words, commands); };
  auto [verb, words] = program.add<DoctorWords>(
      "doctor", "examine the data directory of a member, and say what a start would do", doctor_details, run);
  add_path(verb, "DIR", words.directory, "the data directory");
  verb.add_flag("--json", words.json, "print one JSON object; src/cli/offline/doctor_report.hpp describes it");
  verb.add_flag("--no-content", words.no_content,
                "do not read the database, only its checkpoint. This also misses an old file `node`");
  program.add_tables_option(verb);
}

}  // namespace flotilla::cli
