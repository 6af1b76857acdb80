#include "redis/server/session.hpp"

#include <algorithm>
#include <iterator>
#include <stdexcept>
#include <utility>
#include <variant>

#include <fmt/format.h>

#include "redis/resp/text.hpp"
#include "redis/server/handlers.hpp"
#include "redis/table/catalogue.hpp"

namespace flotilla::redis {
namespace {

struct Handler {
  using Immediate = void (*)(Session& session, const Words& words, Writer& out);
  using Waiting = asio::awaitable<void> (*)(Session& session, const Words& words);
  std::string_view name;
  std::variant<Immediate, Waiting> run;
};

constexpr Handler all_handlers[] = {
    {"multi", &handlers::multi},
    {"exec", &handlers::exec},
    {"discard", &handlers::discard},
    {"watch", &handlers::watch},
    {"unwatch", &handlers::unwatch},
    {"subscribe", &handlers::subscribe},
    {"psubscribe", &handlers::subscribe},
    {"unsubscribe", &handlers::unsubscribe},
    {"punsubscribe", &handlers::unsubscribe},
    {"ssubscribe", &handlers::subscribe},
    {"sunsubscribe", &handlers::unsubscribe},
    {"monitor", &handlers::monitor},
    {"pubsub", &handlers::pubsub},
    {"hello", &handlers::hello},
    {"auth", &handlers::auth},
    {"acl", &handlers::acl},
    {"select", &handlers::select},
    {"quit", &handlers::quit},
    {"reset", &handlers::reset},
    {"client", &handlers::client},
    {"command", &handlers::command},
    {"config", &handlers::config},
    {"info", &handlers::info},
    {"role", &handlers::role},
    {"save", &handlers::save},
    {"bgsave", &handlers::save},
    {"lastsave", &handlers::save},
    {"bgrewriteaof", &handlers::save},
    {"raftsnapshot", &handlers::save},
    {"wait", &handlers::wait},
    {"slowlog", &handlers::slow_log},
    {"latency", &handlers::latency},
    {"sentinel", &handlers::sentinel},
    {"raftaddpeer", &handlers::raft},
    {"raftremovepeer", &handlers::raft},
    {"raftpeers", &handlers::raft},
    {"raftleader", &handlers::raft},
    {"raftstate", &handlers::raft},
    {"raftstats", &handlers::raft},
    {"cluster", &handlers::refuse_to},
    {"replicaof", &handlers::refuse_to},
    {"slaveof", &handlers::refuse_to},
    {"shutdown", &handlers::refuse_to},
    {"debug", &handlers::refuse_to},
    {"module", &handlers::refuse_to},
    {"sync", &handlers::refuse_to},
    {"psync", &handlers::refuse_to},
    {"migrate", &handlers::refuse_to},
};
static_assert(std::ranges::equal(all_handlers, session_rows::all, {}, &Handler::name, &SessionCommand::name),
              "each row of table/session_commands.hpp needs its handler here, at the same position");

[[noreturn]] void refuse_unknown_command(const Words& words) {
  std::string arguments;
  for (std::size_t i = 1; i < words.size() && arguments.size() < 128; ++i)
    arguments += fmt::format("'{}' ", words[i].substr(0, 128));
  refuse(fmt::format("ERR unknown command '{}', with args beginning with: {}", words[0].substr(0, 128), arguments));
}

}  // namespace

Session::Session(std::shared_ptr<Server> of_server, AsioStream client)
    : server(std::move(of_server)),
      connection(std::move(client), server->counts, server->idle_max(), [this] { subscriber.deliver_messages(); }),
      listing(*server, connection),
      sign_in(*server, connection, listing, [this](const User& rights) { return subscriber.is_allowed_by(rights); }),
      subscriber(*server, connection, sign_in),
      tracker(*server, connection, listing, sign_in),
      transaction(*server, connection, listing),
      runner(*server, connection, listing, sign_in, subscriber, tracker, transaction),
      blocked(*server, connection, listing, sign_in, runner, [this] { note_state(); }) {}

Session::~Session() {
  if (connection.mailbox()) connection.mailbox()->close();
  subscriber.unsubscribe_all();
  tracker.turn_off();
}

void Session::start() {
  connection.start(weak_from_this());
  listing.start([weak = weak_from_this(), executor = connection.executor()](bool fails) {
    const auto self = weak.lock();
    if (!self || !self->blocked.is_waiting()) return false;
    asio::post(executor, [self, fails] { self->blocked.unblock(fails); });
    return true;
  });
  sign_in.start();
  runner.start();
}

asio::awaitable<void> Session::run() {
  start();
  while (connection.is_open()) {
    co_await answer_all();
    co_await connection.receive(subscriber.is_subscribed() || subscriber.count(Channel::monitor) > 0);
  }
  connection.mailbox()->seal();
  co_await connection.finish_sending();
  connection.stream().finish_writing();
}

asio::awaitable<void> Session::answer_all() {
  constexpr ParserLimits of_strangers{.words_max = 10, .word_bytes_max = 16 * 1024};
  Words words;
  connection.count_input();
  if (tracker.is_on()) {  // the client learns of earlier changes before it gets the next reply
    co_await subscriber.catch_up(server->tracking.feed());
    subscriber.deliver_messages();
  }
  while (connection.is_open()) {
    bool complete = false;
    std::string violation;
    try {
      complete = connection.read_command(sign_in.is_authenticated() ? ParserLimits() : of_strangers, words);
    } catch (const Refusal& refusal) {
      violation = refusal.text;
    }
    if (!violation.empty()) {
      co_await runner.run_group();
      connection.refuse(violation);
      connection.close();
    }
    if (!complete) break;
    if (words.empty()) {
      sign_in.count_stranger();
      continue;
    }
    connection.count_command(words);
    server->commands.fetch_add(1, std::memory_order_relaxed);
    const Command* const command = server->table->find(words[0]);
    if (runner.has_group() && !runner.group_takes(command)) co_await runner.run_group();
    if (!runner.has_group() && !sign_in.refresh_user()) break;  // the commands before this one may have waited for long
    if (belongs_to_group(command, words)) {
      listing.note(command->name.c_str());
      runner.announce(words);
      runner.add_to_group(*command, words);
    } else {
      co_await runner.run_group();
      co_await answer(command, words);
      if (tracker.is_on()) subscriber.deliver_messages();
      connection.advance_skip();
    }
    if (connection.is_full()) co_await connection.finish_sending();
  }
  co_await runner.run_group();
  connection.forget_commands(words);
  note_state();
}

bool Session::belongs_to_group(const Command* command, const Words& words) const {
  return command != nullptr && command->accepts(words.size()) && !waits(*command, words) && !transaction.is_open() &&
         sign_in.is_authenticated() && command->name != std::string_view("select") && !subscriber.only_listens() &&
         connection.replies() != Connection::Replies::skip && !server->is_paused() && !sign_in.objection(words);
}

asio::awaitable<void> Session::answer(const Command* command, const Words& words) {
  const SessionCommand* const own = find_session_command(words[0]);
  const Description* const known = describe(words);
  listing.note(known != nullptr ? known->name.c_str() : command != nullptr ? command->name.c_str() : "unknown");
  if (!admit(command, own, words)) co_return;
  if (transaction.is_open() && (own == nullptr || (own->when & session_rows::at_once) == 0))
    co_return transaction.queue(words);
  if (server->is_paused()) {
    const bool writes = is(words[0], "EXEC") ? transaction.may_write() : server->may_write(words);
    co_await blocked.wait_while_paused(writes);
    if (!connection.is_open() || !admit(command, own, words)) co_return;
  }
  if (own == nullptr) runner.announce(words);
  if (own != nullptr) {
    co_await run_own(*own, words);
  } else if (subscriber.only_listens()) {  // check() allows only PING
    Writer out;
    write_all(out, Words{"pong", words.size() > 1 ? words[1] : ""});
    connection.append(out);
  } else if (command == nullptr) {
    co_await handlers::call_other(*this, words);
  } else if (waits(*command, words)) {
    co_await blocked.run(*command, words);
    // It is not slow because it waits.
    listing.record(command->name, words, Clock::duration(), connection.has_failed());
  } else {
    runner.add_to_group(*command, words);
    co_await runner.run_group();
  }
}

/// Returns whether the command may run, given the user's current rights. If not, the client gets a refusal, or is
/// disconnected.
bool Session::admit(const Command* command, const SessionCommand* own, const Words& words) {
  if (!connection.is_open() || !sign_in.refresh_user()) return false;
  sign_in.count_stranger();
  try {
    check(command, own, words);
    return connection.is_open();
  } catch (const Refusal& refusal) {
    reject(words, refusal.text);
    return false;
  }
}

void Session::check(const Command* command, const SessionCommand* own, const Words& words) const {
  const std::string name = lower(words[0]);
  const unsigned when = own != nullptr ? own->when : session_rows::outside;
  if (!sign_in.is_authenticated() && (when & session_rows::for_strangers) == 0) throw Refusal{sign_in.refusal()};
  if (command == nullptr && own == nullptr) {
    if (server->other_command(name) == nullptr) refuse_unknown_command(words);
    if (transaction.is_open())
      throw Refusal{fmt::format("ERR '{}' is not a Redis command, so it cannot be used in MULTI", name)};
  } else if (!fits(words.size(), own != nullptr ? own->arity : command->arity)) {
    throw Refusal{fmt::format("ERR wrong number of arguments for '{}' command", name)};
  }
  if ((when & session_rows::has_subcommands) != 0 ||
      (transaction.is_open() && words.size() > 1 && command != nullptr && !command->subcommands.empty()))
    subcommand_of(name, Args(std::span(words).subspan(1)));
  if (const auto objection = sign_in.objection(words)) throw Refusal{"NOPERM " + *objection};
  if (subscriber.only_listens() && name != "ping" && (when & session_rows::while_subscribed) == 0) {
    throw Refusal{
        fmt::format("ERR Can't execute '{}': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed "
                    "in this context",
                    name)};
  }
}

void Session::reject(const Words& words, const std::string& why) {
  if (!transaction.is_open()) tracker.forget_caching();
  listing.count_rejection();
  transaction.mark_aborted();
  if (!transaction.is_open() || !is(words[0], "EXEC")) return connection.refuse(why);
  transaction.end();
  connection.refuse("EXECABORT Transaction discarded because of: " + why.substr(why.starts_with("ERR ") ? 4 : 0));
}

asio::awaitable<void> Session::run_own(const SessionCommand& own, const Words& words) {
  const Clock::time_point begin = Clock::now();
  const Handler& handler = all_handlers[&own - std::begin(session_rows::all)];
  connection.forget_failure();
  try {
    Writer out;
    if ((own.when & session_rows::has_subcommands) != 0 && is(words[1], "HELP")) {
      write_help(out, lower(words[0]));
    } else if (const auto* const immediate = std::get_if<Handler::Immediate>(&handler.run)) {
      (*immediate)(*this, words, out);
    } else {
      const Handler::Waiting waiting = std::get<Handler::Waiting>(handler.run);
      co_await waiting(*this, words);
    }
    if (out.size() > 1) connection.append(out);
  } catch (const Refusal& refusal) {
    connection.refuse(refusal.text);
  } catch (const std::length_error& limit) {
    connection.refuse(fmt::format("ERR {}", limit.what()));
  }
  runner.announce(words);  // MONITOR shows EXEC after its commands, and none of these commands reads keys
  const Clock::duration time = Clock::now() - begin;
  listing.record(describe(words)->name, words, time, connection.has_failed());
  if (runner.uses_up_turn(time)) co_await connection.sleep_until(Clock::now());
}

void Session::note_state() {
  Server::Activity& now = listing.activity();
  now.at = local_time();
  now.database = runner.database();
  now.protocol = connection.protocol();
  for (unsigned char kind = 0; kind < Channel::kinds; ++kind)
    now.channels[kind] = subscriber.count(Channel::Kind(kind));
  now.input_bytes = connection.input_bytes();
  now.redirect = tracker.redirect();
  now.queued = transaction.is_open() ? static_cast<long>(transaction.size()) : -1;
}

}  // namespace flotilla::redis
