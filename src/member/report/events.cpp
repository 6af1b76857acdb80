#include "member/report/events.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

namespace flotilla::member {
namespace {

using Kind = Metrics::Event::Kind;

constexpr std::size_t events_max = 50;
/// A shorter silence is normal, and so is an election that takes this long.
constexpr std::chrono::seconds noticed_after{2};
/// A leader without a majority steps down before that.
constexpr std::chrono::milliseconds missed_after{300};

const MemberInfo* member_with(const std::vector<MemberInfo>& members, NodeId id) {
  const auto found = std::ranges::find(members, id, &MemberInfo::id);
  return found == members.end() ? nullptr : &*found;
}

}  // namespace

void Events::observe(Duration now, const Status& status) {
  const MemberInfo* const self = member_with(status.members, status.node_id);
  if (self == nullptr) return;  // the others do not know its address yet
  if (!std::exchange(has_started_, true)) record(started_at_, Kind::started, self->address, status.incarnation);
  if (std::exchange(snapshots_installed_, status.snapshots_installed) < status.snapshots_installed)
    record(now, Kind::snapshot, self->address);
  observe_leader(now, status, self->address);
  observe_members(now, status);
  observe_silence(now, status);
}

void Events::observe_leader(Duration now, const Status& status, const Address& own_address) {
  if (std::exchange(knows_leader_, status.leader.has_value()) && !status.leader) leaderless_since_ = now;
  if (status.leader) {
    leaderless_since_.reset();
    if (std::exchange(led_term_, status.term) != status.term)
      record(now, Kind::leads, status.leader->address, status.term.value);
  } else if (leaderless_since_ && now - *leaderless_since_ >= noticed_after) {
    record_outage(*leaderless_since_, status, own_address);
    leaderless_since_.reset();
  }
}

void Events::record_outage(Duration since, const Status& status, const Address& own_address) {
  for (const MemberInfo& member : status.members) {
    const bool is_missing =
        std::ranges::count(missed_, member.id) + std::ranges::count(status.unreachable, member.id) > 0;
    if (is_missing && silent_.insert(member.id).second) record(since, Kind::silent, member.address);
  }
  record(since, Kind::leaderless, own_address);
}

void Events::observe_members(Duration now, const Status& status) {
  if (members_ == status.members) return;
  const std::vector<MemberInfo> before = std::exchange(members_, status.members);
  if (before.empty() || status.role != Role::leader) return;
  for (const MemberInfo& member : before) {
    if (member_with(members_, member.id) == nullptr) record(now, Kind::removed, member.address);
  }
  for (const MemberInfo& member : members_) {
    if (member_with(before, member.id) == nullptr) record(now, Kind::joined, member.address);
  }
}

void Events::observe_silence(Duration now, const Status& status) {
  if (!status.leader) return;
  missed_.clear();
  if (status.role != Role::leader) return silent_.clear();
  for (const MemberProgress& progress : status.progress) {
    const MemberInfo* const member = member_with(status.members, progress.id);
    if (member == nullptr) continue;
    if (progress.silent >= missed_after) missed_.push_back(progress.id);
    if (progress.silent < noticed_after) {
      if (silent_.erase(progress.id) > 0) record(now, Kind::answers, member->address);
    } else if (silent_.insert(progress.id).second) {
      record(now - progress.silent, Kind::silent, member->address);
    }
  }
}

void Events::record(Duration at, Kind kind, const Address& member, std::uint64_t number) {
  const std::lock_guard lock(mutex_);
  const auto place = std::ranges::find_if(recorded_, [at](const Recorded& other) { return other.at <= at; });
  recorded_.insert(place, {at, {.kind = kind, .member = member, .number = number}});
  if (recorded_.size() > events_max) recorded_.pop_back();
}

void Events::report(Duration now, Metrics& metrics) const {
  const std::lock_guard lock(mutex_);
  for (const auto& [at, event] : recorded_) {
    metrics.events.push_back(event);
    metrics.events.back().age = std::chrono::duration_cast<std::chrono::milliseconds>(now - at);
  }
}

}  // namespace flotilla::member
