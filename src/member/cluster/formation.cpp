#include "member/cluster/formation.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

namespace flotilla::member {
namespace {

FormationStep wait_for(std::string reason) {
  FormationStep step;
  step.reason = std::move(reason);
  return step;
}

/// Returns how to join the cluster of the other members, or why that has to wait. Returns nullopt if no member that
/// answered belongs to a cluster.
std::optional<FormationStep> enter_existing(const RollCall::Answers& others) {
  FormationStep step{.kind = FormationStep::Kind::join, .reason = {}, .cluster_id = {}, .configuration = {}};
  std::vector<Address> empty;
  Address leader;
  for (const auto& [address, answer] : others) {
    if (!answer.presence) continue;
    const Presence& other = *answer.presence;
    if (!other.holds_entries) {
      empty.push_back(address);
      continue;
    }
    if (!step.addresses.empty() && step.cluster_id != other.cluster_id) {
      return wait_for(
          fmt::format("{} belongs to cluster {}, but {} belongs to cluster {}: Options::cluster must list "
                      "the members of one cluster. If one has replaced the other, stop the old one",
                      step.addresses.front(), step.cluster_id.text(), address, other.cluster_id.text()));
    }
    step.cluster_id = other.cluster_id;
    step.addresses.push_back(address);
    if (!other.leader.empty()) leader = other.leader;
  }
  if (step.addresses.empty()) return std::nullopt;
  if (leader.empty()) {
    return wait_for(fmt::format(
        "{} holds data of cluster {}, which has no leader and so cannot admit this member, whose directory is new{}. "
        "The cluster needs a majority of the members that hold its data: start them. If they run with empty "
        "directories, check that their disks are mounted. Only if their data is gone for good, use "
        "`flotilla recover` on those that are left, and no older copy of a directory",
        fmt::join(step.addresses, ", "), step.cluster_id.text(),
        empty.empty() ? std::string() : fmt::format("; no data is at {} either", fmt::join(empty, ", "))));
  }
  std::erase(step.addresses, leader);
  step.addresses.insert(step.addresses.begin(), std::move(leader));
  return step;
}

std::optional<FormationStep> wait_for_others(const Presence& self, const RollCall::Answers& others) {
  for (const auto& [address, answer] : others) {
    if (!answer.presence) {
      return wait_for(
          fmt::format("{} does not answer: {}. Members without data form a new cluster only when all "
                      "addresses in Options::cluster answer, because a silent one may hold data",
                      address, answer.reason));
    }
    if (answer.presence->cluster != self.cluster) {
      return wait_for(
          fmt::format("{} has another list in Options::cluster: {} instead of {}. Give all members the "
                      "same list",
                      address, fmt::join(answer.presence->cluster, ", "), fmt::join(self.cluster, ", ")));
    }
    if (answer.presence->commands != self.commands) {
      return wait_for(address +
                      " does not have the same commands as this member. Members that form a cluster together must run "
                      "the same program. `flotilla serve` always has the commands of its built-in servers, too");
    }
    const auto same =
        std::find_if(others.begin(), others.end(), [&at = address, id = answer.presence->id](auto& other) {
          return other.first != at && other.second.presence && other.second.presence->id == id;
        });
    if (same != others.end()) {
      return wait_for(fmt::format("{} and {} in Options::cluster are the same member", address, same->first));
    }
  }
  return std::nullopt;
}

}  // namespace

// Two clusters can never form from one list, even if members crash, lose their disks or answer late. The reasons:
//
// A member without entries stores one cluster id durably, and accepts entries of that cluster only. The bootstrapping
// member writes the first entry of cluster X, which makes all listed members voters. It does so only after every other
// member has answered that it is ready for X and has no entries. From then on, X has *started*. It can commit only
// entries that a majority holds.
//
// A member without entries changes from X to Y in two cases only:
//   (a) The bootstrapping member is ready for Y, and Y > X.
//   (b) A leader of Y that has committed its configuration admits it.
//
// Suppose that X and Y > X both start, and that the same members have answered. Before Y started, all of them were
// ready for Y and had no entries. So none of them had acknowledged an entry of X, and by (a) none of them returns to X.
// By (b) none returns either, because X needs one of them to commit its configuration. So X never commits anything.
// Late answers and two processes at one address do not change that, because cluster ids only grow.
//
// A member that lost its disk returns as a new member with a new id, and no cluster counts it before admitting it. If
// other members hold entries, it joins them. If no member holds entries, either X had committed nothing, or a majority
// of its disks is lost. Only a new cluster can be formed then. A member's vote in X stays in its log. It can only
// prevent the member from voting again in the same term of Y.
FormationStep next_step(const Presence& self, const Address& address, const RollCall::Answers& others,
                        std::uint64_t random) {
  if (auto step = enter_existing(others)) return std::move(*step);
  if (auto step = wait_for_others(self, others)) return std::move(*step);
  const auto get_ready = [](ClusterId id) {
    FormationStep step;
    step.kind = FormationStep::Kind::get_ready;
    step.cluster_id = id;
    return step;
  };
  const auto lowest = others.begin();
  if (lowest != others.end() && lowest->first < address) {
    const ClusterId wanted = lowest->second.presence->cluster_id;
    if (wanted > self.cluster_id) return get_ready(wanted);
    return wait_for(fmt::format("{} is about to bootstrap the cluster", lowest->first));
  }
  ClusterId newest;
  for (const auto& [at, answer] : others) newest = std::max(newest, answer.presence->cluster_id);
  // An id that this run has not drawn may be that of a cluster which has admitted this member, and whose answers are old.
  const bool may_be_taken = self.cluster_id.low != random;
  if (!self.cluster_id || newest > self.cluster_id || may_be_taken) {
    return get_ready({std::max(newest, self.cluster_id).high + 1 + (random >> 16), random});
  }
  FormationStep step;
  step.kind = FormationStep::Kind::bootstrap;
  step.configuration.members.push_back({self.id, address, true});
  for (const auto& [at, answer] : others) {
    if (answer.presence->cluster_id != self.cluster_id) return wait_for(at + " is getting ready for the new cluster");
    step.configuration.members.push_back({answer.presence->id, at, true});
  }
  std::sort(step.configuration.members.begin(), step.configuration.members.end(),
            [](const MemberInfo& left, const MemberInfo& right) { return left.id < right.id; });
  return step;
}

// Members that were restored from one backup have the same data up to the same entry. So each can join a cluster that began
// with that backup, and loses nothing. The first half of a cluster's id says which backup that was, and the second half is
// 0 until the cluster is formed. The member with the lowest address forms it, alone.
//
// If a backup was restored on one machine only, the others may start only after this one is ready. So a member that finds no
// other restored one stops waiting for silent ones. Otherwise, a silent one has probably been restored too, and may have
// formed the cluster, so all wait for it. If two clusters form nevertheless, SplitGuard stops the commands.
FormationStep next_step_after_restore(const Presence& self, const Address& address, const RollCall::Answers& others,
                                      bool has_listened) {
  FormationStep step{.kind = FormationStep::Kind::join, .reason = {}, .cluster_id = {}, .configuration = {}};
  std::string reason;
  const bool is_one_of_several = std::ranges::any_of(others, [&](const auto& other) {
    return other.second.presence && other.second.presence->cluster_id == self.cluster_id;
  });
  for (const auto& [at, answer] : others) {
    if (!answer.presence && (!has_listened || is_one_of_several)) {
      reason = at +
               " may have been restored from the same backup, and does not answer yet. Start it, with that backup or "
               "with an empty directory. If it is gone for good, take it out of Options::cluster";
    }
    if (!answer.presence || !answer.presence->holds_entries) continue;
    const ClusterId id = answer.presence->cluster_id;
    if (id.high != self.cluster_id.high) continue;
    if (id.low == 0) {
      if (at < address) reason = at + " was restored from the same backup, and is about to form the cluster";
    } else if (step.cluster_id && step.cluster_id != id) {
      return wait_for(fmt::format(
          "{} and {} began two clusters from the backup that this member was restored from. Stop one of them",
          step.addresses.front(), at));
    } else {
      step.cluster_id = id;
      step.addresses.push_back(at);
    }
  }
  if (step.cluster_id) return step;
  if (!reason.empty()) return wait_for(std::move(reason));
  step.kind = FormationStep::Kind::bootstrap;
  step.configuration.members.push_back({self.id, address, true});
  return step;
}

}  // namespace flotilla::member
