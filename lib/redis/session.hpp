// One Redis client.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "flotilla/asio.hpp"
#include "redis/entry.hpp"
#include "redis/group.hpp"
#include "redis/parser.hpp"
#include "redis/server.hpp"

namespace flotilla::redis {

namespace asio = boost::asio;
class Wait;

/// Whether a command that ended with this error may have taken effect.
inline bool is_unknown(const Error& error) {
  return error == Errc::outcome_unknown || error == Errc::already_applied;
}
/// The error as clients get it. Some know the code TRYAGAIN, which says that the command may be repeated.
std::string text_of(const Error& error);

/// Thread: the one that serves the stream.
class Session : public std::enable_shared_from_this<Session> {
 public:
  Session(std::shared_ptr<Server> server, AsioStream client);
  Session(const Session&) = delete;
  Session& operator=(const Session&) = delete;
  ~Session();

  /// Answers the client until it leaves.
  asio::awaitable<void> run();

 private:
  /// A command for this connection or this member.
  struct Own {
    enum When : unsigned {
      outside = 0,           ///< never within a transaction
      at_once = 1,           ///< within a transaction, it runs at once
      at_exec = 2,           ///< within a transaction, it runs at its end
      while_subscribed = 4,  ///< clients of version 2 may call it then
    };
    int arity = 0;
    asio::awaitable<void> (Session::*run)(const Words& words) = nullptr;
    unsigned when = outside;
  };
  static const std::map<std::string_view, Own>& own_commands();

  asio::awaitable<void> receive();
  void send();
  asio::awaitable<void> finish_sending();
  asio::awaitable<void> sleep_until(std::chrono::steady_clock::time_point time);
  asio::awaitable<void> answer_all();
  bool belongs_to_group(const Command* command, std::size_t words) const;
  asio::awaitable<void> answer(const Command* command, const Words& words);
  void note(const char* command) { activity_->command.store(command, std::memory_order_relaxed); }
  void note_state();
  void refuse(std::string_view text);
  void append(std::string_view replies) { convert(replies, protocol_, out_); }
  void append(Writer& written) { append(written.take()); }
  void status(std::string_view text);

  // Commands for the database.
  asio::awaitable<void> run_group();
  asio::awaitable<void> run_reads(bool seen);
  asio::awaitable<bool> run_writes();
  asio::awaitable<void> run_alone(const Command& command, std::span<const std::string_view> words);
  asio::awaitable<Result<Bytes>> run_entry(const Entry& entry, std::string_view command = common_entry);
  asio::awaitable<void> call_other(const Words& words);

  // Commands that wait.
  asio::awaitable<void> run_blocking(const Command& command, const Words& words);
  asio::awaitable<Bytes> wait_for(const Command& command, const Wait& wait);
  asio::awaitable<Bytes> run_attempt(const Words& words);
  Waiters::Wake alarm();
  /// To be called for each command that took effect. If `written_` then has keys, let_waiters_go_first() must follow.
  void note_written(std::span<const std::string_view> words);
  asio::awaitable<void> let_waiters_go_first();
  void listen();
  void unblock(bool fails);

  // Transactions.
  void queue(const Words& words);
  static const Own* find_own(std::string_view name);
  asio::awaitable<void> multi(const Words& words);
  asio::awaitable<void> exec(const Words& words);
  asio::awaitable<void> discard(const Words& words);
  asio::awaitable<void> watch(const Words& words);
  asio::awaitable<void> unwatch(const Words& words);
  void end_transaction();

  // Messages.
  asio::awaitable<void> subscribe(const Words& words);
  asio::awaitable<void> unsubscribe(const Words& words);
  asio::awaitable<void> publish(const Words& words);
  asio::awaitable<void> pubsub(const Words& words);
  void push(std::string message);
  void confirm(std::string_view what, std::optional<std::string_view> name);
  void unsubscribe_all();
  bool is_subscribed() const { return !channels_.empty() || !patterns_.empty(); }

  // Others.
  asio::awaitable<void> hello(const Words& words);
  asio::awaitable<void> auth(const Words& words);
  asio::awaitable<void> select(const Words& words);
  asio::awaitable<void> quit(const Words& words);
  asio::awaitable<void> reset(const Words& words);
  asio::awaitable<void> client(const Words& words);
  asio::awaitable<void> command(const Words& words);
  asio::awaitable<void> config(const Words& words);
  asio::awaitable<std::map<std::string, std::string>> all_settings();
  asio::awaitable<bool> share_settings(const Words& words);
  asio::awaitable<void> info(const Words& words);
  asio::awaitable<void> role(const Words& words);
  asio::awaitable<void> save(const Words& words);
  asio::awaitable<void> wait(const Words& words);
  asio::awaitable<void> refuse_to(const Words& words);
  asio::awaitable<void> slow_log(const Words& words);
  asio::awaitable<void> sentinel(const Words& words);
  asio::awaitable<void> raft(const Words& words);
  /// Returns whether they are right. Otherwise it has refused them.
  bool sign_in(std::string_view user, std::string_view password);

  const std::shared_ptr<Server> server_;
  DB& db_;
  SharedCalls* shared_ = nullptr;  ///< set by run()
  AsioStream client_;
  std::uint64_t id_ = 0;
  const std::shared_ptr<Server::Activity> activity_ = std::make_shared<Server::Activity>();
  bool open_ = true;
  bool ended_ = false;  ///< the client sends nothing more, but may still read replies
  bool authenticated_ = false;
  int protocol_ = 2;
  unsigned database_ = 0;

  Parser parser_;
  std::string in_;       ///< what has arrived and is not answered yet
  std::string arrived_;  ///< what has arrived while a command was waiting
  std::string out_;      ///< what is to be sent
  Group group_;          ///< commands of one kind. Their words are views of `in_`

  bool in_transaction_ = false;
  bool spoilt_ = false;  ///< a command of the transaction was refused
  std::vector<std::vector<std::string>> transaction_;
  std::size_t queued_bytes_ = 0;  ///< of its commands
  std::vector<Watched> watched_;

  std::set<std::string, std::less<>> channels_;
  std::set<std::string, std::less<>> patterns_;
  std::string pushed_;  ///< messages that are to be sent

  // While a command waits. `wake_` is cancelled when one of these changes.
  asio::steady_timer wake_;
  bool listening_ = false;             ///< a read is in progress while something else is being done
  bool sending_ = false;               ///< a write is in progress
  bool finishing_ = false;             ///< something waits for its end
  bool broken_ = false;                ///< the client gets nothing more
  std::atomic<bool> waiting_ = false;  ///< also read by other clients' threads
  Words written_;                      ///< keys for which other clients may wait
  std::optional<bool> unblocked_;      ///< by CLIENT UNBLOCK; true: with an error
};

}  // namespace flotilla::redis
