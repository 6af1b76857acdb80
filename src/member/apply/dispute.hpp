// The rule by which a leader settles an entry for which no majority has computed the same (docs/design.md, "Decisions").
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include "flotilla/types.hpp"
#include "raft/configuration.hpp"

namespace flotilla::member {

/// The votes for the first entry that is not confirmed. A voter that is in neither `digests` nor `abstaining` may have voted
/// for anything, or may yet do so.
struct Dispute {
  Index entry;
  std::map<NodeId, std::uint64_t> digests;
  std::map<NodeId, std::uint64_t> abstaining;  ///< with the builds that the entry has crashed
  /// All configurations in which a majority may confirm the entry. Empty if they are not known.
  std::vector<raft::Configuration> configurations;
  /// Set if an earlier decision has chosen this digest, and was then reopened. That decision has ruled out all others.
  std::optional<std::uint64_t> reopened;

  /// Whether the known votes conflict. Otherwise, the entry only waits for more of them.
  bool has_conflict() const;
};

struct Ruling {
  enum class Kind : std::uint8_t {
    wait,    ///< a caller may have got an answer that any decision could take back
    choose,  ///< the data of `member` counts
    fail,    ///< too many voters abstain for the entry to be confirmed
  };
  Kind kind = Kind::wait;
  NodeId member;
  bool may_be_confirmed = false;  ///< the remaining voters could still make a decision needless
};

/// `holders` are the voters that can pass on their data now, the preferred one first.
Ruling rule_on(const Dispute& dispute, const std::vector<NodeId>& holders);

}  // namespace flotilla::member
