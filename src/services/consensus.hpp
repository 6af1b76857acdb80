// Carries Raft's messages. Each member dials each other member and sends on that connection. It receives on the
// connections that it has accepted. net/PROTOCOL.md#consensus
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <unordered_map>
#include <vector>

#include "base/rare_line.hpp"
#include "flotilla/status.hpp"
#include "raft/message.hpp"
#include "services/service.hpp"
#include "services/votes.hpp"
#include "state/rows/sessions.hpp"
#include "state/values/payload.hpp"

namespace flotilla::services {

inline constexpr Tag consensus_tag = 0x00;

/// Whether `member` is the run `known`, or a later run with the same directory. A later run remembers the session of
/// `known`.
bool follows(const net::Hello& member, const state::Run& known);
/// The same for a `run` whose directory remembers these `earlier_sessions`, the newest first.
bool follows(const state::Run& run, const std::vector<std::uint64_t>& earlier_sessions, const state::Run& known);

/// What a member says about how well it could lead.
struct Candidacy {
  std::uint32_t priority = 0;   ///< see Options::priority
  bool is_fit = true;           ///< it has caught up, and knows of nothing that would make it a poor leader
  std::uint64_t map_bytes = 0;  ///< Options::map_size

  friend bool operator==(const Candidacy&, const Candidacy&) = default;
};

/// Thread: loop.
class Consensus final : public Service {
 public:
  struct Options {
    std::function<std::uint64_t()> wall_clock;  ///< in microseconds; sent to the other members
    /// After a restart, this member sends no messages until each other member has accepted its hello, could not be
    /// reached, or has not answered for this long. So a member with an older copy of its directory learns of that
    /// before it votes or acknowledges.
    Duration confirm_timeout{};
  };
  struct Events {
    std::function<void(raft::Message)> message;             ///< its sender is the member of the connection's hello
    std::function<void(NodeId, std::uint64_t time)> clock;  ///< the time on the clock of that member
    /// That member needs a copy of this member's database that includes `at_least`.
    std::function<void(NodeId, Index at_least)> copy_wanted;
    /// That member would refuse new commands if it led, because of `why` (disk_full or map_full); nullopt: not any more.
    std::function<void(NodeId, std::optional<Errc> why)> shortage;
    std::function<void(NodeId, bool fenced)> fenced;      ///< whether that member waits for a copy of the database
    std::function<void(NodeId, bool ended)> unreachable;  ///< see raft::Core::unreachable()
    std::function<bool()> has_data = {};                  ///< see net::LinkServer::Events
    /// Returns why this run of a member must not take part, or nullopt.
    std::function<std::optional<Error>(const net::Hello&)> refuse;
    /// Another member knows a newer run of this member. From now on, this member sends no messages.
    std::function<void(const Error&)> rolled_back;
    std::function<void(NodeId, const agreement::Report&)> report = [](NodeId, const auto&) {};
    std::function<void(NodeId, const agreement::Confirmation&)> confirmation = [](NodeId, const auto&) {};
    std::function<void(NodeId, Index first)> records_wanted = [](NodeId, Index) {};
    std::function<void(NodeId, const RecordsAnswer&)> records = [](NodeId, const auto&) {};
    /// A link to that member has come up.
    std::function<void(NodeId)> connected = [](NodeId) {};
  };
  Consensus(const Context& context, Options options, Events events);

  /// Connects to all of `members` except this one. A member that is not listed, but connects to this one, gets answers
  /// at the address in its hello while it stays connected. For a new member, that applies to all members.
  void set_members(const std::vector<MemberInfo>& members);
  /// Whether this member is connected to each listed member, and each of them to this one.
  bool all_connected() const;
  /// Returns the current address of `member`, even before the configuration has it. Empty if the member is unknown.
  Address address_of(NodeId member) const;
  /// See Status::unreachable.
  std::vector<NodeId> unconnected() const;
  /// Whether entries from this member are arriving: an append is unfinished, and some of it came within the last `span`.
  /// Other frames do not count, because members that do not lead send them, too.
  bool is_receiving(NodeId from, Duration span) const;
  /// See Status::foreign_caller.
  Address foreign_caller() const { return server_.foreign_caller(); }
  /// Another service got this hello. It may contain a new address of the member. Without this call, two members that
  /// have both moved would not find each other.
  void heard_from(const net::Hello& hello);
  /// Drops the message if the link is down or full. Raft repeats what matters.
  void send(const raft::Message& message);
  /// Sends the time of this member's clock to all connected members.
  void tell_clock();
  /// Tells all other members why this one would refuse new commands if it led; nullopt: it would accept them. Also
  /// tells them whether it is fenced.
  void tell_condition(const std::optional<Error>& shortage, bool fenced);
  /// Tells all other members, now and whenever they connect.
  void tell(const Candidacy& candidacy);
  /// Returns what the member has said last on a connection that is still open.
  Candidacy candidacy_of(NodeId member) const;
  /// These four return false if the link is down or full.
  bool tell(NodeId member, const agreement::Report& report);
  bool tell(NodeId member, const agreement::Confirmation& confirmation);
  bool tell(NodeId member, const RecordsAnswer& answer);
  bool ask_for_records(NodeId member, Index first);
  /// Asks a member for a copy of its database.
  void ask_for_copy(NodeId member, Index at_least);
  /// Disconnects the members that `refuse` now refuses, because more may be known about their runs.
  void check_runs();
  void set_local(const net::Hello& local) override;

 private:
  struct Receiver {
    Address address;  ///< in the configuration; the member itself may have another one
    std::unique_ptr<net::Link> link;
    bool unlisted = false;  ///< see set_members()
    bool asked = false;     ///< it has accepted the hello, or could not be reached
  };
  void connect(const MemberInfo& member, bool unlisted);
  bool is_connected(NodeId id) const;
  void dial_back(const net::Hello& hello);
  void lost(net::LinkServer::ConnectionId connection);
  void unreachable(NodeId id, const Error& why);
  bool may_speak();
  /// Returns nullptr if nothing may be sent to this member now.
  net::Link* open_link(NodeId member);
  bool receive_votes(NodeId from, const net::ReceivedFrame& frame);
  Result<void> admit(net::LinkServer::ConnectionId connection, const net::Hello& hello);
  void receive(net::LinkServer::ConnectionId connection, net::ReceivedFrame frame);
  void tell_all(std::uint8_t type, std::uint64_t number);
  void tell_candidacy(const Receiver& receiver) const;
  bool receive_news(NodeId from, const net::ReceivedFrame& frame);
  bool can_be_applied(const raft::Message& message);

  Context context_;
  const Options options_;
  Events events_;
  std::map<NodeId, Receiver> receivers_;
  /// The server accepts only one run of each member at a time.
  std::unordered_map<net::LinkServer::ConnectionId, net::Hello> accepted_;
  const Duration confirm_by_;
  bool confirmed_ = false;
  bool rolled_back_ = false;
  std::uint64_t shortage_ = 0;  ///< what tell_condition() said last
  bool fenced_ = false;         ///< likewise
  Candidacy candidacy_{.is_fit = false};
  std::map<NodeId, Candidacy> candidacies_;  ///< of connected members
  /// The newest run of each member that has connected. The cluster also remembers it, but a moment later.
  std::map<NodeId, state::Run> newest_runs_;
  RareLine malformed_;
  state::CommandPayload command_;  ///< of the entry that is being checked; kept for its memory
  agreement::Report report_;       ///< likewise
  agreement::Confirmation confirmation_;
  net::LinkServer server_;
};

}  // namespace flotilla::services
