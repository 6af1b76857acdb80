#include "redis/server/session.hpp"

#include <algorithm>
#include <thread>
#include <utility>

#include <fmt/format.h>

#include "common/access.hpp"
#include "redis/resp/limit.hpp"
#include "redis/resp/text.hpp"
#include "redis/table/catalogue.hpp"
#include "redis/table/scripts.hpp"

namespace flotilla::redis {
namespace {

constexpr std::size_t read_bytes = 64 * 1024;
/// Commands that share a log entry or a read transaction.
constexpr std::size_t group_max = 256;
constexpr std::size_t group_bytes_max = 256 * 1024;
/// Larger replies are sent before more are read.
constexpr std::size_t out_bytes_max = 1 << 20;
/// After reads that have spent so much, or have taken so long, other clients of the thread get their turn.
constexpr std::uint64_t turn_bytes_max = 16 << 20;
constexpr std::chrono::milliseconds turn_time_max{10};
/// A command with more words counts as held memory while it runs, because it may wait for each of them as a key.
constexpr std::size_t uncounted_words_max = 64;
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

auto async_write(SharedCalls& calls, unsigned database, const std::string& caller, const Group& group,
                 const asio::any_io_executor& thread) {
  return initiate_here<Result<Bytes>>(
      [&calls, database, &caller, &group](auto done) { calls.write(database, caller, group, std::move(done)); },
      thread);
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
  const unsigned database = call.space.selected();
  const auto stop = [&](std::string_view why) {
    call.space.select(database);  // a script may have selected another one
    call.out.cut(begin);
    call.out.error(fmt::format("ERR {}", why));
  };
  const auto threw = [&](std::string_view what) {
    stop(fmt::format("the command {} threw an exception: {}", command.name, what));
  };
  try {
    run(command, call);
  } catch (const LimitReached& limit) {
    stop(limit.what());
  } catch (const Exceeded& exceeded) {
    stop(exceeded.what());
  } catch (const std::exception& thrown) {
    threw(thrown.what());
  } catch (...) {
    threw("something that is not a std::exception");
  }
}

bool is_temporary(const Error& error) {
  return error == Errc::no_leader || error == Errc::overloaded || error == Errc::timeout ||
         error == Errc::shutting_down || error == Errc::diverged || error == Errc::stopped ||
         error == Errc::proposal_dropped;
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
  if (mailbox_) mailbox_->close();
  unsubscribe_all();
  stop_tracking();
  server_->remove(id_);
}

asio::awaitable<void> Session::run() {
  const std::weak_ptr<Session> weak = weak_from_this();
  const auto executor = client_.get_executor();
  Server::Client known{.address = client_.stream().remote(), .since = local_time(), .activity = activity_};
  if (server_->options.password.empty() && !is_this_machine(known.address)) {
    refuse(
        "DENIED this member has no password, so it serves only loopback clients: set --redis-password or "
        "redis::Options::password");
    open_ = false;
  }
  known.mailbox = mailbox_ = std::make_shared<Mailbox>(client_.stream(), [weak, executor] {
    asio::post(executor, [weak] {
      if (const auto self = weak.lock()) self->hear_bell();
    });
  });
  detail::on_expulsion(client_.stream(), [weak] {
    if (const auto self = weak.lock()) self->mailbox_->expel();
  });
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
    detail::set_stranger(client_.stream(), true);
    patience.expires_after(sign_in_time);
    patience.async_wait([weak](const boost::system::error_code& error) {
      const auto self = weak.lock();
      if (self && !error && !self->authenticated_) self->mailbox_->expel();
    });
  }
  while (open_) {
    co_await answer_all();
    resting_ = open_;
    send();
    if (open_) co_await receive();
    resting_ = false;
  }
  mailbox_->seal();
  co_await finish_sending();
  client_.stream().finish_writing();
}

asio::awaitable<void> Session::receive() {
  while (listening_ && arrived_.empty()) co_await sleep_until(Clock::time_point::max());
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
  if (resting_ && !sending_) take_mail();
  if (broken_) std::string().swap(out_);
  mailbox_->hold(Held::replies, sending_bytes_ + out_.size());
  if (sending_ || out_.empty()) return;
  sending_bytes_ = out_.size();
  sending_ = true;
  client_.stream().async_write(std::exchange(out_, {}), [weak = weak_from_this()](const Result<void>& sent) {
    const auto self = weak.lock();
    if (!self) return;
    self->sending_ = false;
    self->sending_bytes_ = 0;
    if (!sent) self->broken_ = true;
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
  std::size_t at = 0;
  Words words;
  count_input();
  if (tracking_) {  // the client learns of earlier changes before it gets the next reply
    co_await catch_up(server_->tracking.feed());
    take_mail();
  }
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
    if (words.empty()) {
      count_stranger();
      continue;
    }
    if (parser_.holds_words()) count_input();
    if (words.size() > uncounted_words_max) mailbox_->hold(Held::words, words.capacity() * indexed_bytes(""));
    server_->commands.fetch_add(1, std::memory_order_relaxed);
    const Command* const command = server_->table->find(words[0]);
    const bool fits = group_.size() < group_max && group_.bytes() < group_bytes_max;
    if (!group_.empty() && (!fits || command == nullptr || !group_.takes(*command))) co_await run_group();
    if (group_.empty() && !refresh_user()) break;  // the commands before this one may have waited for long
    if (belongs_to_group(command, words)) {
      note(command->name.c_str());
      announce(words);
      group_.add(*command, words);
    } else {
      co_await run_group();
      co_await answer(command, words);
      if (replies_ == Replies::skip) replies_ = Replies::on;
      if (replies_ == Replies::skip_next) replies_ = Replies::skip;
    }
    if (out_.size() > out_bytes_max) co_await finish_sending();
  }
  co_await run_group();
  in_.erase(0, at);
  note_state();
  if (in_.size() < in_.capacity() / 4) in_.shrink_to_fit();
  parser_.forget();
  count_input();
  if (words.capacity() > uncounted_words_max) mailbox_->hold(Held::words, 0);
}

bool Session::belongs_to_group(const Command* command, const Words& words) const {
  return command != nullptr && command->accepts(words.size()) && !waits(*command, words) && !in_transaction_ &&
         authenticated_ && command->name != std::string_view("select") && !only_listens() &&
         replies_ != Replies::skip && !server_->is_paused() &&
         !(user_ && user_->rights.objection(words, *server_->table));
}

asio::awaitable<void> Session::answer(const Command* command, const Words& words) {
  const Own* const own = find_own(words[0]);
  const Description* const known = describe(words);
  note(known != nullptr ? known->name.c_str() : command != nullptr ? command->name.c_str() : "unknown");
  if (!admit(command, own, words)) co_return;
  if (in_transaction_ && (own == nullptr || (own->when & Own::at_once) == 0)) co_return queue(words);
  if (server_->is_paused()) {
    co_await sit_out_pause(words);
    if (!open_ || !admit(command, own, words)) co_return;
  }
  if (own == nullptr) announce(words);
  if (own != nullptr) {
    co_await run_own(*own, words);
  } else if (only_listens()) {  // check() allows only PING
    Writer out;
    write_all(out, Words{"pong", words.size() > 1 ? words[1] : ""});
    append(out);
  } else if (command == nullptr) {
    co_await call_other(words);
  } else if (waits(*command, words)) {
    co_await run_blocking(*command, words);
    record(command->name, words, Clock::duration(), failed_);  // it is not slow because it waits
  } else {
    group_.add(*command, words);
    co_await run_group();
  }
}

asio::awaitable<void> Session::run_own(const Own& own, const Words& words) {
  const Clock::time_point begin = Clock::now();
  failed_ = false;
  try {
    Writer out;
    if ((own.when & Own::has_subcommands) != 0 && is(words[1], "HELP")) {
      write_help(out, lower(words[0]));
    } else if (const auto* const immediate = std::get_if<Own::Immediate>(&own.run)) {
      (this->**immediate)(words, out);
    } else {
      const Own::Waiting waiting = std::get<Own::Waiting>(own.run);
      co_await (this->*waiting)(words);
    }
    if (out.size() > 1) append(out);
  } catch (const Refusal& refusal) {
    refuse(refusal.text);
  } catch (const std::length_error& limit) {
    refuse(fmt::format("ERR {}", limit.what()));
  }
  announce(words);  // MONITOR shows EXEC after its commands, and none of these commands reads keys
  const Clock::duration time = Clock::now() - begin;
  record(describe(words)->name, words, time, failed_);
  turn_time_ += time;
  if (turn_time_ <= turn_time_max) co_return;
  turn_time_ = {};
  co_await sleep_until(Clock::now());
}

/// For CLIENT LIST.
void Session::note_state() {
  Server::Activity& now = *activity_;
  now.at = local_time();
  now.database = database_;
  now.protocol = protocol_;
  for (std::size_t kind = 0; kind < channels_.size(); ++kind) now.channels[kind] = channels_[kind].size();
  now.input_bytes = in_.size();
  now.redirect = tracking_ ? static_cast<std::int64_t>(tracking_->redirect) : -1;
  now.queued = in_transaction_ ? static_cast<long>(transaction_.size()) : -1;
}

void Session::append(char form, std::string_view reply) {
  failed_ = reply.starts_with('-');
  if (failed_) server_->counts.count_error(reply);
  if (replies_ != Replies::on || broken_) return;
  if (out_.size() + reply.size() > out_bytes_max) {  // many replies may follow before the next send()
    mailbox_->hold(Held::replies, sending_bytes_ + out_.size() + reply.size());
    broken_ = mailbox_->is_expelled();
  }
  if (!broken_) convert(form, reply, protocol_, out_);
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

asio::awaitable<void> Session::see_all_writes() {
  const Result<void> reached = co_await async_reach(*shared_, client_.get_executor());
  if (!reached) throw Refusal{text_of(reached.error())};
}

asio::awaitable<Bytes> Session::run_or_refuse(std::string_view command, const Words& arguments) {
  Result<Bytes> result = co_await async_run(db_, command, arguments);
  if (!result) throw Refusal{text_of(result.error())};
  co_return std::move(*result);
}

asio::awaitable<void> Session::run_group() {
  if (group_.empty()) co_return;
  const bool wrote = group_.writes() > 0 && co_await run_writes();
  // This member has everything that was acknowledged before the client sent its own writes.
  if (group_.writes() < group_.size()) co_await run_reads(group_.writes(), group_.size(), wrote);
  group_.clear();
  rights_changed_ = false;
}

/// Runs the commands of the group from `first` to before `last`. `seen`: the database is new enough.
asio::awaitable<void> Session::run_reads(std::size_t first, std::size_t last, bool seen) {
  if (!seen && group_.reads() && server_->options.reads == Consistency::linearizable) {
    const Result<void> reached = co_await async_reach(*shared_, client_.get_executor());
    if (!reached) {
      for (std::size_t i = first; i < last; ++i) refuse(text_of(reached.error()));
      co_return;
    }
  }
  for (std::size_t next = first; next < last && !broken_ && refresh_user();) {
    bool met_due = false;
    bool yields = false;
    if (const ReadResult txn = db_.read(); !txn) {
      refuse(text_of(txn.error()));
      ++next;
    } else {
      Space space(*txn, database_);
      Writer out;
      for (Clock::time_point begin = Clock::now(); next < last && !met_due && !yields && out_.size() <= out_bytes_max;
           ++next) {
        // The user's rights may have changed while the group waited.
        if (const auto objection = rights_changed_ && user_
                                       ? user_->rights.objection(group_.words(next), *server_->table)
                                       : std::nullopt) {
          refuse("NOPERM " + *objection);
          continue;
        }
        const Args args(group_.words(next).subspan(1));
        Context context{.table = *server_->table, .user = user_ ? &user_->rights : nullptr};
        Call call{.space = space, .args = args, .out = out, .read = &*txn, .context = &context};
        run_read(group_.command(next), call);
        // After an error, the transaction finds nothing. The next command gets a new one.
        if (txn->error()) {
          refuse(text_of(*txn->error()));
          ++next;
          break;
        }
        met_due = space.met_due();
        const Clock::time_point end = Clock::now();
        turn_time_ += end - begin;
        yields = space.spent() > turn_bytes_max || turn_time_ > turn_time_max;
        if (!met_due)
          finish(group_.command(next), group_.words(next), end - begin, out.view()[0], out.view().substr(1));
        begin = end;
        out.cut(1);
      }
    }
    if (out_.size() > out_bytes_max) co_await finish_sending();
    if (yields) turn_time_ = {};
    if (yields) co_await sleep_until(Clock::now());
    // Only the log's time decides whether a key has expired.
    if (met_due) co_await run_alone(group_.command(next - 1), group_.words(next - 1));
  }
}

/// Returns whether they took effect.
asio::awaitable<bool> Session::run_writes() {
  if (const auto why = refuse_writes()) {
    for (std::size_t i = 0; i < group_.writes(); ++i) refuse(text_of(*why));
    co_return false;
  }
  const Clock::time_point begin = Clock::now();
  const std::string from = caller(group_.entry());
  const Result<Bytes> replies = co_await async_write(*shared_, database_, from, group_, client_.get_executor());
  if (replies) {
    for (std::size_t i = 0; i < group_.writes(); ++i) note_written(group_.words(i));
    if (!written_.empty()) co_await let_waiters_go_first();
    const Clock::duration each = (Clock::now() - begin) / group_.writes();
    std::string_view rest = std::string_view(*replies).substr(1);
    for (std::size_t i = 0; i < group_.writes(); ++i)
      finish(group_.command(i), group_.words(i), each, replies->front(), take_replies(rest, 1));
  } else if (is_unknown(replies.error()) || is_temporary(replies.error()) || replies.error() == Errc::disk_full) {
    for (std::size_t i = 0; i < group_.writes(); ++i) refuse(text_of(replies.error()));
  } else {  // Nothing took effect. One of the commands may be the reason, perhaps one of another client.
    for (std::size_t i = 0; i < group_.writes(); ++i) {
      if (group_.command(i).kind < Command::writes) co_await run_reads(i, i + 1, false);
      if (group_.command(i).kind >= Command::writes) co_await run_alone(group_.command(i), group_.words(i));
    }
  }
  co_return replies.has_value();
}

asio::awaitable<void> Session::run_alone(const Command& command, std::span<const std::string_view> words) {
  const Clock::time_point begin = Clock::now();
  const Result<Bytes> replies = co_await run_one(command, words);
  if (!replies) co_return refuse(text_of(replies.error()));
  finish(command, words, Clock::now() - begin, replies->front(), std::string_view(*replies).substr(1));
}

asio::awaitable<Result<Bytes>> Session::run_entry(const Entry& entry, std::string_view command) {
  const std::string from = caller(command);
  const Words arguments = entry.arguments(from);
  Result<Bytes> result = co_await async_run(db_, command, arguments);
  if (result) result = whole_replies(db_, std::move(*result));
  co_return result;
}

namespace {

/// A client that means a command of the application must not get one of Redis unnoticed.
Result<void> check_names(const DB& db, const CommandTable& table, const Options& options) {
  const auto is_built_in = [](const Command* command) { return command != nullptr && !command->is_of_application; };
  const auto hidden = [](std::string_view name, std::string_view advice) {
    return fail(
        Errc::invalid_argument,
        fmt::format(
            "a command of Redis would hide the application's command '{}', so the Redis server was not started. {}",
            name, advice));
  };
  for (const auto& [name, command] : table.all()) {
    if (!is_built_in(&command) && Session::answers_itself(name)) return hidden(name, "Rename the command");
  }
  for (const CommandInfo& info : db.commands()) {
    if (!is_built_in(table.find(info.name)) && !Session::answers_itself(info.name)) continue;
    if (!options.on_hidden) return hidden(info.name, "Rename the command, or set redis::Options::on_hidden");
    options.on_hidden(info.name);
  }
  return {};
}

}  // namespace
}  // namespace flotilla::redis

namespace flotilla {

Result<void> redis::serve(DB& db, const Commands& commands, Options options) {
  if (db.status().listen.empty()) {
    return tl::unexpected(Error(Errc::invalid_argument, "the database has no port: set Options::listen"));
  }
  const std::vector<CommandInfo>& all = db.commands();
  if (std::none_of(all.begin(), all.end(), [](const CommandInfo& info) { return info.name == common_entry; })) {
    return tl::unexpected(Error(Errc::invalid_argument,
                                "the database lacks the Redis commands: add redis::data_types().for_database() from "
                                "flotilla/redis.hpp to its Commands, or for_database() of your own redis::Commands"));
  }
  if (auto distinct = check_names(db, *commands.table(), options); !distinct) return distinct;
  const auto server = std::make_shared<Server>(db.pinned(), commands.table(), std::move(options));
  const auto handler = [server](Stream stream) {
    AsioStream client(std::move(stream));
    const auto thread = client.get_executor();
    const auto session = std::make_shared<Session>(server, std::move(client));
    boost::asio::co_spawn(
        thread, [session] { return session->run(); }, boost::asio::detached);
  };
  // Most clients begin with a list. Others are silent at first, or type a line.
  if (auto lists = db.streams().peeked_service("*", handler); !lists) return lists;
  auto served = db.streams().default_service(handler);
  if (!served) db.streams().remove_service('*');
  return served;
}

}  // namespace flotilla
