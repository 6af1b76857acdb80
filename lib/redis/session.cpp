#include "redis/session.hpp"

#include <algorithm>
#include <thread>
#include <utility>

#include <fmt/format.h>

#include "access.hpp"
#include "flotilla/call_json.hpp"
#include "redis/text.hpp"

namespace flotilla::redis {
namespace {

constexpr std::size_t read_bytes = 64 * 1024;
/// Commands that share a log entry or a read transaction.
constexpr std::size_t group_max = 256;
constexpr std::size_t group_bytes_max = 256 * 1024;
/// Larger replies are sent before more are read.
constexpr std::size_t out_bytes_max = 1 << 20;
/// How long a client without the password is tolerated.
constexpr std::chrono::seconds sign_in_time{10};

// The calls are initiated in functions of their own, because GCC 12 cannot compile their lambdas in co_await expressions.

/// Starts an operation that completes on this thread, but not before this function returns. So the coroutine goes on
/// within the completion. If the thread has ended, the coroutine is destroyed with its executor.
template <class Value, class Start>
auto initiate_here(Start start, const asio::any_io_executor& executor) {
  return asio::async_initiate<const asio::use_awaitable_t<>&, void(Value)>(
      [](auto handler, Start begin, const asio::any_io_executor& thread) {
        const auto kept = std::make_shared<decltype(handler)>(std::move(handler));
        begin([kept, thread, id = std::this_thread::get_id()](Value value) {
          if (id == std::this_thread::get_id()) return std::move(*kept)(std::move(value));
          asio::post(thread, [kept, value = std::move(value)]() mutable { std::move (*kept)(std::move(value)); });
        });
      },
      asio::use_awaitable, std::move(start), executor);
}

auto async_receive(AsioStream& client) {
  return initiate_here<Result<Bytes>>([&client](auto done) { client.stream().async_read(read_bytes, std::move(done)); },
                                      client.get_executor());
}

auto async_write(SharedCalls& calls, unsigned database, const Group& group, const asio::any_io_executor& thread) {
  return initiate_here<Result<Bytes>>(
      [&calls, database, &group](auto done) { calls.write(database, group, std::move(done)); }, thread);
}

auto async_reach(SharedCalls& calls, const asio::any_io_executor& thread) {
  return initiate_here<Result<void>>([&calls](auto done) { calls.barrier(std::move(done)); }, thread);
}

auto async_run(DB& db, std::string_view name, std::span<const std::string_view> arguments) {
  return detail::initiate<Result<Bytes>>(
      [&db, name, arguments](auto done) {
        db.command(name, arguments, [done](Result<Bytes> result) { done(std::move(result)); });
      },
      asio::use_awaitable);
}

/// A command of the application may throw anything.
void run_read(const Command& command, Call& call) {
  const std::size_t begin = call.out.size();
  try {
    run(command, call);
  } catch (const std::exception& thrown) {
    call.out.cut(begin);
    call.out.error(fmt::format("ERR the command {} threw an exception: {}", command.name, thrown.what()));
  }
}

bool is_temporary(const Error& error) {
  return error == Errc::no_leader || error == Errc::overloaded || error == Errc::timeout ||
         error == Errc::shutting_down || error == Errc::diverged;
}

bool lacks_space(const Error& error) {
  return error == Errc::map_full || error == Errc::disk_full;
}

}  // namespace

std::string text_of(const Error& error) {
  const std::string& message = error.message();
  if (is_unknown(error)) return fmt::format("UNKNOWN the command may have taken effect: {}", message);
  if (lacks_space(error)) return fmt::format("OOM {}", message);
  return fmt::format("{} {}", is_temporary(error) ? "TRYAGAIN" : "ERR", message);
}

Session::Session(std::shared_ptr<Server> server, AsioStream client)
    : server_(std::move(server)), db_(server_->db), client_(std::move(client)), wake_(client_.get_executor()) {
  authenticated_ = server_->options.password.empty();
}

Session::~Session() {
  unsubscribe_all();
  server_->remove(id_);
}

asio::awaitable<void> Session::run() {
  const std::weak_ptr<Session> weak = weak_from_this();
  const auto executor = client_.get_executor();
  Server::Client known{.address = client_.stream().remote(), .since = local_time(), .activity = activity_};
  if (server_->options.password.empty() && !is_this_machine(known.address)) {
    refuse("DENIED other machines need a password, and this member has none: set redis::Options::password");
    open_ = false;
  }
  known.close = [weak, executor] {
    asio::post(executor, [weak] {
      if (const auto self = weak.lock()) self->client_.close();
    });
  };
  known.unblock = [weak, executor](bool fails) {
    const auto self = weak.lock();
    if (!self || !self->waiting_) return false;
    asio::post(executor, [self, fails] { self->unblock(fails); });
    return true;
  };
  id_ = server_->add(std::move(known));
  shared_ = &server_->shared_calls(executor);
  asio::steady_timer patience(executor);
  if (!authenticated_) {  // strangers must not keep the places of others
    patience.expires_after(sign_in_time);
    patience.async_wait([weak](const boost::system::error_code& error) {
      const auto self = weak.lock();
      if (self && !error && !self->authenticated_) self->client_.close();
    });
  }
  while (open_) {
    co_await answer_all();
    send();
    if (open_) co_await receive();
  }
  co_await finish_sending();
  client_.stream().finish_writing();
}

asio::awaitable<void> Session::receive() {
  if (is_subscribed()) listen();
  while (listening_ && arrived_.empty()) {
    if (pushed_.empty()) {
      co_await sleep_until(std::chrono::steady_clock::time_point::max());
    } else {
      out_ += std::exchange(pushed_, {});
      co_await finish_sending();
    }
  }
  if (!arrived_.empty()) {
    in_ += std::exchange(arrived_, {});
    co_return;
  }
  open_ = open_ && !ended_;
  if (!open_) co_return;
  Result<Bytes> bytes = co_await async_receive(client_);
  if (!bytes || bytes->empty()) {
    open_ = false;
  } else if (in_.empty()) {
    in_ = std::move(*bytes);
  } else {
    in_ += *bytes;
  }
}

/// Returns at once. What is written in the meantime follows.
void Session::send() {
  if (sending_ || out_.empty()) return;
  sending_ = true;
  client_.stream().async_write(std::exchange(out_, {}), [weak = weak_from_this()](const Result<void>& sent) {
    const auto self = weak.lock();
    if (!self) return;
    self->sending_ = false;
    if (!sent) {
      self->broken_ = true;
      self->out_.clear();
    }
    self->send();
    if (!self->sending_ && self->finishing_) self->wake_.cancel();
  });
}

/// Waits until the system has accepted everything.
asio::awaitable<void> Session::finish_sending() {
  send();
  finishing_ = true;
  // Some clients send a whole pipeline before they read any reply. So the member must go on to read.
  if (sending_) co_await sleep_until(std::chrono::steady_clock::now() + std::chrono::milliseconds(20));
  while (sending_) {
    listen();
    co_await sleep_until(std::chrono::steady_clock::time_point::max());
  }
  finishing_ = false;
  open_ = open_ && !broken_;
}

asio::awaitable<void> Session::answer_all() {
  constexpr ParserLimits of_strangers{.words_max = 10, .word_bytes_max = 16 * 1024};
  constexpr std::size_t in_bytes_kept = 1 << 20;
  std::size_t at = 0;
  Words words;
  while (open_) {
    bool complete = false;
    std::string violation;
    try {
      complete = parser_.read(in_, at, authenticated_ ? ParserLimits() : of_strangers, words);
    } catch (const Refusal& refusal) {
      violation = refusal.text;
    }
    if (!violation.empty()) {
      co_await run_group();
      refuse(violation);
      open_ = false;
    }
    if (!complete) break;
    if (words.empty()) continue;
    server_->commands.fetch_add(1, std::memory_order_relaxed);
    const Command* const command = server_->table->find(words[0]);
    if (belongs_to_group(command, words.size()) && !waits(*command, words)) {
      const bool fits = group_.size() < group_max && group_.bytes() < group_bytes_max;
      if (!fits || !group_.takes(*command)) co_await run_group();
      note(command->name.c_str());
      group_.add(*command, words);
    } else {
      co_await run_group();
      co_await answer(command, words);
    }
    if (out_.size() > out_bytes_max) co_await finish_sending();
  }
  co_await run_group();
  note_state();
  in_.erase(0, at);
  if (in_.empty() && in_.capacity() > in_bytes_kept) std::string().swap(in_);
  parser_.forget();
}

bool Session::belongs_to_group(const Command* command, std::size_t words) const {
  return command != nullptr && command->accepts(words) && !in_transaction_ && authenticated_ &&
         command->name != "select" && command->name != "publish" && !(is_subscribed() && protocol_ == 2);
}

asio::awaitable<void> Session::answer(const Command* command, const Words& words) {
  const std::string name = lower(words[0]);
  const auto own = own_commands().find(name);
  note(own != own_commands().end() ? own->first.data() : command != nullptr ? command->name.c_str() : "unknown");
  if (!authenticated_ && name != "auth" && name != "hello" && name != "quit" && name != "reset") {
    refuse("NOAUTH Authentication required.");
  } else if (is_subscribed() && protocol_ == 2 && name != "ping" &&
             (own == own_commands().end() || (own->second.when & Own::while_subscribed) == 0)) {
    refuse(
        fmt::format("ERR Can't execute '{}': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed "
                    "in this context",
                    name));
  } else if (is_subscribed() && protocol_ == 2 && name == "ping") {
    Writer out;
    out.array(2);
    out.bulk("pong");
    out.bulk(words.size() > 1 ? words[1] : "");
    append(out);
  } else if (own != own_commands().end() && (!in_transaction_ || (own->second.when & Own::at_once) != 0)) {
    if (!fits(words.size(), own->second.arity) && in_transaction_ && name == "exec") {
      end_transaction();
      refuse("EXECABORT Transaction discarded because of: wrong number of arguments for 'exec' command");
    } else if (!fits(words.size(), own->second.arity)) {
      refuse(fmt::format("ERR wrong number of arguments for '{}' command", name));
    } else {
      co_await (this->*own->second.run)(words);
    }
  } else if (in_transaction_) {
    queue(words);
  } else if (command == nullptr) {
    co_await call_other(words);
  } else if (!command->accepts(words.size())) {
    refuse(fmt::format("ERR wrong number of arguments for '{}' command", name));
  } else if (waits(*command, words)) {
    co_await run_blocking(*command, words);
  } else {
    group_.add(*command, words);
    co_await run_group();
  }
}

/// For CLIENT LIST.
void Session::note_state() {
  Server::Activity& now = *activity_;
  now.at = local_time();
  now.database = database_;
  now.protocol = protocol_;
  now.channels = channels_.size();
  now.patterns = patterns_.size();
  now.queued = in_transaction_ ? static_cast<long>(transaction_.size()) : -1;
}

void Session::refuse(std::string_view text) {
  Writer out;
  out.error(text);
  append(out);
}

void Session::status(std::string_view text) {
  Writer out;
  out.status(text);
  append(out);
}

// --- Commands for the database

asio::awaitable<void> Session::run_group() {
  if (group_.empty()) co_return;
  const bool wrote = group_.writes() > 0 && co_await run_writes();
  // This member has everything that was acknowledged before the client sent its own writes.
  if (group_.writes() < group_.size()) co_await run_reads(wrote);
  group_.clear();
}

/// Runs the commands after the last write. `seen`: the database is new enough.
asio::awaitable<void> Session::run_reads(bool seen) {
  const std::size_t first = group_.writes();
  if (!seen && group_.reads() && server_->options.reads == Consistency::linearizable) {
    const Result<void> reached = co_await async_reach(*shared_, client_.get_executor());
    if (!reached) {
      for (std::size_t i = first; i < group_.size(); ++i) refuse(text_of(reached.error()));
      co_return;
    }
  }
  for (std::size_t next = first; next < group_.size();) {
    Writer out;
    bool met_due = false;
    if (const ReadResult txn = db_.read(); !txn) {
      out.error(text_of(txn.error()));
      ++next;
    } else {
      Space space(*txn, database_);
      for (; next < group_.size() && !met_due && out.size() < out_bytes_max; ++next) {
        const std::size_t begin = out.size();
        const Args args(group_.words(next).subspan(1));
        Context context{.table = *server_->table};
        Call call{.space = space, .args = args, .out = out, .read = &*txn, .context = &context};
        run_read(group_.command(next), call);
        if (!space.met_due()) continue;
        out.cut(begin);
        met_due = true;
      }
    }
    append(out);
    if (out_.size() > out_bytes_max) co_await finish_sending();
    // Only the log's time decides whether a key has expired.
    if (met_due) co_await run_alone(group_.command(next - 1), group_.words(next - 1));
  }
}

/// Returns whether they took effect.
asio::awaitable<bool> Session::run_writes() {
  if (const auto why =
          server_->unable()) {  // the command would take effect, but this member would not learn its result
    refuse(text_of(*why));
    open_ = false;  // the client finds another member
    co_return false;
  }
  const Result<Bytes> replies = co_await async_write(*shared_, database_, group_, client_.get_executor());
  if (replies) {
    for (std::size_t i = 0; i < group_.writes(); ++i) note_written(group_.words(i));
    if (!written_.empty()) co_await let_waiters_go_first();
    append(*replies);
  } else if (is_unknown(replies.error()) || is_temporary(replies.error()) || lacks_space(replies.error())) {
    for (std::size_t i = 0; i < group_.writes(); ++i) refuse(text_of(replies.error()));
  } else {  // Nothing took effect. One of the commands may be the reason, perhaps one of another client.
    for (std::size_t i = 0; i < group_.writes(); ++i) co_await run_alone(group_.command(i), group_.words(i));
  }
  co_return replies.has_value();
}

asio::awaitable<void> Session::run_alone(const Command& command, std::span<const std::string_view> words) {
  Entry entry(database_);
  entry.add(words);
  const Result<Bytes> replies = co_await run_entry(entry, command.entry);
  replies ? append(*replies) : refuse(text_of(replies.error()));
}

asio::awaitable<Result<Bytes>> Session::run_entry(const Entry& entry, std::string_view command) {
  const auto arguments = entry.arguments();
  Result<Bytes> result = co_await async_run(db_, command, arguments);
  if (result) result = whole_replies(db_, std::move(*result));
  co_return result;
}

/// Calls a command that the application has registered in the database itself.
asio::awaitable<void> Session::call_other(const Words& words) {
  const std::string name = lower(words[0]);
  const std::vector<CommandInfo>& all = db_.commands();
  const auto known =
      std::find_if(all.begin(), all.end(), [&](const CommandInfo& info) { return lower(info.name) == name; });
  if (known == all.end() || name.starts_with(common_entry)) {
    std::string arguments;
    for (std::size_t i = 1; i < words.size() && arguments.size() < 128; ++i)
      arguments += fmt::format("'{}' ", words[i].substr(0, 128));
    refuse(fmt::format("ERR unknown command '{}', with args beginning with: {}", words[0].substr(0, 128), arguments));
    co_return;
  }
  std::vector<std::string> typed;
  Words arguments(words.begin() + 1, words.end());
  if (known->types) {
    for (const std::string_view word : arguments) typed.push_back(typed_argument(word));
    arguments.assign(typed.begin(), typed.end());
  }
  const Result<Bytes> result = co_await async_run(db_, known->name, arguments);
  if (!result) {
    refuse(text_of(result.error()));
    co_return;
  }
  Writer out;
  out.bulk(known->types ? json_result(*result, true) : *result);
  append(out);
}

}  // namespace flotilla::redis

namespace flotilla {

Result<void> redis::serve(DB& db, const Commands& commands, Options options) {
  if (db.status().listen.empty()) {
    return tl::unexpected(Error(Errc::invalid_argument, "the database has no port: set Options::listen"));
  }
  const std::vector<CommandInfo>& all = db.commands();
  if (std::none_of(all.begin(), all.end(), [](const CommandInfo& info) { return info.name == common_entry; })) {
    return tl::unexpected(
        Error(Errc::invalid_argument, "the database lacks the Redis commands: open it with commands.for_database()"));
  }
  const auto server = std::make_shared<Server>(db, commands.table(), std::move(options));
  const auto handler = [server](Stream stream) {
    AsioStream client(std::move(stream));
    const auto thread = client.get_executor();
    const auto session = std::make_shared<Session>(server, std::move(client));
    boost::asio::co_spawn(
        thread, [session] { return session->run(); }, boost::asio::detached);
  };
  // Most clients begin with a list. Others are silent at first, or type a line.
  if (auto lists = db.streams().peeked_service("*", handler); !lists) return lists;
  return db.streams().default_service(handler);
}

}  // namespace flotilla
