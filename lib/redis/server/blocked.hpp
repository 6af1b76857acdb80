// A client whose command waits: for something to take (see shared/wait.hpp), or for the end of CLIENT PAUSE.
#pragma once

#include <atomic>
#include <functional>
#include <optional>
#include <utility>

#include "redis/server/runner.hpp"

namespace flotilla::redis {

class Wait;

/// Thread: the one that serves the stream.
class Blocked {
 public:
  /// `note_state` tells CLIENT LIST about the client before it begins to wait.
  Blocked(Server& server, Connection& connection, Listing& listing, SignIn& sign_in, Runner& runner,
          std::function<void()> note_state)
      : server_(server),
        connection_(connection),
        listing_(listing),
        sign_in_(sign_in),
        runner_(runner),
        note_state_(std::move(note_state)) {}

  /// Answers a command for which waits() is true.
  asio::awaitable<void> run(const Command& command, const Words& words);
  /// `writes`: whether the client's next command may write.
  asio::awaitable<void> sit_out_pause(bool writes);
  /// Whether unblock() would have an effect. Thread: any.
  bool is_waiting() const { return waiting_; }
  /// CLIENT UNBLOCK. `fails`: the client gets an error.
  void unblock(bool fails);

 private:
  asio::awaitable<Bytes> run_attempt(const Command& command, const Words& words);
  asio::awaitable<Bytes> wait_for(const Command& command, const Words& asked, const Wait& wait);
  void set_waiting(bool waiting);

  Server& server_;
  Connection& connection_;
  Listing& listing_;
  SignIn& sign_in_;
  Runner& runner_;
  const std::function<void()> note_state_;
  std::atomic<bool> waiting_ = false;
  std::optional<bool> unblocked_;  ///< the argument of unblock()
};

}  // namespace flotilla::redis
