#include "member/leader/timekeeper.hpp"

#include <algorithm>
#include <chrono>
#include <cmath>
#include <utility>
#include <vector>

#include "base/log_sink.hpp"

namespace flotilla::member {
namespace {

/// A smaller difference between clocks is not worth a warning.
constexpr Duration clock_tolerance = std::chrono::minutes(1);
constexpr Duration pause_min = std::chrono::milliseconds(500);
/// Within this time after a pause, a member has read what was waiting in its sockets.
constexpr Duration backlog_time = std::chrono::seconds(2);

}  // namespace

void Timekeeper::notice_pause(Duration now) {
  const Duration since = std::exchange(ran_at_, now);
  if (now - since < pause_min) return;
  pause_ = {now - since, now, clock_.median(now)};
}

/// A clock that has waited in a socket is behind by up to the length of the pause. Within that range, it counts as
/// showing the time on which the members agreed before.
void Timekeeper::heard(NodeId member, std::uint64_t time) {
  constexpr std::chrono::microseconds unit{1};
  const Duration now = loop_.now();
  notice_pause(now);
  time = LogClock::plausible(time);
  if (now < pause_.end + backlog_time) {
    const std::uint64_t expected = pause_.median + static_cast<std::uint64_t>((now - pause_.end) / unit);
    time = std::clamp(expected, time, time + static_cast<std::uint64_t>(pause_.length / unit));
  }
  clock_.heard(member, time, now);
}

std::uint64_t Timekeeper::log_time() {
  FLOTILLA_ASSERT_ON(loop_);
  const Duration now = loop_.now();
  if (core_.role() == Role::leader && term_ != core_.term()) {
    term_ = core_.term();
    clock_.heard(core_.id(), wall_clock_(), now);
    std::set<NodeId> members;
    for (const MemberInfo& member : core_.configuration().members) members.insert(member.id);
    clock_.begin_term(core_.last_time(), now, std::move(members));
    time_is_ahead_ = false;
  }
  return clock_.time(now);
}

/// Whether `span` needs a warning now, but did not at the previous call.
bool Timekeeper::begins(bool& noticed, Duration span) const {
  const bool before = std::exchange(noticed, span > clock_tolerance);
  return noticed && !before;
}

void Timekeeper::notice_jump(Duration now) {
  using Seconds = std::chrono::duration<double>;
  const double epoch = static_cast<double>(wall_clock_()) / 1e6 - Seconds(now).count();
  if (Seconds(std::abs(epoch - epoch_.value_or(epoch))) > clock_tolerance)
    comparable_at_ = now + 2 * LogClock::interval;
  epoch_ = epoch;
}

Duration Timekeeper::deviation() const {
  return loop_.now() < comparable_at_ ? Duration{} : clock_.deviation(core_.id(), loop_.now());
}

bool Timekeeper::tick() {
  FLOTILLA_ASSERT_ON(loop_);
  const Duration now = loop_.now();
  notice_pause(now);
  notice_jump(now);
  if (now < due_) return false;
  due_ = now + LogClock::interval;
  clock_.heard(core_.id(), wall_clock_(), now);
  const Duration deviation = this->deviation();
  if (begins(clock_deviates_, std::chrono::abs(deviation))) {
    log_line(log_sink_, LogLevel::warning,
             "the clock of this machine is {} s {} the clocks of the other members. Correct the clock that is wrong",
             std::chrono::abs(deviation) / std::chrono::seconds(1), deviation > Duration{} ? "ahead of" : "behind");
  }
  if (core_.role() != Role::leader) return true;
  static_cast<void>(log_time());  // sets the clock if the term has no entry yet
  clock_.follow(now);
  if (const Duration ahead = clock_.ahead(now); begins(time_is_ahead_, ahead)) {
    log_line(log_sink_, LogLevel::warning,
             "the time that commands see is {} s ahead of the members' clocks, because a clock was wrong before. It "
             "advances at nine tenths of its normal speed until the clocks have caught up, in {} s. To set it back "
             "at once, see docs/disasters.md#clocks-were-wrong",
             ahead / std::chrono::seconds(1), 10 * (ahead / std::chrono::seconds(1)));
  }
  return true;
}

Duration Timekeeper::ahead() const {
  FLOTILLA_ASSERT_ON(loop_);
  const bool is_in_use = core_.role() == Role::leader && term_ == core_.term();
  return is_in_use ? clock_.ahead(loop_.now()) : Duration{};
}

bool Timekeeper::knows_majority() const {
  const std::vector<MemberInfo>& members = core_.configuration().members;
  const auto is_known = [this](const MemberInfo& member) { return member.voter && clock_.knows(member.id); };
  return 2 * std::ranges::count_if(members, is_known) > std::ranges::count_if(members, &MemberInfo::voter);
}

AgreedTime::Bounds Timekeeper::agreed_time(std::uint64_t applied_time) {
  FLOTILLA_ASSERT_ON(loop_);
  using std::chrono::microseconds;
  const Duration now = loop_.now();
  const auto passed = static_cast<std::uint64_t>((now - std::exchange(agreed_at_, now)) / microseconds(1));
  agreed_ = std::max(agreed_ + passed, applied_time);
  std::uint64_t unconfirmed = LogClock::plausible(wall_clock_());
  if (core_.role() == Role::leader && term_ == core_.term()) {
    agreed_ = clock_.time(now);
    // The log follows a jump of the clocks only after a minute.
    if (core_.configuration().has_other_voters(core_.id())) unconfirmed = clock_.median(now, agreed_);
  } else if (knows_majority()) {
    unconfirmed = agreed_ = clock_.median(now, agreed_);
  }
  return {LogTime(microseconds(agreed_)), LogTime(microseconds(std::max(agreed_, unconfirmed)))};
}

void Timekeeper::report(Status& status) const {
  status.time_ahead = std::chrono::duration_cast<std::chrono::milliseconds>(ahead());
  status.clock_ahead = std::chrono::duration_cast<std::chrono::milliseconds>(deviation());
}

}  // namespace flotilla::member
