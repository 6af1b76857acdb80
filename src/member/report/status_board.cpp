#include "member/report/status_board.hpp"

#include <chrono>
#include <utility>

#include "flotilla/version.h"
#include "member/driver/driver.hpp"

namespace flotilla::member {

Status StatusBoard::get() const {
  const std::lock_guard lock(mutex_);
  return status_;
}

std::optional<MemberInfo> StatusBoard::leader() const {
  const std::lock_guard lock(mutex_);
  return status_.leader;
}

void StatusBoard::begin(const datadir::Identity& identity, Address listen, std::vector<MemberInfo> members) {
  const std::lock_guard lock(mutex_);
  status_.cluster_id = identity.cluster_id;
  status_.node_id = identity.node_id;
  status_.incarnation = identity.incarnation;
  status_.release = FLOTILLA_VERSION_STRING;
  status_.listen = std::move(listen);
  status_.members = std::move(members);
}

bool StatusBoard::publish(const raft::Core& core, const std::string& why_no_leader) {
  const MemberInfo* leader = find_leader(core);
  const raft::Configuration& newest = core.configuration();
  // Only committed members are published. An operator who replaces one disk after the other relies on this.
  const bool is_committed = !newest.joint() && core.configuration_index() <= core.commit_index();
  is_leader_.store(core.role() == Role::leader, std::memory_order_release);
  const std::lock_guard lock(mutex_);
  status_.role = core.role();
  status_.term = core.term();
  status_.commit_index = core.commit_index();
  status_.last_index = core.last_index();
  status_.stable_index = core.stable_index();
  status_.first_index = core.facts().first_index;
  const bool has_changed = is_committed && status_.members != newest.members;
  if (has_changed) status_.members = newest.members;
  status_.next_members.clear();
  if (!is_committed) status_.next_members = newest.members;
  if (leader != nullptr) {
    status_.no_leader.reset();
    if (!status_.leader || *status_.leader != *leader) status_.leader = *leader;
    return has_changed;
  }
  status_.leader.reset();
  if (status_.not_ready.empty()) status_.not_ready = "this member knows no leader";
  if (!why_no_leader.empty() && (!status_.no_leader || status_.no_leader->message() != why_no_leader)) {
    status_.no_leader = Error(Errc::no_leader, why_no_leader);
  }
  return has_changed;
}

std::vector<MemberProgress> StatusBoard::progress_of(const raft::Core& core, Duration tick_interval) const {
  std::vector<MemberProgress> progress;
  if (core.role() != Role::leader) return progress;
  for (const MemberInfo& member : core.configuration().members) {
    const raft::Progress* known = core.progress(member.id);
    if (known == nullptr) continue;
    const auto silent = std::chrono::duration_cast<std::chrono::milliseconds>(known->silent_ticks * tick_interval);
    progress.push_back({member.id, known->match_index(), core.caught_up(member.id), known->rolled_back, silent});
    if (known->match_index() >= core.last_index()) continue;
    // Only this thread writes status_, so it needs no lock to read what it published one tick ago.
    for (const MemberProgress& before : status_.progress) {
      if (before.id != member.id || before.match_index != known->match_index()) continue;
      progress.back().stalled = before.stalled + std::chrono::duration_cast<std::chrono::milliseconds>(tick_interval);
    }
  }
  return progress;
}

ClusterId StatusBoard::cluster_id() const {
  const std::lock_guard lock(mutex_);
  return status_.cluster_id;
}

void StatusBoard::set_cluster_id(const ClusterId& cluster_id) {
  const std::lock_guard lock(mutex_);
  status_.cluster_id = cluster_id;
}

void StatusBoard::end(const std::optional<Error>& fault) {
  is_leader_.store(false, std::memory_order_release);
  const std::lock_guard lock(mutex_);
  status_.compacting = false;
  status_.not_ready = "this member has stopped";
  status_.snapshots.clear();
  if (!fault) return;
  status_.fault = fault;
  status_.role = Role::follower;
  status_.leader.reset();
  status_.leader_known_for = {};
}

}  // namespace flotilla::member
