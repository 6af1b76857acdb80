// Finds out whether full-sized packets get through between two members. With a wrong MTU, small messages such as hellos
// and heartbeats arrive, but large commands do not. net/PROTOCOL.md#echo
#pragma once

#include <memory>

#include "flotilla/status.hpp"
#include "services/administration.hpp"

namespace flotilla::services {

/// Returns the handler that sends a request's body back. It only answers senders that belong to a cluster.
Request echo_request();

/// Sends one member a large request from time to time, and waits for the large answer. Thread: loop.
class Echo {
 public:
  /// Times are counted in calls of tick(), so that a pause of this process does not look like a missing answer.
  struct Options {
    unsigned interval_ticks = 0;
    unsigned timeout_ticks = 0;
  };
  Echo(Context context, MemberInfo member, Options options);

  void tick();
  const Address& address() const { return member_.address; }
  /// Whether several connections in a row completed their handshake, but did not carry a large packet.
  bool drops_large_packets() const;
  /// Whether the last request was answered.
  bool passes() const { return has_passed_ && misses_ == 0; }

 private:
  void connect();
  void ask();
  void missed();

  const Context context_;
  const MemberInfo member_;
  const Options options_;
  std::unique_ptr<net::Link> link_;
  bool awaits_answer_ = false;  ///< a request has not been answered yet
  bool has_passed_ = false;
  unsigned ticks_ = 0;   ///< since the last request
  unsigned misses_ = 0;  ///< unanswered requests in a row
};

}  // namespace flotilla::services
