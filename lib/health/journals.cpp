// What `flotilla status` says about the members' journals.
#include <fmt/format.h>

#include "health/assessment.hpp"

namespace flotilla::symptoms {

void judge_journals(const std::vector<MemberHealth>& members, Problems& problems, Problems& notes) {
  for (const MemberHealth& member : members) {
    const std::optional<Status::Journal> journal = member.status ? member.status->journal : std::nullopt;
    if (!journal) continue;
    if (const std::optional<Error>& failure = journal->failure; failure) {
      problems.push_back({fmt::format("The archive of {} lacks {} entries: {}.", member.info.address,
                                      journal->entries_behind, failure->message()),
                          "Commands go on. Repair the archive or make room in it, and the member catches up by itself. "
                          "Do not restart it "
                          "before that, because the entries wait in its memory."});
    }
    if (journal->gaps == 0) continue;
    notes.push_back({fmt::format("{}: {}.", member.info.address, journal->last_gap),
                     "Other members usually have these entries. `flotilla verify` shows that once their archives are "
                     "in one directory."});
  }
}

}  // namespace flotilla::symptoms
