// Changes of the members or of the leader that this process has requested. This member repeats each request to the
// leader until the change has taken effect or its deadline passes.
//
// A change succeeds once this member knows that it is committed. It knows this from the position of the change's last
// entry. If the leader answers that the change has already taken effect, this member waits for a barrier and then
// checks its own configuration.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>

#include "base/executor.hpp"
#include "files/cancellable_file.hpp"
#include "member/leader/membership.hpp"
#include "net/links/link.hpp"

namespace flotilla::member {

/// Thread: loop.
class Changes {
 public:
  struct Request {
    Change change;
    Duration deadline{};
    std::function<void(Result<void>)> done;  ///< runs once, on the loop
    files::Cancelled cancelled = {};         ///< if it returns true, no further step is requested
  };
  struct Options {
    NodeId local;
    Duration ask_interval = std::chrono::milliseconds(100);
  };
  struct Events {
    /// Takes the next step of a change. Called only while this member is the leader.
    std::function<ChangeAnswer(const Change&)> carry_out;
    /// Calls the function with true once this member has applied all entries that were committed before, or with false
    /// if that fails.
    std::function<void(Duration deadline, std::function<void(bool)>)> barrier;
    /// Opens a link to the leader's administration service. The link passes its frames to receive(), and calls
    /// link_lost() when it ends.
    std::function<std::unique_ptr<net::Link>(const MemberInfo& leader)> connect;
    /// A change may be able to proceed. The owner must call advance() in this turn of the loop or in the next.
    std::function<void()> ready;
  };
  Changes(Options options, Events events) : options_(options), events_(std::move(events)) {}

  void add(Request request);
  /// Sends requests to this leader from now on. nullptr means that no leader is known.
  void set_leader(const MemberInfo* leader);
  bool empty() const { return pending_.empty(); }
  /// Sends the requests that are due, and completes the changes that are committed.
  void advance(const raft::Core& core, Duration now);
  /// Ends changes whose deadline has passed. To be called once per tick.
  void tick(Duration now, bool leader_known);
  void receive(const net::ReceivedFrame& frame, Duration now);
  void link_up() { events_.ready(); }
  void link_lost();
  /// Completes the requests to remove this member, after its removal has taken effect. end_all() ends the others.
  void end_removed();
  /// Ends changes that certainly had no effect with `unsent`, and all others with outcome_unknown.
  void end_all(const Error& unsent);

 private:
  enum class Stage : std::uint8_t {
    waiting,     ///< the next request is due at ask_at
    asked,       ///< a request was sent and has no answer yet
    appended,    ///< the last step is in the leader's log, at `position`
    confirming,  ///< the leader says that it is done; the barrier is running
    confirmed,   ///< the barrier has completed
  };
  struct Pending {
    Request request;
    Stage stage = Stage::waiting;
    Duration ask_at{};
    std::uint64_t attempt = 0;  ///< number of the newest request
    raft::Core::Position position;
    Term asked_in;                 ///< transfer: the term when it was requested
    bool may_take_effect = false;  ///< whether a part of it was done or may have been
    Error reason{Errc::overloaded, "it has not been sent to a leader yet"};  ///< why it is not complete
    std::optional<Result<void>> ended;
  };
  using Pendings = std::map<std::uint64_t, Pending>;

  void ask(std::uint64_t id, Pending& pending, bool leads, Duration now);
  void answered(std::uint64_t id, Pending& pending, const ChangeAnswer& answer, Duration now);
  void confirm(std::uint64_t id, Pending& pending);
  void settle(Pending& pending, const raft::Core& core);
  static bool is_committed(Pending& pending, const raft::Core& core);
  static bool is_transferred(const Pending& pending, const raft::Core& core);
  Pendings::iterator end(Pendings::iterator at, Result<void> result);

  const Options options_;
  Events events_;
  Pendings pending_;
  std::uint64_t last_id_ = 0;
  std::uint64_t last_attempt_ = 0;
  std::optional<MemberInfo> leader_;
  std::unique_ptr<net::Link> link_;  ///< to leader_, while changes are pending
};

}  // namespace flotilla::member
