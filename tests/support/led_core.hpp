// A consensus core that a test drives by hand.
#pragma once

#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include "raft/core.hpp"

namespace flotilla::test {

inline std::vector<MemberInfo> voters(std::size_t count) {
  std::vector<MemberInfo> members;
  for (std::size_t i = 1; i <= count; ++i) members.push_back({NodeId{i}, "h:1", true});
  return members;
}

/// Makes the core of member 1 of `members`, which has committed index 1 of term 1.
inline raft::Core core_of(std::vector<MemberInfo> members, raft::CoreOptions options = {}) {
  options.id = NodeId{1};
  raft::Restored restored;
  restored.configuration.members = std::move(members);
  restored.configuration_index = Index{1};
  restored.base_index = Index{1};
  restored.base_term = Term{1};
  restored.hard_state.term = Term{1};
  restored.commit_index = restored.applied_index = Index{1};
  restored.first_index = Index{2};
  return raft::Core(options, std::move(restored));
}

/// Reports everything that the core wants to write as durable, and ignores its messages.
inline void write_all(raft::Core& core) {
  while (core.has_ready()) {
    const raft::Ready ready = core.take_ready();
    const bool any = !ready.entries.empty();
    core.persisted(ready.sequence, any ? ready.entries.back().term : Term{},
                   any ? ready.entries.back().index : Index{});
  }
}

/// Makes the core the leader. Requires: it is the only voter.
inline void lead(raft::Core& core) {
  core.campaign();
  write_all(core);
  REQUIRE(core.role() == Role::leader);
}

}  // namespace flotilla::test
