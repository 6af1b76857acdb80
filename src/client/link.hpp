// The connection of a client to one member of the cluster, whichever answers.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <deque>
#include <filesystem>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/executor.hpp"
#include "client/frame_stream.hpp"
#include "client/protocol.hpp"
#include "flotilla/stream.hpp"

namespace flotilla::client {

/// Dials one address after the other until a member answers. It does not give up an attempt when it begins the next, so a
/// dead address costs little time, and a slow one may take as long as the calls can wait. While it gets ticks, it makes sure
/// that the member still answers and knows a leader, and otherwise goes on to the next one. Thread: any, where a function
/// does not say otherwise. No event runs while the caller of a function waits.
class Link : public std::enable_shared_from_this<Link> {
 public:
  struct Events {
    /// A member answers. Now send() works.
    std::function<void()> up;
    std::function<void(net::ReceivedFrame)> frame;
    /// The connection of the last up() is lost.
    std::function<void(const Error&)> down;
    /// A member that is up to date does not know the token. The link keeps trying.
    std::function<void(const Error&)> denied = {};
  };
  struct Options {
    std::vector<Address> addresses;
    bool only_these = false;
    bool needs_leader = true;   ///< prefer members that know a leader
    ClusterId cluster_id = {};  ///< zero: that of the first member that knows a leader
    /// How long to stay with a member that has lost its leader. Most elections are shorter.
    std::chrono::milliseconds leaderless_max{500};
    bool has_learned_cluster = false;  ///< `cluster_id` comes from another link, not from the user
    std::string token = {};
    std::filesystem::path token_file = {};  ///< may have a newer token than `token`
  };

  Link(StreamMux& mux, Options options, Events events);

  /// Call it regularly, at least ten times per second while the link is wanted. Connects, and finds out whether the
  /// member is silent.
  void tick(std::chrono::steady_clock::time_point now);
  /// Sends a frame if the link is up. Otherwise, does nothing.
  void send(Ask ask, const RequestHead& head, std::string_view body);
  /// Leaves the present member, and goes on to another one.
  void leave(const Error& why);
  /// No event runs afterwards, except one that is running.
  void close();
  bool is_up() const;
  /// Whether the link is up, and its member knew a leader at the last greeting.
  bool has_leader() const;
  /// Options for a further link to the same cluster, with what this one has learned.
  Options known() const;
  /// A member disconnects those who send a longer request.
  std::uint64_t request_bytes_max() const;
  /// Estimates the time of the log from the last greeting. Returns 0 if that had no time.
  std::uint64_t log_time() const;
  std::chrono::steady_clock::time_point greeted_at() const;
  /// While this is set, the link does not leave a member only because that knows no leader, or is busy for some seconds.
  void stay(bool stays) { stays_ = stays; }
  /// The address that is in use, or is being tried.
  Address address() const;
  /// What became of each address: "A: connection refused; B: knows no leader".
  Error reasons() const;

 private:
  using Clock = std::chrono::steady_clock;
  enum class State : std::uint8_t { connecting, up, closed };
  /// A connection whose member has not answered the first greeting yet.
  struct Attempt {
    std::size_t address = 0;  ///< of addresses_
    Clock::time_point begun;
    std::function<void()> cancel_dial = {};
    std::shared_ptr<FrameStream> frames = {};  ///< once the dial has succeeded
    Clock::time_point greeted = {};
    std::string token = {};  ///< that it has presented
  };
  /// Ends attempts in its destructor. That may call lost(), so it must be declared before the lock.
  struct Dropped {
    ~Dropped();
    std::vector<Attempt> attempts;
  };

  void dial(std::unique_lock<std::mutex>& lock, Dropped& dropped);  ///< unlocks it
  void dialed(std::uint64_t attempt, Result<Stream> stream);
  void receive(std::uint64_t attempt, net::ReceivedFrame frame);
  void greeted(std::uint64_t attempt, const net::ReceivedFrame& frame);
  void turned_away(std::uint64_t attempt, const Error& why);
  std::string newest_token();
  bool has_newer_token(std::uint64_t attempt, const Error& refusal);
  void lost(std::uint64_t attempt, const Error& error);
  void count_turn(Clock::time_point posted);
  void greet(FrameStream& frames);
  // These require that mutex_ is held.
  bool make_room(std::size_t address, Clock::time_point now, Dropped& dropped);
  void end_round(Clock::time_point now);
  void drop_attempts(Dropped& dropped);
  void adopt(std::uint64_t attempt);
  Error wrong_cluster(const ClusterId& found) const;
  Error reason_of(std::size_t address) const;
  void learn(const Greeting& greeting);

  StreamMux& mux_;
  const Options options_;
  std::atomic<bool> stays_ = false;

  mutable std::mutex mutex_;
  Events events_;
  State state_ = State::connecting;
  std::map<std::uint64_t, Attempt> attempts_;  ///< oldest first
  std::uint64_t last_attempt_ = 0;
  std::uint64_t attempt_ = 0;  ///< the one that is up, or 0; events of connections that have ended are ignored
  std::shared_ptr<FrameStream> frames_;
  std::string newest_token_ = options_.token;
  std::string present_token_;  ///< of the connection that is up
  std::vector<Address> addresses_;
  ClusterId cluster_id_ = options_.cluster_id;
  std::size_t present_ = 0;  ///< of addresses_: the one that is up, or was dialled last
  std::size_t next_ = 0;     ///< of addresses_, modulo their number
  std::size_t tried_ = 0;    ///< addresses since the last one that served, or since the last pause
  bool has_leader_ = false;
  std::string obstacle_;            ///< completes "the member ...", if has_leader_ is false
  bool accept_any_ = false;         ///< no member knows a leader, so one without is better than none
  Clock::time_point not_before_{};  ///< of the next dial
  Clock::time_point heard_{};       ///< when the member last sent something
  Clock::time_point asked_{};       ///< when it was last greeted
  Clock::time_point served_{};      ///< when it last knew a leader, or was accepted without one
  unsigned silent_turns_ = 0;       ///< see count_turn()
  bool awaits_turn_ = false;
  Clock::duration round_trip_{};  ///< the shortest of a greeting on this connection
  // Bytes that were sent on this connection: all, those before each hello without an answer, and those that have arrived.
  std::uint64_t sent_ = 0;
  std::deque<std::pair<std::uint64_t, Clock::time_point>> greeted_after_;  ///< with the time of the hello
  std::uint64_t arrived_ = 0;
  std::uint64_t request_bytes_max_ = UINT64_MAX;          ///< of the present member
  std::pair<std::uint64_t, Clock::time_point> log_time_;  ///< from the last greeting, and when that arrived
  std::map<Address, Error> reasons_;
};

inline Error with_reasons(Errc code, const std::string& what, const Error& reasons) {
  return {code, what + " (" + reasons.message() + ")", reasons};
}

}  // namespace flotilla::client
