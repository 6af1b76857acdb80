#include "member/leader/log_clock.hpp"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/assert.hpp"

namespace flotilla::member {
namespace {

using Microseconds = std::chrono::microseconds;

/// The speed of the log's time while it is ahead, in tenths. Timers then take 11 % longer, and an hour is made up in ten.
constexpr std::int64_t slow_tenths = 9;
/// Clocks are adjusted all the time, so only a larger difference than this counts as a jump.
constexpr Duration jump = std::chrono::seconds(1);
/// The end of the year 2200.
constexpr std::uint64_t latest = 7'289'654'400'000'000;

Duration difference(std::uint64_t left, std::uint64_t right) {
  constexpr std::int64_t most = std::chrono::duration_cast<Microseconds>(Duration::max()).count();
  const std::uint64_t apart = std::min(left > right ? left - right : right - left, static_cast<std::uint64_t>(most));
  const Duration span = Microseconds(static_cast<std::int64_t>(apart));
  return left > right ? span : -span;
}

}  // namespace

std::uint64_t LogClock::Reading::after(Duration now, std::int64_t tenths) const {
  const Duration passed = std::max(now - at, Duration{});
  return time + static_cast<std::uint64_t>(passed / Microseconds(1) * tenths / 10);
}

std::uint64_t LogClock::plausible(std::uint64_t time) {
  return time <= latest ? time : 0;
}

void LogClock::heard(NodeId member, std::uint64_t time, Duration now) {
  heard_[member] = {plausible(time), now};
  std::erase_if(heard_, [now](const auto& clock) { return now - clock.second.at > 6 * interval; });
  // After a long pause, the other clocks are forgotten, and this one alone must not decide.
  if (awaited_.erase(member) > 0 && heard_.size() >= 3) set(this->time(now), now);
}

std::uint64_t LogClock::clocks(Duration now, std::uint64_t preferred) const {
  FLOTILLA_ASSERT(!heard_.empty());
  std::vector<std::uint64_t> times;
  times.reserve(heard_.size());
  for (const auto& [member, reading] : heard_) times.push_back(reading.after(now));
  std::ranges::sort(times);
  return std::clamp(preferred, times[(times.size() - 1) / 2], times[times.size() / 2]);
}

bool LogClock::is_tie(Duration now) const {
  return difference(clocks(now, latest), clocks(now)) > jump;
}

void LogClock::set(std::uint64_t log_time, Duration now) {
  floor_ = {log_time, now};
  clock_ = {clocks(now, log_time), now};
  jumps_ = 0;
}

void LogClock::begin_term(std::uint64_t log_time, Duration now, std::set<NodeId> members) {
  set(log_time, now);
  std::erase_if(members, [&](NodeId member) { return !is_tie(now) || heard_.contains(member); });
  awaited_ = std::move(members);
}

void LogClock::follow(Duration now) {
  const Duration apart = difference(clocks(now, time(now)), clock_.after(now));
  if (std::chrono::abs(apart) > jump && ++jumps_ < jumps_min) return;
  set(time(now), now);
  if (!is_tie(now)) awaited_.clear();
}

std::uint64_t LogClock::time(Duration now) const {
  return std::max(clock_.after(now), floor_.after(now, slow_tenths));
}

Duration LogClock::ahead(Duration now) const {
  return difference(time(now), clock_.after(now));
}

Duration LogClock::deviation(NodeId member, Duration now) const {
  const auto at = heard_.find(member);
  return at == heard_.end() ? Duration{} : difference(at->second.after(now), clocks(now));
}

}  // namespace flotilla::member
