// Reads what an archive has after a restored moment.
#pragma once

#include <functional>
#include <string>

#include "journal/branch.hpp"
#include "state/values/effects.hpp"

namespace flotilla::repair {

struct RestoredPoint {
  std::string archive;
  ClusterId cluster;
  Index index;
  std::uint64_t time = 0;
};

/// Visits the later records of `branch`, of the cluster's other branches, and of the clusters that were made from it. Some may
/// come more than once. Returns false if the archive lacks some, or has some that cannot be read.
bool each_later_record(files::FileSystem& files, const RestoredPoint& point, const journal::Branch& branch,
                       const std::function<void(const state::EffectRecord&)>& visit);

}  // namespace flotilla::repair
