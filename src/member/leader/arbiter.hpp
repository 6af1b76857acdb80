// Appends the decisions that get a cluster past an entry on which no majority can agree (docs/design.md, "Decisions").
#pragma once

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

  /// Makes a disputed entry fail, if that takes back no answer.
  void tick();
  /// Asks the members not to run this entry, and lets it fail if they then conflict.
  services::ChangeAnswer skip(const state::EntryId& id);

 private:
  state::Decision failure_of(const raft::Entry& entry, const agreement::Dispute& dispute) const;
  Result<state::Decision> request_to_skip(const state::EntryId& id) const;
  Result<raft::Core::Position> append(const state::Decision& decision);

  const Parts parts_;
  const Options& options_;
  Index disputed_;     ///< as of the last tick
  Duration due_at_{};  ///< a decision that may yet become needless waits until then
};

}  // namespace flotilla::member
