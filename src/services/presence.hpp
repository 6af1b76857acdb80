// Members that want to form a new cluster ask each other which cluster they belong to, and whether they hold data.
// net/PROTOCOL.md#presence
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "flotilla/status.hpp"
#include "services/administration.hpp"

namespace flotilla::services {

inline constexpr std::uint8_t ask_frame = 5;
inline constexpr std::uint8_t presence_frame = 6;

/// What a member says about itself to members of any cluster.
struct Presence {
  NodeId id;
  /// The cluster of a member that holds entries. Otherwise the cluster that it is ready to form, or 0.
  ClusterId cluster_id;
  bool holds_entries = false;
  Address leader;                ///< empty if the member knows no leader
  std::uint32_t commands = 0;    ///< checksum of the names of its commands
  std::vector<Address> cluster;  ///< its Options::cluster, sorted

  friend bool operator==(const Presence&, const Presence&) = default;
};

net::Frame presence_to_frame(const Presence& presence);
/// `id` comes from the hello of the sender. Returns nullopt if `body` is malformed.
std::optional<Presence> decode_presence(NodeId id, std::string_view body);

/// Answers members of any cluster, and of none.
Request presence_request(std::function<Presence(const net::Hello& from)> presence);

/// Asks the members at some addresses for their presence, again and again until it is destroyed. Thread: loop.
class RollCall {
 public:
  struct Answer {
    std::optional<Presence> presence;  ///< nullopt if the member does not answer now; `reason` says why
    std::string reason = "it has not answered yet";
    std::optional<Error> failure =
        {};  ///< of the last attempt; nullopt while the member answers, and before the first one
  };
  using Answers = std::map<Address, Answer>;
  /// Calls `changed` with all answers after each question and each answer.
  RollCall(const Context& context, const std::vector<Address>& addresses, std::function<void(const Answers&)> changed,
           Duration interval = std::chrono::milliseconds(100));
  ~RollCall();
  RollCall(const RollCall&) = delete;
  RollCall& operator=(const RollCall&) = delete;

  const Answers& answers() const {
    FLOTILLA_ASSERT_ON(loop_);
    return answers_;
  }
  /// The member at this address runs, because it has just asked this one. Dials it now instead of after a delay.
  void heard_from(const Address& address);

 private:
  void ask_all();
  std::unique_ptr<net::Link> connect(const Context& context, const Address& address);
  void receive(const Address& address, NodeId id, const net::ReceivedFrame& frame);
  void silent(const Address& address, const Error& why);

  Loop& loop_;
  std::function<void(const Answers&)> changed_;
  const Duration interval_;
  Answers answers_;
  std::map<Address, std::unique_ptr<net::Link>> links_;
  Loop::TimerId timer_ = 0;
};

}  // namespace flotilla::services
