// Sends this member's votes: at once to members whose callers wait for them, and with each tick to the others.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>

#include "member/apply/tally.hpp"
#include "services/consensus.hpp"

namespace flotilla::member {

/// Thread: loop.
class VoteSender {
 public:
  /// A link to this member has come up, and it understands votes. It may have missed earlier ones.
  void connected(NodeId member) { receivers_[member] = {}; }

  /// `is_waiting`: see services::Standing.
  void send(services::Consensus& consensus, const Tally& tally, bool is_waiting, bool is_tick) {
    services::Standing standing = tally.standing();
    standing.is_waiting = is_waiting;
    const state::OwnVotes::Copy& own = tally.own();
    if (is_tick) std::erase_if(receivers_, [&](const auto& one) { return consensus.address_of(one.first).empty(); });
    for (auto& [id, receiver] : receivers_) {
      const bool begins_anew = receiver.database != own.database;
      const auto peer = tally.peers().find(id);
      const bool wants_votes = is_tick || (peer != tally.peers().end() && peer->second.standing.is_waiting);
      // Most members confirm entries by themselves, so that news alone is not worth a frame before the tick.
      if (!is_tick) receiver.standing.confirmed = standing.confirmed;
      const bool has_news = receiver.standing != standing || (is_tick && receiver.confirmed != standing.confirmed);
      if (!begins_anew && !has_news && (!wants_votes || receiver.through >= own.chain.last())) continue;
      const Index from = std::max(own.chain.first(), begins_anew ? own.confirmed : receiver.through.next());
      const Index through = std::min(own.chain.last(), from + votes_per_frame);
      if (consensus.tell_votes(id, services::encode_report(standing, begins_anew, own.chain, from, through)))
        receiver = {own.database, through, standing.confirmed, standing};
    }
  }

 private:
  static constexpr std::uint64_t votes_per_frame = 1U << 16;
  /// What a member was last told.
  struct Receiver {
    std::uint64_t database = 0;
    Index through;
    Index confirmed;
    services::Standing standing;
  };
  std::map<NodeId, Receiver> receivers_;
};

}  // namespace flotilla::member
