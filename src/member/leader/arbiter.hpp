// Appends the decisions that get a cluster past an entry on which no majority can agree, and that suspend commands (docs/design.md, "Decisions").
#pragma once

#include <functional>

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
    const state::Store& store;
  };
  Arbiter(Parts parts, const Options& options) : parts_(parts), options_(options) {}

  /// Makes a disputed entry fail, if that takes back no answer.
  void tick();
  /// Logs what an operator asks for. Requires: the change is a decision.
  services::ChangeAnswer carry_out(const services::Change& change);

 private:
  /// What the decisions of the whole log have left, including those that are not applied yet.
  struct Logged {
    state::Decided decided;
    state::SkippedEntries failed;  ///< of the entries that are not applied yet
  };
  Logged logged() const;
  void add_calls(state::Decision& decision, Index after,
                 const std::function<bool(const raft::Entry&, const state::CommandPayload&)>& must_fail) const;
  Result<state::Decision> request_about(const services::Change& change) const;
  state::Decision failure_of(const raft::Entry& entry, const agreement::Dispute& dispute) const;
  Result<state::Decision> request_to_skip(const state::EntryId& id) const;
  Result<raft::Core::Position> append(const state::Decision& decision);

  const Parts parts_;
  const Options& options_;
  Index disputed_;     ///< as of the last tick
  Duration due_at_{};  ///< a decision that may yet become needless waits until then
};

}  // namespace flotilla::member
