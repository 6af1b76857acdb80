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
#include <variant>
#include <vector>

#include "flotilla/asio.hpp"
#include "redis/resp/parser.hpp"
#include "redis/server/group.hpp"
#include "redis/server/server.hpp"
#include "redis/table/entry.hpp"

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
  /// Whether this is the name of a command for the connection or the member.
  static bool answers_itself(std::string_view name) { return find_own(name) != nullptr; }

 private:
  /// A command for this connection or this member.
  struct Own {
    enum When : unsigned {
      outside = 0,           ///< never within a transaction
      at_once = 1,           ///< within a transaction, it runs at once
      at_exec = 2,           ///< within a transaction, it runs at its end
      while_subscribed = 4,  ///< clients of version 2 may call it then
      for_strangers = 8,     ///< it needs no password
      has_subcommands = 16,
    };
    // Both may throw a Refusal before they reply.
    using Immediate = void (Session::*)(const Words& words, Writer& out);
    using Waiting = asio::awaitable<void> (Session::*)(const Words& words);
    int arity = 0;
    std::variant<Immediate, Waiting> run;
    unsigned when = outside;
  };
  static const std::map<std::string_view, Own>& own_commands();

  asio::awaitable<void> receive();
  void count_input() { mailbox_->hold(Held::input, in_.capacity() + arrived_.capacity() + parser_.held_bytes()); }
  void send();
  asio::awaitable<void> finish_sending();
  asio::awaitable<void> sleep_until(std::chrono::steady_clock::time_point time);
  asio::awaitable<void> answer_all();
  bool belongs_to_group(const Command* command, const Words& words) const;
  asio::awaitable<void> answer(const Command* command, const Words& words);
  asio::awaitable<void> run_own(const Own& own, const Words& words);
  void note(const char* command) { activity_->command.store(command, std::memory_order_relaxed); }
  void note_state();
  void refuse(std::string_view text);
  /// Every reply passes here. `form`: see convert().
  void append(char form, std::string_view reply);
  void append(std::string_view reply) { append(reply.at(0), reply.substr(1)); }
  void append(Writer& written) { append(written.take()); }
  void status(std::string_view text);

  // Before and after each command.
  /// Throws a Refusal if the client may not call this now.
  void check(const Command* command, const Own* own, const Words& words) const;
  void count_stranger();
  bool admit(const Command* command, const Own* own, const Words& words);
  std::optional<Error> refuse_writes();
  void reject(const Words& words, const std::string& why);
  bool may_write(const Words& words) const;
  asio::awaitable<void> sit_out_pause(const Words& words);
  /// To be called before a command runs.
  void announce(std::span<const std::string_view> words);
  void track(std::span<const std::string_view> words);
  std::string caller(std::string_view entry = common_entry) const;
  void record(std::string_view name, std::span<const std::string_view> words, Clock::duration time, bool failed);
  /// Records a command, and appends its reply.
  void finish(const Command& command, std::span<const std::string_view> words, Clock::duration time, char form,
              std::string_view reply);

  // Commands for the database.
  /// These two throw a Refusal if they fail.
  asio::awaitable<void> see_all_writes();
  asio::awaitable<Bytes> run_or_refuse(std::string_view command, const Words& arguments);
  asio::awaitable<void> run_group();
  asio::awaitable<void> run_reads(std::size_t first, std::size_t last, bool seen);
  asio::awaitable<bool> run_writes();
  asio::awaitable<void> run_alone(const Command& command, std::span<const std::string_view> words);
  /// Runs one command in an entry of its own. One that adds no data also works in a full database.
  asio::awaitable<Result<Bytes>> run_one(const Command& command, std::span<const std::string_view> words);
  asio::awaitable<Result<Bytes>> run_entry(const Entry& entry, std::string_view command = common_entry);
  asio::awaitable<void> call_other(const Words& words);

  // Commands that wait.
  asio::awaitable<void> run_blocking(const Command& command, const Words& words);
  asio::awaitable<Bytes> wait_for(const Command& command, const Words& asked, const Wait& wait);
  asio::awaitable<Bytes> run_attempt(const Command& command, const Words& words);
  Waiters::Wake alarm();
  /// To be called for each command that took effect. If `written_` then has keys, let_waiters_go_first() must follow.
  void note_written(std::span<const std::string_view> words);
  asio::awaitable<void> let_waiters_go_first();
  void listen();
  void unblock(bool fails);

  // Transactions.
  void queue(const Words& words);
  static const Own* find_own(std::string_view name);
  void multi(const Words& words, Writer& out);
  asio::awaitable<void> exec(const Words& words);
  asio::awaitable<void> run_transaction(const std::vector<Words>& commands, std::span<const Watched> watched);
  void discard(const Words& words, Writer& out);
  asio::awaitable<void> watch(const Words& words);
  void unwatch(const Words& words, Writer& out);
  void end_transaction();
  void forget_queued();
  void forget_watched();

  // Messages.
  asio::awaitable<void> subscribe(const Words& words);
  asio::awaitable<void> unsubscribe(const Words& words);
  asio::awaitable<void> monitor(const Words& words);
  void pubsub(const Words& words, Writer& out);
  /// Returns false if it has given up.
  asio::awaitable<bool> catch_up(const LazyFeed& feed);
  asio::awaitable<void> begin_feed(LazyFeed& feed);
  void hear_bell();
  /// Must not be called between announce() and the reply, because an invalidation must not overtake the old value.
  void take_mail();
  void push(std::string_view reply);
  void join(Channel::Kind kind, std::string_view name, Index since);
  void confirm(const std::string& what, std::optional<std::string_view> name);
  void watch_leader();
  void unsubscribe_all();
  bool is_subscribed() const {
    return channels_[Channel::plain].size() + channels_[Channel::pattern].size() + channels_[Channel::shard].size() > 0;
  }
  bool only_listens() const { return protocol_ == 2 && is_subscribed(); }

  // CLIENT.
  asio::awaitable<void> client(const Words& words);
  void answer_client(const Words& words, Writer& out);
  void kill_clients(const Words& words, Writer& out);
  void set_name(std::string_view name);
  void set_replies(std::string_view word);
  void set_tracking(const Words& words);
  void set_caching(bool wanted);
  void stop_tracking();
  void write_tracking(Writer& out) const;

  // Users.
  asio::awaitable<void> auth(const Words& words);
  asio::awaitable<void> acl(const Words& words);
  /// Throws a Refusal if they are wrong.
  asio::awaitable<void> sign_in(std::string_view name, std::string_view password);
  /// Reads the rights of the user again. Returns false and disconnects the client if it has lost what it uses.
  bool refresh_user();
  UserId user_id() const;
  bool may_keep_subscriptions() const;
  void disconnect();
  /// Checks a command again, with the rights that this member knows now.
  bool may_still_run(const Words& words);
  /// The same, but throws a Refusal.
  void require_rights(const Words& words);
  /// Like require_rights(), with the cluster's newest rights. For changes whose log entries do not name the user.
  asio::awaitable<void> confirm_rights(const Words& words);

  // Others.
  asio::awaitable<void> hello(const Words& words);
  asio::awaitable<void> config(const Words& words);
  asio::awaitable<void> info(const Words& words);
  asio::awaitable<void> raft(const Words& words);
  asio::awaitable<Result<void>> remove_member(NodeId id);
  void select(const Words& words, Writer& out);
  void quit(const Words& words, Writer& out);
  void reset(const Words& words, Writer& out);
  void command(const Words& words, Writer& out);
  void role(const Words& words, Writer& out);
  void save(const Words& words, Writer& out);
  void wait(const Words& words, Writer& out);
  void refuse_to(const Words& words, Writer& out);
  void slow_log(const Words& words, Writer& out);
  void latency(const Words& words, Writer& out);
  void sentinel(const Words& words, Writer& out);

  const std::shared_ptr<Server> server_;
  DB& db_;
  SharedCalls* shared_ = nullptr;  ///< set by run()
  AsioStream client_;
  std::uint64_t id_ = 0;
  const std::shared_ptr<Server::Activity> activity_ = std::make_shared<Server::Activity>();
  bool open_ = true;
  bool paused_ = false;             ///< by CLIENT PAUSE
  unsigned stranger_commands_ = 0;  ///< sent without having signed in
  bool ended_ = false;              ///< the client sends nothing more, but may still read replies
  bool authenticated_ = false;
  struct SignedIn {
    std::string name;
    std::string rules;
    User rights;
  };
  std::optional<SignedIn> user_;  ///< nullopt: the default user
  bool rights_changed_ = false;   ///< since the commands of `group_` were checked
  std::string name_;
  enum class Replies { on, off, skip_next, skip } replies_ = Replies::on;
  bool failed_ = false;  ///< the newest reply is an error
  int protocol_ = 2;
  unsigned database_ = 0;
  Clock::duration turn_time_{};  ///< of the commands since this client last gave others a turn

  Parser parser_;
  std::string in_;                 ///< what has arrived and is not answered yet
  std::string arrived_;            ///< what has arrived while a command was waiting
  std::string out_;                ///< what is to be sent
  std::size_t sending_bytes_ = 0;  ///< of the write in progress
  Group group_;                    ///< commands of one kind. Their words are views of `in_`

  bool in_transaction_ = false;
  bool in_exec_ = false;
  bool spoilt_ = false;  ///< a command of the transaction was refused
  std::vector<std::vector<std::string>> transaction_;
  /// A summary of `transaction_`.
  struct Queued {
    std::size_t bytes = 0;
    std::size_t own_commands = 0;
    std::string_view entry = common_entry;  ///< the command of the database that can run it
  } queued_;
  std::map<std::pair<unsigned, std::string>, std::uint64_t> watched_;  ///< the fields of Watched

  std::shared_ptr<Mailbox> mailbox_;  ///< set by run()
  std::array<std::set<std::string>, Channel::kinds> channels_;
  std::optional<TrackingOptions> tracking_;
  bool caching_ = false;  ///< CLIENT CACHING applies to the next command
  bool resting_ = false;  ///< no reply is being made, so messages can be sent

  std::optional<Address> known_leader_;  ///< for a client that uses Sentinel
  asio::steady_timer leader_check_{client_.get_executor()};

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
