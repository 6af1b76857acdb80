#include "member/leader/membership.hpp"

#include <algorithm>
#include <tuple>
#include <utility>

#include <fmt/format.h>

#include "flotilla/detail/cause.hpp"
#include "member/apply/fenced_members.hpp"
#include "member/leader/command_sets.hpp"
#include "member/storage/space.hpp"
#include "net/wire/address.hpp"
#include "raft/quorum.hpp"

namespace flotilla::member {
namespace {

using Kind = Change::Kind;
using Verdict = ChangeAnswer::Verdict;

const MemberInfo* find(const std::vector<MemberInfo>& members, NodeId id) {
  const auto at = std::find_if(members.begin(), members.end(), [id](const MemberInfo& line) { return line.id == id; });
  return at == members.end() ? nullptr : &*at;
}

void put(std::vector<MemberInfo>& members, MemberInfo member) {
  const auto at = std::lower_bound(members.begin(), members.end(), member.id,
                                   [](const MemberInfo& line, NodeId id) { return line.id < id; });
  if (at != members.end() && at->id == member.id) {
    *at = std::move(member);
  } else {
    members.insert(at, std::move(member));
  }
}

void erase(std::vector<MemberInfo>& members, NodeId id) {
  std::erase_if(members, [id](const MemberInfo& line) { return line.id == id; });
}

ChangeAnswer later(std::string why, detail::CauseSet causes = {}) {
  return {Verdict::later, {}, Error(Errc::overloaded, std::move(why), causes)};
}

ChangeAnswer refused(std::string why, detail::CauseSet causes = {}) {
  return {Verdict::refused, {}, Error(Errc::invalid_argument, std::move(why), causes)};
}

std::string name_of(NodeId id) {
  return fmt::format("member {:016x}", id.value);
}

/// Records the new address `to` for the member `line`. If another member is recorded at `to`, it gets the old address
/// of `line`, because no two members may have the same address. So members that exchange their addresses can report the
/// new ones one after the other. If a third member has the old address as well, nothing is exchanged, and refuse_goal()
/// finds the clash.
void relocate(std::vector<MemberInfo>& members, const MemberInfo& line, const Address& to) {
  const MemberInfo mover = line;
  const bool is_free = std::none_of(members.begin(), members.end(), [&](const MemberInfo& other) {
    return other.id != mover.id && other.address == mover.address;
  });
  for (MemberInfo& other : members) {
    if (other.id != mover.id && other.address == to && is_free) other.address = mover.address;
  }
  put(members, {mover.id, to, mover.voter, mover.joining});
}

/// Returns the list of members after `change`. Requires: the members that the change refers to exist (see refuse()).
std::vector<MemberInfo> goal_of(const Change& change, std::vector<MemberInfo> members) {
  switch (change.kind) {
    case Kind::join: {
      MemberInfo self = change.members.front();
      if (const MemberInfo* line = find(members, self.id)) {
        relocate(members, *line, self.address);
        break;
      }
      if (const MemberInfo* former = find(members, change.id)) {
        // The cluster may need the vote of the former member until the new one has caught up. Then upkeep() makes the
        // new one a voter and removes the former.
        self.joining = former->voter || former->joining;
        if (!former->voter) erase(members, change.id);
      }
      put(members, std::move(self));
      break;
    }
    case Kind::add_learner: put(members, change.members.front()); break;
    case Kind::promote:
      if (const MemberInfo* line = find(members, change.id)) put(members, {line->id, line->address, true});
      break;
    case Kind::remove: erase(members, change.id); break;
    case Kind::replace:
      erase(members, change.id);
      put(members, change.members.front());
      break;
    case Kind::configure: return change.members;
    case Kind::transfer:
    case Kind::skip:
    case Kind::suspend:
    case Kind::resume: break;
  }
  return members;
}

/// Returns why `goal` cannot be the list of members; nullopt if it can.
std::optional<std::string> refuse_goal(const std::vector<MemberInfo>& goal) {
  if (goal.size() > raft::members_max) return fmt::format("a cluster has at most {} members", raft::members_max);
  if (std::none_of(goal.begin(), goal.end(), [](const MemberInfo& line) { return line.voter; })) {
    return "a cluster needs at least one voter";
  }
  for (std::size_t i = 0; i < goal.size(); ++i) {
    const MemberInfo& line = goal[i];
    if (!line.id) return "0 is not the id of a member";
    if (i > 0 && goal[i - 1].id == line.id) return name_of(line.id) + " is named twice";
    if (line.address.empty() && goal.size() > 1) return name_of(line.id) + " has no address";
    // A joining member may have the address of the member that it replaces.
    const auto clash = std::find_if(
        goal.begin(), goal.begin() + static_cast<std::ptrdiff_t>(i),
        [&](const MemberInfo& other) { return other.address == line.address && !other.joining && !line.joining; });
    if (clash->id != line.id)
      return fmt::format("{} cannot be the address of both {} and {}", line.address, name_of(clash->id),
                         name_of(line.id));
  }
  return std::nullopt;
}

/// Whether a complete list of members would undo a change of `now` that its caller has not seen.
bool is_overtaken(const Change& change, const MemberInfo& now) {
  const MemberInfo* const seen = find(change.seen, now.id);
  const MemberInfo* const wanted = find(change.members, now.id);
  const bool is_as_seen = seen != nullptr && seen->address == now.address && seen->voter == now.voter;
  const bool is_on_its_way = wanted != nullptr && wanted->address == now.address && (wanted->voter || !now.voter);
  return !change.seen.empty() && !is_as_seen && !is_on_its_way;
}

std::optional<std::string> refuse(const Change& change, const std::vector<MemberInfo>& members,
                                  const state::Store& store) {
  for (const MemberInfo& line : change.members) {
    if (store.was_removed(line.id)) {
      return name_of(line.id) + " was removed before, and an id is never used again: start it with an empty directory";
    }
    if (line.address.empty() && find(members, line.id) == nullptr) return name_of(line.id) + " has no address";
    if (line.address.empty()) continue;  // a database of one member may have none; see refuse_goal()
    if (auto parsed = net::parse_address(line.address); !parsed) return parsed.error().message();
  }
  for (const MemberInfo& now : members) {
    if (is_overtaken(change, now)) {
      return name_of(now.id) + " has been added or changed meanwhile. Check the list of members, and then try again";
    }
  }
  if (change.kind == Kind::join) {
    const MemberInfo& self = change.members.front();
    const auto holder = std::find_if(members.begin(), members.end(), [&](const MemberInfo& line) {
      return line.address == self.address && line.id != self.id;
    });
    // Such a member cannot exchange addresses with the holder (see relocate()), and upkeep() would remove the holder.
    const MemberInfo* const known = find(members, self.id);
    const bool leaves_shared_address =
        known != nullptr && known->joining && std::ranges::count(members, known->address, &MemberInfo::address) > 1;
    if (holder != members.end() && (holder->id != change.id || leaves_shared_address)) {
      return fmt::format("{} is the address of {}", self.address, name_of(holder->id));
    }
  }
  if (change.kind == Kind::promote && find(members, change.id) == nullptr)
    return name_of(change.id) + " is not in the cluster";
  if (change.kind == Kind::replace && find(members, change.id) == nullptr) {
    return name_of(change.id) + ", which is to be replaced, is not in the cluster";
  }
  if (change.kind == Kind::replace && change.id == change.members.front().id) return "a member cannot replace itself";
  if (change.kind == Kind::add_learner) {
    const MemberInfo* line = find(members, change.members.front().id);
    if (line != nullptr && line->voter) return name_of(line->id) + " is a voter; change_members() makes it a learner";
  }
  return refuse_goal(goal_of(change, members));
}

std::string how_far_behind(const LeaderView& view, NodeId id) {
  const raft::Core& core = view.core;
  const raft::Progress* progress = core.progress(id);
  const std::uint64_t behind = core.commit_index() - std::min(core.commit_index(), core.match_index(id));
  const bool rolled_back = progress != nullptr && progress->rolled_back;
  const bool is_silent = progress != nullptr && progress->silent_ticks >= view.patience_ticks;
  if (!rolled_back && (is_silent || behind == 0)) {
    return fmt::format("{} does not answer the leader{}. Start it, or check the network", name_of(id),
                       behind == 0 ? "" : fmt::format(", and is {} entries behind", behind));
  }
  return fmt::format("{} has not caught up: {} entries behind{}", name_of(id), behind,
                     rolled_back ? ", and it lacks entries that it acknowledged" : "");
}

/// Returns the members with all new voters added as learners. A voter without data would cost the cluster its fault
/// tolerance, and a voter that lacks a command could not apply it. Once the last new voter is ready, `waits_for` is
/// empty. Then one change makes them all voters and removes the members that leave.
struct Preparation {
  std::vector<MemberInfo> members;
  std::string waits_for;
};
Preparation prepare(const std::vector<MemberInfo>& goal, const LeaderView& view) {
  const raft::Core& core = view.core;
  Preparation preparation{core.configuration().members, {}};
  for (const MemberInfo& line : goal) {
    const MemberInfo* now = find(preparation.members, line.id);
    if (!line.voter || (now != nullptr && now->voter)) continue;
    if (!core.caught_up(line.id)) {
      preparation.waits_for = how_far_behind(view, line.id);
    } else if (auto lacks = lacks_commands(line.id, core.configuration(), *view.store.machine().nodes())) {
      preparation.waits_for = std::move(*lacks);
    } else if (view.fenced != nullptr && view.fenced->contains(line.id)) {
      preparation.waits_for = name_of(line.id) + " has other data than the voters, and must be repaired first";
    }
    const bool joining = now != nullptr && now->joining;
    put(preparation.members, {line.id, line.address, false, joining});
  }
  return preparation;
}

/// Returns why `goal` must not remove a voter yet. Commands stop unless a majority of the remaining voters stores them. The
/// core accepts any answer from the last election timeout, so it misses a member that has just died or stores nothing.
std::optional<std::string> why_too_early(const LeaderView& view, const std::vector<MemberInfo>& goal) {
  const raft::Core& core = view.core;
  const bool removes = std::ranges::any_of(core.configuration().members, [&](const MemberInfo& member) {
    const MemberInfo* const stays = find(goal, member.id);
    return member.voter && (stays == nullptr || !stays->voter);
  });
  if (!removes) return std::nullopt;
  const auto has_majority = [&](Index stored) {
    const auto counts = [&](NodeId id) -> std::optional<bool> {
      if (id == core.id()) return view.asked_ticks > 0 && core.facts().stable_index >= stored;
      const raft::Progress* const member = core.progress(id);
      return member != nullptr && member->silent_ticks < view.asked_ticks && member->match_index() >= stored;
    };
    return raft::quorum_vote(raft::Configuration{goal, {}}, counts) == raft::VoteResult::won;
  };
  if (has_majority(view.asked_index)) return std::nullopt;
  return has_majority(Index{})
             ? "too few of the wanted voters have caught up. Nothing was changed. Check their disks and the network"
             : "this leader has not heard lately from a majority of the wanted voters. Nothing was changed. Start them "
               "first";
}

ChangeAnswer propose(const LeaderView& view, std::vector<MemberInfo> members) {
  if (auto why = why_too_early(view, members)) return later(std::move(*why), detail::Cause::unchanged);
  auto position = view.core.propose_configuration(raft::Configuration{std::move(members), {}}, view.time);
  if (position)
    return {Verdict::appended, *position, Error(Errc::overloaded, "the change is not yet durable on a majority")};
  if (position.error() == Errc::invalid_argument) return refused(position.error().message(), position.error());
  return later(position.error().message(), position.error());
}

bool heard_of(const raft::Core& core, const MemberInfo& member, unsigned patience_ticks) {
  const raft::Progress* progress = core.progress(member.id);
  return progress != nullptr && !progress->rolled_back && progress->silent_ticks < patience_ticks;
}

/// Whether the voter that `learner` was to replace is back at their address, for example because its disk is mounted again.
bool is_superseded(const raft::Core& core, const MemberInfo& learner, unsigned patience_ticks) {
  return !heard_of(core, learner, 2 * patience_ticks) &&
         std::ranges::any_of(core.configuration().members, [&](const MemberInfo& one) {
           return one.voter && one.address == learner.address &&
                  (one.id == core.id() || heard_of(core, one, patience_ticks));
         });
}

/// A transfer blocks commands, so it is retried only after its target has stored the log as of the last attempt.
bool is_still_behind(const LeaderView& view, NodeId member) {
  if (view.transfers == nullptr || !view.transfers->contains(member)) return false;
  const raft::Core::Position last = view.transfers->at(member);
  return last.term == view.core.term() && view.core.match_index(member) < last.index;
}

/// Chooses a voter that can serve, and among those the one with the most complete log, because it can take over soonest.
ChangeAnswer transfer_leadership(const Change& change, const LeaderView& view) {
  raft::Core& core = view.core;
  if (change.to ? core.id() == change.to : core.id() != change.id) return {Verdict::done, {}, Error(Errc::overloaded)};
  const auto rank = [&](NodeId id) {
    const bool is_fenced = view.fenced != nullptr && view.fenced->contains(id);
    return std::tuple(!is_fenced, view.space == nullptr || !view.space->shortage_of(id), core.match_index(id));
  };
  NodeId best;
  bool others = false;
  for (const MemberInfo& line : core.configuration().members) {
    if (!line.voter || line.id == core.id() || (change.to && line.id != change.to)) continue;
    others = true;
    if (!heard_of(core, line, view.patience_ticks) || is_still_behind(view, line.id)) continue;
    if (change.to && view.fenced != nullptr && view.fenced->contains(line.id)) continue;
    if (!best || rank(line.id) > rank(best)) best = line.id;
  }
  if (!others) return refused(change.to ? name_of(change.to) + " is not a voter" : "there is no other voter");
  if (!best) {
    return later(fmt::format("{} is silent, is behind or has wrong data. Check its disk and network first",
                             change.to ? name_of(change.to) : "every other voter"));
  }
  if (auto ordered = core.transfer_leadership(best); !ordered) return later(ordered.error().message(), ordered.error());
  if (view.transfers != nullptr) (*view.transfers)[best] = {core.term(), core.last_index()};
  return {Verdict::begun, {}, Error(Errc::overloaded, name_of(best) + " has not taken over yet")};
}

}  // namespace

bool is_done(const Change& change, const std::vector<MemberInfo>& members) {
  const auto is_there = [&](NodeId id) { return find(members, id) != nullptr; };
  if (change.kind == Kind::promote && !is_there(change.id)) return false;
  if (change.kind == Kind::replace && is_there(change.id)) return false;
  return goal_of(change, members) == members;
}

ChangeAnswer carry_out(const Change& change, const LeaderView& view) {
  raft::Core& core = view.core;
  if (core.role() != Role::leader) return later("the member that was asked is not the leader");
  if (change.kind == Kind::transfer) return transfer_leadership(change, view);
  const raft::Configuration& now = core.configuration();
  // The store knows a removed member only once the removal is applied. Before that, refuse() could admit it again.
  if (now.joint() || core.configuration_index() > std::min(core.commit_index(), view.applied_index)) {
    return later("another change of the members is in progress");
  }
  const MemberInfo* self = now.find(core.id());
  if (self != nullptr && self->address.empty() && !view.own_address.empty()) {
    return later("the leader's own address is not recorded yet");  // see upkeep()
  }
  const bool replaces_stranger = change.kind == Kind::replace && !view.store.was_removed(change.id);
  if (is_done(change, now.members) && !replaces_stranger) return {Verdict::done, {}, Error(Errc::overloaded)};
  if (auto reason = refuse(change, now.members, view.store)) return refused(std::move(*reason));
  std::vector<MemberInfo> goal = goal_of(change, now.members);
  const auto has_right_data = [&](const MemberInfo& one) {
    return one.voter && (view.fenced == nullptr || !view.fenced->contains(one.id));
  };
  if (std::ranges::none_of(goal, has_right_data)) return later("all wanted voters wait for a repair of their data");
  Preparation preparation = prepare(goal, view);
  if (preparation.waits_for.empty()) return propose(view, std::move(goal));
  if (preparation.members == now.members) return later(std::move(preparation.waits_for));
  if (auto clash = refuse_goal(preparation.members)) {
    return refused(*clash + ". To replace a member at its address, just start it there with an empty directory");
  }
  ChangeAnswer answer = propose(view, std::move(preparation.members));
  if (answer.verdict != Verdict::appended) return answer;
  return {Verdict::begun, {}, Error(Errc::overloaded, std::move(preparation.waits_for))};
}

std::optional<raft::Configuration> upkeep(const raft::Core& core, const state::Store& store, const Address& own_address,
                                          const FencedMembers* fenced, unsigned patience_ticks) {
  const raft::Configuration& now = core.configuration();
  if (core.role() != Role::leader || now.joint()) return std::nullopt;
  const MemberInfo* self = now.find(core.id());
  if (self != nullptr && !own_address.empty() && self->address != own_address) {
    raft::Configuration wanted = now;
    relocate(wanted.members, *self, own_address);
    if (!refuse_goal(wanted.members)) return wanted;
  }
  for (const MemberInfo& line : now.members) {
    if (line.joining && is_superseded(core, line, patience_ticks)) {
      raft::Configuration wanted = now;
      erase(wanted.members, line.id);
      return wanted;
    }
    if (!line.joining || !core.caught_up(line.id)) continue;
    if (lacks_commands(line.id, now, *store.machine().nodes())) continue;
    if (fenced != nullptr && fenced->contains(line.id)) continue;
    raft::Configuration wanted = now;
    put(wanted.members, {line.id, line.address, true});
    std::erase_if(wanted.members,
                  [&](const MemberInfo& other) { return other.address == line.address && other.id != line.id; });
    return wanted;
  }
  return std::nullopt;
}

}  // namespace flotilla::member
