// Fetches the confirmed records of entries from other members, and serves those of this one.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <set>

#include "member/driver/context.hpp"
#include "member/driver/driver.hpp"
#include "services/votes.hpp"
#include "state/apply/redo_log.hpp"

namespace flotilla::member {

/// Thread: loop.
class RecordExchange {
 public:
  /// want() passes the records that have arrived to `take`, which returns false if they are not the confirmed ones.
  RecordExchange(const Context& context, Driver& driver, std::function<bool(const state::RedoSegment&)> take)
      : context_(context), driver_(driver), take_(std::move(take)) {}

  /// Asks one member after the other for the records from this entry on, until it is called with another one. 0 ends that.
  void want(Index first);
  void heard(NodeId member, const services::RecordsAnswer& answer);
  /// Whether the wanted record exists no more, as far as the members that answer know.
  bool is_gone() const { return is_gone_; }

  /// Answers a member. This one has the confirmed records up to `confirmed`.
  void serve(NodeId member, Index first, Index confirmed);

 private:
  bool take(state::RedoSegment segment);
  void ask_next();
  void refused(NodeId member, bool is_promised);

  const Context& context_;
  Driver& driver_;
  const std::function<bool(const state::RedoSegment&)> take_;
  Index wanted_;
  state::RedoSegment rest_;  ///< the last answer, whose later records may be wanted next
  NodeId sender_;            ///< of that answer, until it has been tried
  std::set<NodeId> asked_;   ///< in this round
  NodeId awaited_;
  Duration ask_at_{};
  bool is_lost_somewhere_ = false;  ///< in this round
  bool is_promised_ = false;        ///< in this round, a member has answered "later"
  Duration wanted_since_{};
  bool is_gone_ = false;
  std::set<NodeId> served_;  ///< the members for which a segment is being read
};

}  // namespace flotilla::member
