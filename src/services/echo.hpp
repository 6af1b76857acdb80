// Finds out whether full-sized packets pass between two members. With a wrong MTU, hellos and heartbeats do, but commands
// do not. net/PROTOCOL.md#echo
#pragma once

#include <memory>

#include "flotilla/status.hpp"
#include "services/administration.hpp"

namespace flotilla::services {

/// Answers members of its own cluster.
Request echo_request();

/// Sends one member a large request from time to time, and waits for the large answer. Thread: loop.
class Echo {
 public:
  /// All times are counted in calls of tick(), because a blocked process hears no answer.
  struct Options {
    unsigned interval_ticks = 0;
    unsigned patience_ticks = 0;
  };
  Echo(Context context, MemberInfo member, Options options);

  void tick();
  const Address& address() const { return member_.address; }
  /// Whether several connections in a row were greeted, but passed no large packet.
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
  bool knows_echo_ = false;  ///< the member's protocol version has that request
  bool waits_ = false;       ///< for an answer
  bool has_passed_ = false;
  unsigned ticks_ = 0;  ///< since the last request
  unsigned misses_ = 0;
};

}  // namespace flotilla::services
