// The leader's part in calls with a named token.
#pragma once

#include <functional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "member/leader/command_sets.hpp"
#include "raft/entry.hpp"
#include "state/store.hpp"

namespace flotilla::member {

/// A token's first rotation gives its row the newer form, after which only calls that name their secret can use it. Other calls may
/// still be on their way then, so the leader adds the secret to those. Thread: loop.
class TokenCalls {
 public:
  TokenCalls(state::Store& store, const CommandSets& voters) : store_(store), voters_(voters) {}

  void begin_term(const std::vector<raft::Entry>& unapplied_commands);
  /// Prepares any command that will be the entry `index`. Fails if a voter would not understand its caller.
  Result<void> admit(SharedBytes& call, Index index);

 private:
  Result<void> admit_caller(SharedBytes& call);
  bool may_be_rotated(std::string_view token);

  state::Store& store_;
  const CommandSets& voters_;
  Index last_change_;                             ///< the newest entry that may rotate a token
  std::set<std::string, std::less<>> unrotated_;  ///< saves a read for each call
};

}  // namespace flotilla::member
