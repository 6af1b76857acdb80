// Lets the voters change only when the whole log is confirmed, and a majority of the wanted voters has those votes. So a dispute
// always concerns a single configuration, and a later leader finds the same majority for the entries before the change.
#pragma once

#include <optional>

#include "base/executor.hpp"
#include "flotilla/options.hpp"
#include "member/apply/confirming.hpp"
#include "raft/core.hpp"

namespace flotilla::member {

/// Under load, the log is never wholly confirmed, so commands pause while a change waits. Thread: loop.
class VoterGate {
 public:
  VoterGate(const Loop& loop, const raft::Core& core, const Confirming& confirming, const Options& options)
      : loop_(loop), core_(core), confirming_(confirming), options_(options) {}

  /// See raft::Core::guard_voters().
  bool allows(const raft::Configuration& wanted) {
    if (confirming_.have_agreed(wanted, core_.last_index())) {
      waiting_since_.reset();
      return true;
    }
    if (!waiting_since_ || loop_.now() - *waiting_since_ >= pauses_apart * pause_max()) waiting_since_ = loop_.now();
    return false;
  }
  bool pauses_commands() const { return waiting_since_ && loop_.now() - *waiting_since_ < pause_max(); }

 private:
  /// A change that cannot succeed must leave the cluster most of its time.
  static constexpr int pauses_apart = 5;
  Duration pause_max() const { return options_.election_timeout; }

  const Loop& loop_;
  const raft::Core& core_;
  const Confirming& confirming_;
  const Options& options_;
  std::optional<Duration> waiting_since_;
};

}  // namespace flotilla::member
