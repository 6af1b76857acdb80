// Which voters could elect a leader, and how many of them may fail.
#include <algorithm>
#include <chrono>

#include "flotilla/health.hpp"
#include "symptoms.hpp"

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
  // One voter with room must be left.
  std::ptrdiff_t failures =
      std::ranges::count_if(members, [](const MemberHealth& one) { return one.info.voter && one.has_room; }) - 1;
  // Any voter may have the longest log, and then votes for no other. So each must be able to win.
  for (const MemberHealth& one : members) {
    const auto is_reached = [&one](const MemberHealth& other) {
      return other.info.voter && other.works && !is_link_broken(one, other) && !is_link_broken(other, one);
    };
    if (one.info.voter && one.works) failures = std::min(failures, std::ranges::count_if(members, is_reached) - needed);
  }
  return static_cast<std::size_t>(std::max<std::ptrdiff_t>(failures, 0));
}

}  // namespace flotilla
