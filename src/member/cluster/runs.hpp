// Decides which runs of the members may take part. The cluster remembers the newest start of each member. A run that
// does not follow this start uses an older copy of the member's directory, which lacks entries that the member has
// acknowledged.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "flotilla/error.hpp"
#include "net/links/link.hpp"
#include "raft/entry.hpp"
#include "state/store.hpp"

namespace flotilla::member {

/// Thread: loop.
class Runs {
 public:
  /// `entries` are the entries of the log that are not applied yet. Uncommitted ones count as well, because a start has
  /// happened if any entry names it.
  Runs(const state::Store& store, const std::vector<raft::Entry>& entries);

  /// Returns `rolled_back` if this run of `member` must not take part; nullopt if it may.
  std::optional<Error> refuse(const net::Hello& member) const;
  /// Whether the cluster has recorded new starts since the last call.
  bool has_news();

 private:
  const state::Store& store_;
  const std::map<NodeId, state::Run> logged_;
  std::shared_ptr<const state::Nodes> seen_;
};

}  // namespace flotilla::member
