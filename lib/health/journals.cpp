// What `flotilla status` says about the members' journals.
#include <algorithm>
#include <chrono>
#include <map>
#include <string>

#include <fmt/format.h>

#include "health/assessment.hpp"

namespace flotilla::symptoms {
namespace {

constexpr std::chrono::seconds first_backup_patience{5};
constexpr std::chrono::hours consumer_lag_max{1};

/// Every member reports the same consumers, so their reports are merged and each consumer is named once.
void judge_consumers(const std::vector<MemberHealth>& members, Problems& problems, Problems& notes) {
  std::map<std::string, Status::Consumer> worst;
  for (const MemberHealth& member : members) {
    if (!member.status) continue;
    for (const Status::Consumer& one : member.status->consumers) {
      Status::Consumer& known = worst.try_emplace(one.name, one).first->second;
      known.holds_expired_files = known.holds_expired_files || one.holds_expired_files;
      if (one.failure) known.failure = one.failure;
    }
  }
  for (const auto& [name, one] : worst) {
    const std::string next = fmt::format("Start its reader, or use `flotilla consumer remove {}`.", name);
    if (const std::optional<Error>& failure = one.failure) {
      problems.push_back({fmt::format("Events are lost: {}.", failure->message()), "Commands go on."});
    } else if (one.holds_expired_files) {
      notes.push_back({fmt::format("The consumer {} keeps expired files in the archive.", name), next});
    } else if (one.behind >= consumer_lag_max) {
      notes.push_back(
          {fmt::format("The consumer {} has acknowledged nothing for {} h.", name, one.behind / std::chrono::hours(1)),
           next});
    }
  }
}

}  // namespace

void judge_journals(const std::vector<MemberHealth>& members, Problems& problems, Problems& notes) {
  const auto has_consumers = [](const MemberHealth& one) { return one.status && !one.status->consumers.empty(); };
  const auto has_journal = [](const MemberHealth& one) { return one.status && one.status->journal; };
  if (std::ranges::any_of(members, has_consumers) && std::ranges::none_of(members, has_journal)) {
    problems.push_back({"There are consumers, but no member that answers writes a journal, so they can lose events.",
                        "Start members with --journal, or remove the consumers."});
  }
  judge_consumers(members, problems, notes);
  for (const MemberHealth& member : members) {
    if (!member.status) continue;
    const std::optional<Status::Journal>& journal = member.status->journal;
    if (!journal) continue;
    if (const std::optional<Error>& failure = journal->failure; failure && *failure == Errc::damaged) {
      problems.push_back({fmt::format("The archive of {} is incomplete: {}.", member.info.address, failure->message()),
                          "Commands go on. `flotilla verify` shows what an archive has."});
    } else if (failure && *failure == Errc::diverged) {
      problems.push_back({fmt::format("The archive of {} has a conflict: {}.", member.info.address, failure->message()),
                          "Commands go on, but a restore needs --branch, and no file expires. Stop the wrong copy, and "
                          "move its files out of the archive. See docs/journal.md#a-conflict."});
    } else if (failure) {
      problems.push_back(
          {fmt::format("The archive of {} lacks {} entries: {}.", member.info.address, journal->entries_behind,
                       failure->message()),
           *failure == Errc::disk_full
               ? "Make room on the disk that this message names, and the member catches up by itself."
               : "Commands go on, and the entries wait in its data directory. Repair the archive, and the member "
                 "catches up by itself."});
    } else if (!journal->first_index && journal->last_index && member.status->uptime > first_backup_patience) {
      problems.push_back(
          {fmt::format("The archive of {} cannot restore its newest entries, because their backup is not complete.",
                       member.info.address),
           "Keep the member running until it is."});
    }
    if (journal->missing_entries > 0) {
      notes.push_back({fmt::format("The journal of {} has a gap of {} entries that no other member has filled.",
                                   member.info.address, journal->missing_entries),
                       "`flotilla verify` shows what can be restored."});
    }
    if (journal->gaps == 0) continue;
    notes.push_back({fmt::format("{}: {}.", member.info.address, journal->last_gap),
                     "It fetches what other members have. `flotilla verify` shows what can be restored."});
  }
}

}  // namespace flotilla::symptoms
