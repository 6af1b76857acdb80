// The requests of this process to its cluster: commands, barriers, and changes of the members. Each waits here until it
// has a result, even if the leader is lost.
#pragma once

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "base/histogram.hpp"
#include "member/apply/calls.hpp"
#include "member/driver/context.hpp"
#include "member/driver/driver.hpp"
#include "member/leader/leadership.hpp"
#include "member/requests/changes.hpp"
#include "member/requests/inbox.hpp"
#include "member/requests/proposals.hpp"
#include "member/requests/reads.hpp"
#include "services/forwarding.hpp"
#include "state/store.hpp"

namespace flotilla::member {

/// Thread: loop, except for submit().
class Requests {
 public:
  struct Parts {
    Driver& driver;
    Calls& calls;
    const state::Store& store;
    Leadership& leadership;
  };
  Requests(const Context& context, Parts parts);

  /// Requires: Calls has admitted the call. It will also deliver the result. Thread: any, for every submit().
  void submit(Proposals::Call call, bool is_blocked = false) {
    is_blocked ? inbox_.queue(std::move(call)) : inbox_.add(std::move(call));
  }
  /// Passes on the calls of blocked threads; see BlockedCalls. Thread: any.
  void send() { inbox_.send(); }
  void submit(Reads::Barrier barrier) { inbox_.add(std::move(barrier)); }
  void submit(Changes::Request change);
  void submit(Inbox::Request request) { inbox_.add(std::move(request)); }

  /// Ends requests that arrived too late for the loop. Requires: the loop runs no more tasks.
  void loop_ended() { inbox_.loop_ended(); }
  /// Passes the waiting requests on: to the core, or to the member that leads.
  void advance();
  /// `unconfirmed`: see Status::unconfirmed.
  void tick(const std::string& why_no_leader, const std::optional<Error>& unconfirmed);
  /// Refuses new requests with `why`, and ends all others.
  void stop(const Error& why);
  bool is_idle() const { return !is_waiting() && !has_changes(); }
  void report(Status& status) const { status.cannot_forward = trouble(); }
  /// Thread: any.
  void report(Metrics& metrics) const;

  /// The first entry of a member's run registers its client session. Commands wait for that.
  void register_session();
  void session_registered() { proposals_.session_registered(); }
  void refused(const std::vector<services::Refusal>& refusals);
  /// Sends all calls again, because copies that were sent over the previous link to the leader may be lost.
  void dispatch_again() { proposals_.dispatch_again(); }
  void leader_changed();
  void answer(const raft::ReadState& read) { reads_.answer(read, readable()); }
  void applied(const std::vector<std::uint64_t>& ended);
  bool has_changes() const { return !changes_.empty(); }
  /// Sends the requests for changes that are due, and ends the changes that have taken effect.
  void advance_changes() { changes_.advance(parts_.driver.core(), now()); }
  /// Whether a caller waits for something to be applied here.
  bool is_waiting() const { return !proposals_.empty() || !reads_.empty(); }

  /// The cluster has removed this member. Requests for this removal end with success.
  void end_removed() { changes_.end_removed(); }
  /// Thread: any.
  std::uint64_t linearizable_reads() const { return reads_.confirmed(); }

 private:
  struct Leader {
    NodeId id;
    Term term;
    friend bool operator==(const Leader&, const Leader&) = default;
  };
  Duration now() const { return context_.platform.loop.now(); }
  std::optional<Error> trouble() const {
    return context_.peers.forwarding ? context_.peers.forwarding->trouble() : std::nullopt;
  }
  void take();
  /// Tells the other members through the log what this one has found to be wrong with the data.
  void log_findings();
  void end_all(const Error& why);
  /// A barrier must not end while the read after it would be refused.
  Index readable() const { return parts_.store.unreadable() ? Index() : parts_.store.applied_index(); }
  void add(Reads::Barrier barrier) { reads_.add(std::move(barrier), parts_.store.applied_index()); }
  Changes make_changes();
  void end_late(Inbox::Contents contents);

  const Context& context_;
  const Parts parts_;
  Inbox inbox_;
  Proposals proposals_;
  Reads reads_;
  Changes changes_;
  Leader dispatched_to_;  ///< the leader to which the pending calls were last sent
  Histogram queue_;
  std::vector<std::string> sent_findings_;  ///< the arguments of the last such call
  Duration repeat_findings_at_{};
  Error why_ended_{Errc::shutting_down, "the database was closed"};
  bool ended_ = false;
};

}  // namespace flotilla::member
