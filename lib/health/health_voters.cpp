// Which voters could elect a leader, how many of them may fail, and the short texts that say so.
#include <algorithm>
#include <chrono>
#include <set>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "flotilla/health.hpp"
#include "health/symptoms.hpp"

namespace flotilla {

bool is_link_broken(const MemberHealth& from, const MemberHealth& to) {
  // A member that has just started is still connecting.
  const auto is_settled = [](const MemberHealth& one) {
    return one.works && one.info.voter && one.status && !symptoms::leads(*one.status) &&
           one.status->uptime >= std::chrono::seconds(10);
  };
  return is_settled(from) && is_settled(to) &&
         std::count(from.status->unreachable.begin(), from.status->unreachable.end(), to.info.id) > 0;
}

std::size_t failures_tolerated(const std::vector<MemberHealth>& members) {
  const std::ptrdiff_t needed =
      std::ranges::count_if(members, [](const MemberHealth& one) { return one.info.voter; }) / 2 + 1;
  const auto is_spare = [&members](const MemberHealth& one) {
    if (!one.info.voter || !one.works) return false;
    return !one.status || (!symptoms::cannot_confirm(*one.status) && symptoms::unfinished_work(one, members).empty());
  };
  // One voter with room must be left.
  std::ptrdiff_t failures =
      std::ranges::count_if(members, [&](const MemberHealth& one) { return one.has_room && is_spare(one); }) - 1;
  // Any voter may have the longest log, and then votes for no other. So each must be able to win.
  for (const MemberHealth& one : members) {
    const auto is_reached = [&](const MemberHealth& other) {
      return is_spare(other) && !is_link_broken(one, other) && !is_link_broken(other, one);
    };
    if (one.info.voter && one.works) failures = std::min(failures, std::ranges::count_if(members, is_reached) - needed);
  }
  return static_cast<std::size_t>(std::max<std::ptrdiff_t>(failures, 0));
}

std::optional<Problem> unfinished_change(const std::vector<MemberHealth>& members) {
  std::set<NodeId> voters;
  Index committed;
  for (const MemberHealth& one : members) {
    if (one.info.voter) voters.insert(one.info.id);
    if (one.status) committed = std::max(committed, one.status->commit_index);
  }
  for (const MemberHealth& one : members) {
    if (!one.status || one.status->last_index < committed) continue;
    std::set<NodeId> next;
    std::vector<std::string_view> addresses;
    for (const MemberInfo& member : one.status->next_members) {
      if (member.voter && next.insert(member.id).second) addresses.push_back(member.address);
    }
    if (next.empty() || next == voters) continue;
    std::ranges::sort(addresses);
    return Problem{fmt::format("A change of the members is unfinished. If it takes effect, the voters are {}.",
                               fmt::join(addresses, ", ")),
                   "The cluster may need a majority of these, too. So start both the old and the new voters, and keep "
                   "their directories."};
  }
  return std::nullopt;
}

std::string summary(const Health& health) {
  if (health.members.empty())
    return "UNAVAILABLE: each member that was asked is silent, refuses this program, or has no cluster yet";
  const std::string working =
      fmt::format("{} of {} {}", health.working, symptoms::count(health.voters, "voter", "voters"),
                  health.working == 1 ? "works" : "work");
  if (health.condition == Condition::unavailable) {
    const auto has_data = [](const MemberHealth& one) { return one.info.voter && one.works && !one.status->fenced; };
    if (health.working >= health.needed && std::ranges::none_of(health.members, has_data))
      return "UNAVAILABLE, no working voter has usable data";
    if (health.working >= health.needed) return fmt::format("UNAVAILABLE, although {}", working);
    return fmt::format("UNAVAILABLE, {}, {} needed", working, symptoms::count(health.needed, "is", "are"));
  }
  if (health.working < health.needed) {
    return fmt::format("degraded, the leader hears from a majority, but only {}", working);
  }
  return fmt::format("{}, {}, {} may fail", to_string(health.condition), working,
                     health.may_fail == 0 ? "none" : fmt::to_string(health.may_fail));
}

std::string_view role_of(const MemberHealth& member) noexcept {
  if (member.foreign) return "other cluster";
  if (member.lost) return member.misplaced ? "wrong member" : "data lost";
  if (!member.status) return "no answer";
  if (member.status->fault) return "stopped";
  if (!member.works && symptoms::has_full_disk(*member.status)) return symptoms::shortage_of(*member.status).role;
  if (symptoms::has_full_map(*member.status)) return "map full";
  if (symptoms::has_hanging_disk(*member.status)) return "disk hangs";
  if (!member.works) return member.snapshot_failure.empty() ? "cut off" : "needs data";
  if (member.status->fenced) return "needs data";
  if (member.status->abstains) return "abstains";
  if (member.info.joining) return "joining";
  if (!member.info.voter) return "learner";
  const Role role = member.status->role;
  return to_string(role == Role::pre_candidate ? Role::candidate : role);
}

std::string_view to_string(Condition condition) noexcept {
  switch (condition) {
    case Condition::healthy: return "healthy";
    case Condition::degraded: return "degraded";
    case Condition::unavailable: return "unavailable";
  }
  return "";
}

}  // namespace flotilla
