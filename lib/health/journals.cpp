// What `flotilla status` says about the members' journals.
#include <algorithm>

#include <fmt/format.h>

#include "health/assessment.hpp"

namespace flotilla::symptoms {

void judge_journals(const std::vector<MemberHealth>& members, Problems& problems, Problems& notes) {
  const auto has_consumers = [](const MemberHealth& one) { return one.status && !one.status->consumers.empty(); };
  const auto has_journal = [](const MemberHealth& one) { return one.status && one.status->journal; };
  if (std::ranges::any_of(members, has_consumers) && std::ranges::none_of(members, has_journal)) {
    problems.push_back({"There are consumers, but no member that answers writes a journal, so they can lose events.",
                        "Start members with --journal, or use `flotilla consumer remove`."});
  }
  for (const MemberHealth& member : members) {
    const std::optional<Status::Journal> journal = member.status ? member.status->journal : std::nullopt;
    if (!journal) continue;
    if (const std::optional<Error>& failure = journal->failure; failure && *failure == Errc::damaged) {
      problems.push_back({fmt::format("The archive of {} is incomplete: {}.", member.info.address, failure->message()),
                          "Commands go on. `flotilla verify` shows what an archive has."});
    } else if (failure) {
      problems.push_back({fmt::format("The archive of {} lacks {} entries: {}.", member.info.address,
                                      journal->entries_behind, failure->message()),
                          "Commands go on. Repair the archive or make room in it, and the member catches up by itself. "
                          "Do not restart it "
                          "before that, because the entries wait in its memory."});
    }
    if (journal->gaps == 0) continue;
    notes.push_back(
        {fmt::format("{}: {}.", member.info.address, journal->last_gap),
         "`flotilla verify` shows what can be restored. First add the archives of other members, if there are any."});
  }
}

}  // namespace flotilla::symptoms
