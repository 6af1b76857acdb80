// For tests that drive an applier by hand.
#pragma once

#include <vector>

#include "member/apply/applier.hpp"

namespace flotilla::test {

/// Passes on entries that need no further vote, as a sole voter does.
inline void submit_confirmed(member::Applier& applier, std::vector<raft::Entry> entries) {
  applier.confirm(entries.back().index);
  applier.submit(entries);
}

}  // namespace flotilla::test
