#include "member/apply/dispute.hpp"

#include <algorithm>

#include "raft/quorum.hpp"

namespace flotilla::member {
namespace {

template <class Supports>
bool can_form_majority(const Dispute& dispute, const Supports& supports) {
  return std::ranges::any_of(dispute.configurations, [&](const raft::Configuration& voters) {
    return raft::quorum_vote(voters, [&](NodeId id) { return std::optional<bool>(supports(id)); }) ==
           raft::VoteResult::won;
  });
}

/// Whether this digest has a majority, if all unknown votes are for it. nullopt stands for a digest that no known vote has.
bool can_be_confirmed(const Dispute& dispute, std::optional<std::uint64_t> digest) {
  return can_form_majority(dispute, [&](NodeId id) {
    const auto known = dispute.digests.find(id);
    return known == dispute.digests.end() ? !dispute.abstaining.contains(id) : known->second == digest;
  });
}

}  // namespace

bool Dispute::has_conflict() const {
  const auto differs = [this](const auto& vote) { return vote.second != digests.begin()->second; };
  return !abstaining.empty() || reopened || std::ranges::any_of(digests, differs);
}

Ruling rule_on(const Dispute& dispute, const std::vector<NodeId>& holders) {
  if (!dispute.has_conflict() || dispute.configurations.empty() || can_be_confirmed(dispute, std::nullopt)) return {};
  std::set<std::uint64_t> possible;
  if (dispute.reopened) {
    possible.insert(*dispute.reopened);
  } else {
    for (const auto& [id, digest] : dispute.digests) possible.insert(digest);
  }
  std::erase_if(possible, [&](std::uint64_t digest) { return !can_be_confirmed(dispute, digest); });
  if (possible.size() > 1) return {};
  const auto may_run = [&](NodeId id) { return !dispute.abstaining.contains(id); };
  if (!can_form_majority(dispute, may_run)) return {.kind = Ruling::Kind::fail};
  for (const NodeId id : holders) {
    const auto vote = dispute.digests.find(id);
    if (vote != dispute.digests.end() && (possible.empty() || possible.contains(vote->second)))
      return {.kind = Ruling::Kind::choose, .member = id, .may_be_confirmed = !possible.empty()};
  }
  return {};
}

}  // namespace flotilla::member
