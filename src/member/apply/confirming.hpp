// Exchanges votes with the other members, releases the answers that they confirm, and says why others wait.
#pragma once

#include <map>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "flotilla/status.hpp"
#include "member/apply/agreement.hpp"
#include "member/apply/decisions.hpp"
#include "member/apply/tally.hpp"
#include "member/apply/vote_sender.hpp"
#include "member/driver/context.hpp"
#include "member/driver/driver.hpp"

namespace flotilla::member {

/// Thread: loop.
class Confirming {
 public:
  Confirming(const Context& context, Driver& driver, Agreement& agreement);

  Tally& tally() { return tally_; }
  const Tally& tally() const { return tally_; }
  const Decisions& decisions() const { return decisions_; }

  /// Returns the decisions among these entries.
  std::vector<state::Decision> committed(std::span<const raft::Entry> entries);
  void connected(NodeId member);
  void heard(NodeId member, const services::VoteReport& report);
  /// Counts and sends votes. `is_waiting`: a caller on this member waits for them.
  void end_turn(bool is_waiting);
  void tick();

  /// Returns a committed entry, which has no payload if the log has lost it. Returns nullptr while it is being read.
  const raft::Entry* entry_at(Index index);
  /// The voters that can pass on their data, this member first. A leader leaves out those that do not answer.
  std::vector<NodeId> holders() const;
  /// Whether no member can have answered early since this entry, so that the votes tell what callers may know.
  bool is_decidable(Index entry) const;
  /// See Status::unconfirmed.
  const std::optional<Error>& obstacle() const { return obstacle_; }
  void report(Status& status) const;

 private:
  void count();
  void send(bool is_tick);
  void show_votes(Index index);
  void show_difference();
  std::optional<Error> find_obstacle();
  std::string name_of(Index entry);
  std::string describe(const state::Decision& decision) const;

  const Context& context_;
  Driver& driver_;
  Agreement& agreement_;
  Decisions decisions_;
  Tally tally_;
  VoteSender sender_;
  std::optional<Duration> waited_at_;  ///< when a caller last waited for votes
  std::map<Index, std::optional<raft::Entry>> entries_;
  std::optional<Error> obstacle_;
};

}  // namespace flotilla::member
