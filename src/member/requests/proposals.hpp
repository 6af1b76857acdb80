// The pending calls of this process, as the loop sees them: how often each was sent, and what is known about the
// copies.
//
// A call may be sent more than once, for example to a new leader. All copies have the same id, so the command takes
// effect once. A copy is *unsettled* from the moment it is sent until exactly this copy is refused. A call can end with
// a refusal only while none of its copies is unsettled. Otherwise it ends with its result or, at its deadline, with
// outcome_unknown.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <queue>
#include <string_view>
#include <vector>

#include "base/executor.hpp"
#include "base/sequence_map.hpp"
#include "member/apply/calls.hpp"
#include "raft/core.hpp"
#include "services/forwarding.hpp"

namespace flotilla::member {

/// Thread: loop.
class Proposals {
 public:
  struct Call {
    std::uint64_t sequence = 0;  ///< 0 for the registration of the session
    raft::EntryType type = raft::EntryType::command;
    SharedBytes payload;
    Duration begun{};
    Duration deadline{};
    std::uint64_t attempt = 0;
    unsigned unsettled_copies = 0;
  };
  explicit Proposals(Calls& calls) : calls_(calls) {}

  void add(Call call);
  /// Marks all calls to be sent again, because the leader, its term or the link to it has changed.
  void dispatch_again();
  /// Returns the revision with which a leader may append this entry (raft::Entry), or why it must not.
  using Admit = std::function<Result<std::uint16_t>(raft::EntryType type, const SharedBytes& payload)>;
  /// On the leader: appends the undispatched calls to the log.
  void propose(raft::Core& core, std::uint64_t time, const Admit& admit);
  /// On another member: sends the undispatched calls to the leader.
  void forward(services::Forwarding& forwarding, Duration now);
  void refused(const std::vector<services::Refusal>& refusals);
  /// Drops calls that have ended with their results.
  void forget(const std::vector<std::uint64_t>& sequences);
  /// Allows commands to be sent. Before this, only the registration of the session is sent.
  void session_registered();
  /// Ends calls whose deadline has passed, and marks those that were refused for now to be sent again. `obstacle`
  /// says why no leader is known or can be reached, if that is known. `unconfirmed`: see Status::unconfirmed.
  void tick(Duration now, bool leader_known, std::string_view obstacle = {},
            const std::optional<Error>& unconfirmed = {});
  /// Ends all calls: those with an unsettled copy with outcome_unknown, the others with the code of `why`.
  void end_all(const Error& why);
  bool has_undispatched() const { return !undispatched_.empty(); }
  bool empty() const { return all_.empty() && !registration_; }

 private:
  void add_deadline(Duration deadline, std::uint64_t sequence);
  void end(Call& call, Error error);
  void refused(std::uint64_t sequence, Error error);
  Call* find(std::uint64_t sequence);
  void take_sendable();
  void put_back(std::size_t first);

  Calls& calls_;
  std::optional<Call> registration_;  ///< the registration of the session: sequence 0
  /// All other calls. They include calls that have ended without the loop knowing it yet. Their sequences therefore
  /// span at most a few times outstanding_max.
  SequenceMap<Call> all_;
  std::vector<std::uint64_t> undispatched_;  ///< in the order of sending; may contain calls that ended
  std::vector<std::uint64_t> sending_;       ///< taken from undispatched_; empty between two turns
  std::vector<std::uint64_t> later_;         ///< refused for now; undispatched again at a tick, from resend_at_ on
  Duration resend_at_{};
  std::size_t refused_bytes_ = 0;  ///< that were sent in vain since then
  bool is_registered_ = false;
  using Deadline = std::pair<Duration, std::uint64_t>;
  std::priority_queue<Deadline, std::vector<Deadline>, std::greater<>> deadlines_;
};

}  // namespace flotilla::member
