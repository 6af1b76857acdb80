#include "health/assessment.hpp"

#include <algorithm>
#include <chrono>
#include <tuple>
#include <utility>

#include <fmt/format.h>

#include "health/symptoms.hpp"

namespace flotilla::symptoms {
namespace {

using std::chrono::seconds;

/// A member that still follows the leader counts as cut off only after it has been silent or stalled for this long.
constexpr seconds stall_max{10};

}  // namespace

Assessment::Assessment(const std::vector<MemberAnswer>& all_answers, const Status& best_informed)
    : answers(all_answers), best(best_informed) {
  health.cluster_id = best.cluster_id;
  health.leader = best.leader;
  health.term = best.term;
  for (const MemberInfo& info : best.members) add(info);
  std::sort(health.members.begin(), health.members.end(), [](const MemberHealth& a, const MemberHealth& b) {
    return std::tuple(a.info.address, !a.info.voter) < std::tuple(b.info.address, !b.info.voter);
  });
  health.needed = health.voters / 2 + 1;
  // During a change, commands may also need a majority of the next voters.
  health.may_fail = unfinished_change(health.members) ? 0 : failures_tolerated(health.members);
  for (const MemberAnswer& answer : answers) {
    if (is_unlisted(answer)) add_unlisted(answer, *answer.status);
  }
}

void Assessment::add(const MemberInfo& info) {
  MemberHealth member{.info = info};
  if (const MemberProgress* known = progress(info.id)) {
    member.lacks = known->lacks;
    if (known->stalled >= silence_max) member.snapshot_failure = known->snapshot_failure;
  }
  const MemberAnswer* answer = answer_of(info);
  if (answer != nullptr && answer->status && answer->status->node_id == info.id &&
      !is_in_another_cluster(*answer->status)) {
    member.status = *answer->status;
    member.works = !member.status->fault && !has_full_disk(*member.status) && !has_hanging_disk(*member.status) &&
                   !has_full_map(*member.status) && cut_off(*member.status).empty();
    member.has_room = member.works && !member.status->refusing && !member.status->second_cluster;
    const Index applied = member.status->applied_index;
    member.behind = best.commit_index - std::min(applied, best.commit_index);
  } else {
    member.lost = answer != nullptr && answer->status;
    member.foreign = member.lost && is_in_another_cluster(*answer->status);
    member.misplaced = member.lost && std::ranges::any_of(best.members, [&](const MemberInfo& other) {
                         return other.id == answer->status->node_id && other.address != info.address;
                       });
  }
  if (info.voter) {
    ++health.voters;
    health.working += member.works ? 1 : 0;
    heard += helps_leader(member) ? 1 : 0;
    lost += member.lost ? 1 : 0;
  }
  health.members.push_back(std::move(member));
}

void Assessment::add_unlisted(const MemberAnswer& answer, const Status& other) {
  if (other.members.empty()) health.newcomers.push_back(answer.address);
  if (is_in_another_cluster(other)) {
    health.outsiders.push_back(answer.address);
    const auto is_known = [&](const MemberAnswer& one) {
      return one.status && one.status->cluster_id == other.cluster_id &&
             (is_known_outsider(one.address) || !is_unlisted(one));
    };
    if (std::ranges::none_of(answers, is_known) && known_outsiders_.insert(answer.address).second)
      revealing_.insert(&answer);
    return;
  }
  for (const MemberHealth& member : health.members) {
    if (!member.status || !are_copies(*member.status, other)) continue;
    health.outsiders.push_back(answer.address);
    known_outsiders_.insert(answer.address);
  }
}

const MemberAnswer* Assessment::answer_of(const MemberInfo& info) const {
  const auto is_its = [&](const MemberAnswer& one) { return one.status && one.status->node_id == info.id; };
  const auto by_address = std::ranges::find(answers, info.address, &MemberAnswer::address);
  const MemberAnswer* const there = by_address == answers.end() ? nullptr : &*by_address;
  if (there != nullptr && is_its(*there)) return there;
  const auto by_id = std::ranges::find_if(answers, is_its);
  return by_id == answers.end() ? there : &*by_id;
}

const MemberProgress* Assessment::progress(NodeId id) const {
  const auto found = std::ranges::find(best.progress, id, &MemberProgress::id);
  return found == best.progress.end() ? nullptr : &*found;
}

bool Assessment::leader_hears(const MemberInfo& info) const {
  const MemberProgress* known = progress(info.id);
  return info.id == best.node_id || (known != nullptr && known->silent < silence_max && known->stalled < stall_max);
}

bool Assessment::follows_unseen_leader() const {
  if (!best.leader || best.leader->id == best.node_id || best.fault || best.cannot_forward) return false;
  const MemberAnswer* const leader = answer_of(*best.leader);
  return (leader == nullptr || !leader->status) && best.leader_known_for.count() > 0 &&
         std::ranges::count(best.unreachable, best.leader->id) == 0;
}

bool Assessment::helps_leader(const MemberHealth& member) const {
  return leader_hears(member.info) && !(member.status && has_hanging_disk(*member.status));
}

std::string Assessment::cut_off(const Status& member) const {
  const MemberProgress* known = progress(member.node_id);
  if (known == nullptr || !leads(best)) return {};
  const auto whole = [](auto time) { return std::chrono::duration_cast<seconds>(time).count(); };
  // The heartbeat interval may be long, but all members get a heartbeat at the same time. So a member's silence is
  // measured against that of the member that answered last.
  auto least = known->silent;
  for (const MemberProgress& other : best.progress) least = std::min(least, other.silent);
  const bool cannot_answer =
      !member.leader || std::count(member.unreachable.begin(), member.unreachable.end(), best.node_id) > 0;
  if (cannot_answer ? known->silent >= silence_max : known->silent - least >= stall_max) {
    return fmt::format("the leader has not heard from it for {} s", whole(known->silent));
  }
  const bool gets_snapshot = std::ranges::count(best.snapshots, member.node_id, &SnapshotTransfer::member) > 0;
  if (known->stalled < stall_max || gets_snapshot || best.fenced) return {};  // a fenced leader sends no snapshot
  return fmt::format("it has stored none of the leader's new entries for {} s", whole(known->stalled));
}

bool Assessment::still_stores(const MemberHealth& member) const {
  const MemberProgress* known = progress(member.info.id);
  return member.status && has_full_disk(*member.status) && known != nullptr && known->stalled < silence_max &&
         known->silent < silence_max && member.status->unwritten != Unwritten::log;
}

std::size_t Assessment::storing() const {
  const auto stores = [this](const MemberHealth& one) { return one.info.voter && (one.works || still_stores(one)); };
  return static_cast<std::size_t>(std::ranges::count_if(health.members, stores));
}

std::size_t Assessment::confirming() const {
  const auto confirms = [this](const MemberHealth& one) {
    if (!one.info.voter) return false;
    if (one.status) return (one.works || still_stores(one)) && !cannot_confirm(*one.status);
    return leader_hears(one.info) ||
           (follows_unseen_leader() && std::ranges::count(best.unreachable, one.info.id) == 0);
  };
  return static_cast<std::size_t>(std::ranges::count_if(health.members, confirms));
}

const MemberHealth* Assessment::first_unconfirmed() const {
  const auto rank = [](const MemberHealth& one) {
    const bool waits = one.status && one.status->unconfirmed;
    return std::tuple(waits, waits && *one.status->unconfirmed == Errc::diverged, waits && leads(*one.status));
  };
  const auto found = std::ranges::max_element(health.members, {}, rank);
  return found != health.members.end() && std::get<0>(rank(*found)) ? &*found : nullptr;
}

std::ptrdiff_t Assessment::count_voters(bool fenced) const {
  return std::ranges::count_if(health.members, [fenced](const MemberHealth& member) {
    return member.info.voter && member.status && member.status->fenced == fenced;
  });
}

bool Assessment::is_unlisted(const MemberAnswer& answer) const {
  return answer.status && std::ranges::count(best.members, answer.address, &MemberInfo::address) == 0;
}

bool Assessment::is_in_another_cluster(const Status& other) const {
  // An empty member that is ready to form a cluster already has a cluster id, but it lists no members yet.
  return other.cluster_id && other.cluster_id != best.cluster_id && !other.members.empty();
}

}  // namespace flotilla::symptoms
