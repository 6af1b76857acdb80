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

int run_doctor(const DoctorWords& words) {
  const repair::Examination found = repair::examine(words.directory, {.content = !words.no_content});
  print(stdout, words.json ? doctor_json(found) : doctor_text(found));
  return found.is_fit() && !found.has_fatal_entry() ? Exit::done : Exit::refused;
}

}  // namespace

void add_doctor(Program& program) {
  auto [verb, words] = program.add<DoctorWords>(
      "doctor", "examine the data directory of a member, and say what a start would do", doctor_details, run_doctor);
  add_path(verb, "DIR", words.directory, "the data directory");
  verb.add_flag("--json", words.json, "print one JSON object; src/cli/offline/doctor_report.hpp describes it");
  verb.add_flag("--no-content", words.no_content,
                "do not read the database, only its checkpoint. This also misses an old file `node`");
}

}  // namespace flotilla::cli
