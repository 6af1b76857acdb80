// Appends the decisions that get a cluster past an entry for which no majority has computed the same (docs/design.md,
// "Decisions").
#pragma once

#include <optional>

#include "base/executor.hpp"
#include "member/apply/confirming.hpp"
#include "member/driver/driver.hpp"
#include "member/leader/timekeeper.hpp"
#include "services/change.hpp"

namespace flotilla::member {

/// On a member that does not lead, each function refuses or does nothing. Thread: loop.
class Arbiter {
 public:
  struct Parts {
    Loop& loop;
    Driver& driver;
    Confirming& confirming;
    Timekeeper& timekeeper;
  };
  Arbiter(Parts parts, const Options& options) : parts_(parts), options_(options) {}

  /// Decides what can be decided without taking back an answer.
  void tick();
  /// Carries out an operator's `decide` or `skip`.
  services::ChangeAnswer carry_out(const services::Change& change);

 private:
  bool knows_all_decisions() const;
  bool has_only_data_left() const;
  std::optional<state::Decision> reopening(const state::Decision& open) const;
  std::optional<state::Decision> settling(const Dispute& dispute, const Ruling& ruling);
  void fail_with_equal_calls(const raft::Entry& entry, state::Decision& decision) const;
  Result<state::Decision> keep_data_of(NodeId member);
  Result<state::Decision> skip(const state::EntryId& id);
  Result<raft::Core::Position> append(const state::Decision& decision);

  const Parts parts_;
  const Options& options_;
  std::optional<Duration> due_at_;  ///< a decision that may yet become needless waits until then
};

}  // namespace flotilla::member
