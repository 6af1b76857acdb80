// Forwards the calls of a follower to the leader. The leader answers only if it refuses a call. The follower learns the
// result when it applies the entry itself. net/PROTOCOL.md#forwarding
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <unordered_map>
#include <vector>

#include "base/bytes.hpp"
#include "base/rare_line.hpp"
#include "flotilla/status.hpp"
#include "raft/entry.hpp"
#include "services/service.hpp"

namespace flotilla::services {

inline constexpr Tag forwarding_tag = 0x01;

struct ForwardedCall {
  std::uint64_t sequence = 0;
  std::uint64_t attempt = 0;  ///< attempt number of this call, counted from 1
  raft::EntryType type = raft::EntryType::command;
  std::chrono::milliseconds remaining{0};
  SharedBytes payload;
};

struct Refusal {
  std::uint64_t sequence = 0;
  std::uint64_t attempt = 0;
  Errc code = Errc::proposal_dropped;
  std::string message;
  detail::CauseSet causes = {};

  Error error() const { return {code, message, causes}; }
};

/// Thread: loop.
class Forwarding final : public Service {
 public:
  struct Events {
    /// For the leader: calls of a follower. Returns the refused ones. All others were appended to the log.
    std::function<std::vector<Refusal>(std::vector<ForwardedCall>)> calls;
    /// For the follower: the leader refused these attempts and did not append them.
    std::function<void(std::vector<Refusal>)> refused;
    /// The link to the leader came up or broke. Calls that were sent before may be lost.
    std::function<void(bool up)> link;
  };
  Forwarding(const Context& context, Events events);

  /// Sends calls to this leader from now on. Sends none if it is nullptr or this member.
  void set_leader(const MemberInfo* leader);
  bool up() const {
    FLOTILLA_ASSERT_ON(context_.loop);
    return link_ && link_->up();
  }
  /// See Status::cannot_forward.
  std::optional<Error> trouble() const;
  /// Sends calls in order, many in one frame. Returns how many were queued. The others were certainly not sent.
  std::size_t send(const std::vector<ForwardedCall>& calls);
  void set_local(const net::Hello& local) override;

 private:
  void receive_calls(net::LinkServer::ConnectionId connection, const net::ReceivedFrame& frame);
  void link_changed(std::optional<Error> failure);
  unsigned recent_breaks() const;
  void disconnect(net::LinkServer::ConnectionId connection);
  void receive_refusals(const net::ReceivedFrame& frame);

  Context context_;
  Events events_;
  NodeId leader_id_;
  Address leader_address_;
  std::unique_ptr<net::Link> link_;
  std::optional<Error> failure_;  ///< of the last attempt to connect; nullopt while the link is up
  Duration failing_since_{};
  /// Connections that broke in quick succession. If a network drops large packets, each new one still comes up.
  struct Breaks {
    unsigned count = 0;
    Duration last_at{};
    std::string reason = {};
  } breaks_;
  std::unordered_map<net::LinkServer::ConnectionId, net::Hello> senders_;
  RareLine malformed_;
  RareLine troubles_;
  net::LinkServer server_;
};

}  // namespace flotilla::services
