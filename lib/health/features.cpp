// What `flotilla status` says about the features of a program.
#include <algorithm>
#include <map>
#include <string>

#include <fmt/format.h>

#include "health/assessment.hpp"

namespace flotilla::symptoms {

Problems judge_features(const std::vector<MemberHealth>& members, Problems& problems) {
  // During a rollout, only the upgraded members know a feature. One that is behind may not have seen it come on.
  std::map<std::string, FeatureStatus> features;
  std::map<std::string, std::string> finished_on;  // the address of one such member
  for (const MemberHealth& member : members) {
    if (!member.status) continue;
    for (const FeatureStatus& feature : member.status->features) {
      FeatureStatus& known = features.try_emplace(feature.name, feature).first->second;
      known.has_old_branches = known.has_old_branches || feature.has_old_branches;
      if (!feature.has_old_branches) finished_on.try_emplace(feature.name, member.info.address);
      if (!feature.is_on) known.waits_for = feature.waits_for;
    }
  }
  Problems notes;
  for (const auto& [name, feature] : features) {
    const auto is_done = [&name](const MemberHealth& member) {
      const auto is_it = [&name](const FeatureStatus& one) { return one.name == name && !one.needs_old_branches; };
      return member.status && std::ranges::any_of(member.status->features, is_it);
    };
    if (const auto early = finished_on.find(name); !feature.waits_for.empty() && early != finished_on.end()) {
      problems.push_back(
          {fmt::format(
               "Commands fail, because {} registers the feature {} as finished, but it is off, and waits for {}.",
               early->second, name, feature.waits_for),
           "Start that member with a program that has the old branches, or let the feature come on."});
    } else if (!feature.waits_for.empty()) {
      notes.push_back({fmt::format("The feature {} is off, and waits for {}.", name, feature.waits_for),
                       "It then comes on by itself."});
    } else if (feature.has_old_branches) {
      notes.push_back({fmt::format("The feature {} is on.", name),
                       std::ranges::all_of(members, is_done)
                           ? "You may delete its old branches, and register it as finished."
                           : "Keep its old branches, because a member may still run calls from before it."});
    }
  }
  return notes;
}

}  // namespace flotilla::symptoms
