// Knows which members say that they wait for a copy of the database.
#pragma once

#include <set>

#include "flotilla/types.hpp"
#include "raft/configuration.hpp"

namespace flotilla::member {

/// Thread: loop.
class FencedMembers {
 public:
  void set(NodeId member, bool is_fenced, const raft::Configuration& members) {
    // A member that is joining may not know the others yet. So unknown ones are dropped only if they take too much room.
    const bool is_full = fenced_.size() > 2 * raft::members_max;
    std::erase_if(fenced_, [&](NodeId id) { return id == member || (is_full && !members.contains(id)); });
    if (is_fenced) fenced_.insert(member);
  }
  bool contains(NodeId member) const { return fenced_.contains(member); }

 private:
  std::set<NodeId> fenced_;
};

}  // namespace flotilla::member
