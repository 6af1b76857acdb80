#include "cli/online/quorum.hpp"

#include <tuple>

#include <fmt/format.h>

#include "cli/common/report.hpp"

namespace flotilla::cli {
namespace {

/// The leader may still hear from a voter that accepts no new connections, for example because its secret has changed.
/// The others could not pass calls on to that voter.
Result<std::optional<NodeId>> avoid_silent(const Health& health, std::optional<NodeId> wanted) {
  const auto is_silent = [](const MemberHealth& one) { return one.info.voter && !one.status; };
  if (wanted || std::ranges::none_of(health.members, is_silent)) return wanted;
  const auto rank = [&](const MemberHealth& one) {
    const bool can_lead = one.info.voter && one.works && !one.status->fenced && one.info.id != health.leader->id;
    return std::tuple(can_lead, one.has_room, one.status ? one.status->applied_index : Index{});
  };
  const MemberHealth& best = *std::ranges::max_element(health.members, {}, rank);
  if (std::get<0>(rank(best))) return best.info.id;
  return fail(Errc::invalid_argument,
              "No other voter answers and can lead now. Nothing was changed. `flotilla status` says more.");
}

/// Returns the cluster as it would be with `successor` as a voter. A learner that still lacks the list of members connects to
/// nobody, so its links count as working.
Health with_successor(Health health, const MemberInfo& successor) {
  MemberHealth voter{.info = successor, .works = true, .has_room = true};
  for (const MemberHealth& one : health.members) {
    if (one.info.id == successor.id && one.status &&
        std::ranges::count(one.status->members, successor.id, &MemberInfo::id) > 0)
      voter.status = one.status;
  }
  std::erase_if(health.members, [&](const MemberHealth& one) { return one.info.id == successor.id; });
  health.members.push_back(std::move(voter));
  return health;
}

}  // namespace

Quorum Quorum::of(const std::vector<MemberHealth>& members) {
  Quorum quorum;
  for (const MemberHealth& one : members) {
    if (!one.info.voter) continue;
    ++quorum.voters;
    quorum.working += one.works ? 1 : 0;
    quorum.members.push_back(one);
  }
  return quorum;
}

Quorum Quorum::without(NodeId voter) const {
  std::vector<MemberHealth> rest = members;
  std::erase_if(rest, [voter](const MemberHealth& one) { return one.info.id == voter; });
  return of(rest);
}

Quorum Quorum::with_another() const {
  std::vector<MemberHealth> more = members;
  more.push_back({.info = {.voter = true}, .works = true, .has_room = true});
  return of(more);
}

bool Quorum::can_win(const Health& health, const MemberHealth& candidate, NodeId gone) const {
  const auto counts = [gone](const MemberHealth& one) { return one.works && one.info.voter && one.info.id != gone; };
  const auto reached = std::count_if(health.members.begin(), health.members.end(), [&](const MemberHealth& other) {
    return counts(other) && !is_link_broken(candidate, other) && !is_link_broken(other, candidate);
  });
  return counts(candidate) && static_cast<std::size_t>(reached) >= needed();
}

bool Quorum::can_elect(const Health& health, NodeId gone) const {
  return std::ranges::any_of(health.members, [&](const MemberHealth& one) { return can_win(health, one, gone); });
}

std::string Quorum::text() const {
  if (voters == 0) return "no voter";
  const std::string all = fmt::format("{} {}", voters, voters == 1 ? "voter" : "voters");
  if (working < needed())
    return fmt::format("{}. It needs {} of them to work, but has only {}", all, needed(), working);
  return fmt::format("{}, and {} may fail", all, may_fail() == 0 ? "none" : fmt::to_string(may_fail()));
}

Result<MemberHealth> find_member(const Health& health, const std::string& name) {
  std::vector<MemberHealth> found;
  for (const MemberHealth& one : health.members) {
    if (one.info.address == name || (name.size() >= 4 && to_string(one.info.id).starts_with(name)))
      found.push_back(one);
  }
  // While a member gets its data back, its lost self has the same address.
  const bool is_unknown = found.empty();
  if (found.size() > 1) std::erase_if(found, [](const MemberHealth& one) { return !one.works; });
  if (found.size() == 1) return found.front();
  return fail(Errc::not_found, fmt::format("{} {}. `flotilla members` lists the members. Nothing was changed", name,
                                           is_unknown ? "is not a member of this cluster"
                                                      : "names several members, so give the id of one"));
}

bool accepts_changes(const Health& health) {
  if (health.condition != Condition::unavailable) return true;
  const auto only_refuses = [&](const MemberHealth& one) {
    return one.info.id == health.leader->id && one.works && one.status->role == Role::leader &&
           (one.status->refusing || one.status->second_cluster) && !one.status->fenced &&
           one.status->next_members.empty();
  };
  return health.leader && health.working >= health.needed && std::ranges::any_of(health.members, only_refuses);
}

Result<std::optional<NodeId>> choose_leader(const Health& health, std::optional<NodeId> wanted) {
  const auto lacks_link = [&](const MemberHealth& one) {
    return std::ranges::any_of(health.members, [&](const MemberHealth& other) { return is_link_broken(one, other); });
  };
  if (std::ranges::none_of(health.members, lacks_link)) return avoid_silent(health, wanted);
  for (const MemberHealth& one : health.members) {
    const bool is_candidate = wanted ? one.info.id == wanted : one.info.id != health.leader->id;
    if (is_candidate && Quorum::of(health.members).can_win(health, one)) return one.info.id;
  }
  return fail(Errc::invalid_argument,
              fmt::format("{} reach a majority of the voters, so a transfer would stop the cluster. Nothing was "
                          "changed. `flotilla status` says more.",
                          wanted ? "That member is not a voter that can" : "No other voter can"));
}

Result<void> check_links(const Health& health, NodeId old, const MemberInfo& successor) {
  const Health then = with_successor(health, successor);
  const Quorum after = Quorum::of(then.members).without(old);
  const bool needs_election = health.leader && health.leader->id == old;
  // A leader notices that it cannot reach the successor. The other voters cannot tell until the successor has the data.
  if (needs_election && after.working < after.voters && after.may_fail() == 0) {
    return fail(Errc::invalid_argument,
                "That member leads, and another voter does not work. Nothing was changed. First repair that voter, or "
                "run `flotilla transfer`");
  }
  const auto is_cut_off = [&](const MemberHealth& one) {
    return is_link_broken(one, then.members.back()) || is_link_broken(then.members.back(), one);
  };
  if (const auto other = std::ranges::find_if(after.members, is_cut_off); other != after.members.end()) {
    return fail(Errc::invalid_argument,
                fmt::format("{} and {} cannot reach each other, so nothing was changed. Check the network between them",
                            successor.address, other->info.address));
  }
  if (!needs_election || after.can_elect(then, old)) return {};
  return fail(Errc::invalid_argument, fmt::format("{} and the voters that stay cannot all reach each other, so nothing "
                                                  "was changed. Check the network between them",
                                                  successor.address));
}

}  // namespace flotilla::cli
