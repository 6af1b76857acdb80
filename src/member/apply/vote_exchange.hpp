// Takes this member's votes to the leader. On the leader, it counts them, and takes the confirmed ones to all members.
#pragma once

#include <map>
#include <optional>

#include "agreement/tally.hpp"
#include "agreement/voter.hpp"
#include "member/driver/context.hpp"
#include "raft/core.hpp"

namespace flotilla::member {

/// Thread: loop.
class VoteExchange {
 public:
  VoteExchange(const Context& context, const raft::Core& core, agreement::Voter& voter)
      : context_(context), core_(core), voter_(voter) {}

  /// A link to this member has come up, so it may have missed earlier messages.
  void connected(NodeId member);
  void heard(NodeId member, const agreement::Report& report);
  /// The votes from this entry on have changed.
  void resend_from(Index index);
  /// Sends the new votes. Other news waits for a tick, because it would double the number of frames.
  void report(bool is_tick);
  /// Counts the votes, and sends what is newly confirmed. Requires: this member leads.
  void confirm(const agreement::LeaderLog& log);
  /// nullptr unless this member leads.
  const agreement::Tally* tally() const { return is_leading() ? &*tally_ : nullptr; }
  /// No member needs the confirmed votes up to here.
  Index needless_through() const;

 private:
  bool is_leading() const { return core_.role() == Role::leader && tally_ && tally_->term() == core_.term(); }
  agreement::Tally& current_tally();

  /// What the leader was last told.
  struct Reported {
    NodeId leader;
    agreement::Standing standing;
    Index through;
    bool has_changed = false;  ///< it has other votes after `through`
  };
  /// What a member was last told.
  struct Confirmed {
    Index through;
    Index newest;
  };

  const Context& context_;
  const raft::Core& core_;
  agreement::Voter& voter_;
  std::optional<Reported> reported_;
  std::optional<agreement::Tally> tally_;
  std::map<NodeId, Confirmed> confirmed_;
  // These are kept for their memory:
  agreement::Report report_;
  agreement::Confirmation confirmation_;
};

}  // namespace flotilla::member
