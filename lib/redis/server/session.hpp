// One Redis client: its parts, and the way of a command through them.
#pragma once

#include <memory>
#include <string>

#include "redis/server/blocked.hpp"
#include "redis/server/subscriber.hpp"
#include "redis/table/session_commands.hpp"

namespace flotilla::redis {

/// Thread: the one that serves the stream.
class Session : public std::enable_shared_from_this<Session> {
 public:
  Session(std::shared_ptr<Server> of_server, AsioStream client);
  Session(const Session&) = delete;
  Session& operator=(const Session&) = delete;
  ~Session();

  /// Answers the client until it leaves.
  asio::awaitable<void> run();
  /// Answers a command for the connection or the member, once it has been admitted.
  asio::awaitable<void> run_own(const SessionCommand& own, const Words& words);
  /// Tells CLIENT LIST what the parts are doing.
  void note_state();

  // The functions in handlers.hpp work with these. Each part knows only those before it.
  const std::shared_ptr<Server> server;
  Connection connection;
  Listing listing;
  SignIn sign_in;
  Subscriber subscriber;
  Tracker tracker;
  Transaction transaction;
  Runner runner;
  Blocked blocked;

 private:
  void start();
  asio::awaitable<void> answer_all();
  bool belongs_to_group(const Command* command, const Words& words) const;
  asio::awaitable<void> answer(const Command* command, const Words& words);
  bool admit(const Command* command, const SessionCommand* own, const Words& words);
  /// Throws a Refusal if the client may not call this now.
  void check(const Command* command, const SessionCommand* own, const Words& words) const;
  void reject(const Words& words, const std::string& why);
};

}  // namespace flotilla::redis
