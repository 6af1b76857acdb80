// GET /live: calls, queries and live queries on one WebSocket. docs/http.md#the-websocket describes the messages.
#include <algorithm>
#include <deque>
#include <map>
#include <memory>
#include <new>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "common/access.hpp"
#include "flotilla/detail/access.hpp"
#include "flotilla/detail/cause.hpp"
#include "flotilla/detail/host.hpp"
#include "flotilla/model/function_json.hpp"
#include "flotilla/sql.hpp"
#include "http/calls/queries.hpp"
#include "http/calls/unsent_results.hpp"
#include "http/exchange/events.hpp"
#include "http/request/admission.hpp"
#include "http/socket/live_messages.hpp"
#include "http/socket/live_request.hpp"
#include "http/socket/patches.hpp"
#include "http/socket/shared_results.hpp"
#include "http/socket/socket_calls.hpp"
#include "http/socket/web_socket.hpp"

namespace flotilla::http {
namespace {

/// A query, a statement or the read of a transaction that runs once. It may outlive its socket.
struct SingleQuery {
  std::uint64_t id = 0;
  model::Function function;
  QueryRequest request;
  std::weak_ptr<void> wanted;  ///< expires when the client stops the query, or has gone
  std::shared_ptr<void> counted;
  LiveMessages messages;
  std::shared_ptr<UnsentResults> unsent;
};

asio::awaitable<Result<model::Answer<>>> start_single_query(DB& db, SingleQuery& query) {
  return detail::initiate<Result<model::Answer<>>>(
      [&db, &query](auto done) {
        detail::Host(db).start_query(query.function.name, std::move(query.request.args), query.request.options, done,
                                     [wanted = query.wanted] { return wanted.expired(); });
      },
      use_awaitable);
}

asio::awaitable<void> answer_single_query(DB& db, std::unique_ptr<SingleQuery> query) {
  try {
    Result<model::Answer<>> answer = co_await start_single_query(db, *query);
    Result<JsonAnswer> shown;
    if (answer) {
      asio::awaitable<Result<JsonAnswer>> converting =
          async_answer_as_json(db, query->function, std::move(*answer), query->request.wants_type);
      shown = co_await std::move(converting);
    } else {
      shown = fail(answer.error());
    }
    if (!query->wanted.expired()) query->unsent->put(query->messages.answer(query->id, shown, true));
  } catch (const std::bad_alloc&) {
    query->unsent->end();
  }
}

asio::awaitable<void> answer_transaction_read(DB& db, std::unique_ptr<SingleQuery> read, TransactionStep step) {
  try {
    const Result<Bytes> body = co_await run_transaction_step(db, std::move(step));
    if (!read->wanted.expired()) read->unsent->put(read->messages.step(read->id, body, applied_index(db)));
  } catch (const std::bad_alloc&) {
    read->unsent->end();
  }
}

/// Serves one socket. A single coroutine alternates between reading a message and sending one. That gives backpressure:
/// while a client does not read, none of its messages is read either.
class LiveSession {
 public:
  explicit LiveSession(Exchange& exchange)
      : exchange_(exchange),
        unsent_(std::make_shared<UnsentResults>(exchange.client)),
        socket_(exchange, !exchange.target.flag("uncompressed"), [unsent = unsent_] { unsent->wake(); }),
        calls_(exchange, *unsent_),
        sent_(exchange.client.stream(), detail::client_memory_limit(exchange.db.streams()) / 4),
        memory_(exchange.client.stream()) {}

  asio::awaitable<void> run() {
    detail::set_stranger(exchange_.client.stream(), true);
    co_await socket_.accept();
    Result<void> served;
    try {
      served = co_await sign_in();
      while (served && socket_.is_open()) served = co_await step();
    } catch (const std::bad_alloc&) {
      served = fail(lack_of_memory_);
    }
    queries_.clear();
    unsent_->end();
    sent_.clear();
    memory_.set(0);
    // Any other code tells the client that none of its unanswered calls has run.
    if (!served && calls_.is_busy()) {
      served = fail(
          Error(Errc::outcome_unknown, "the command may take effect, but " + served.error().message(), served.error()));
    }
    if (!served) {
      const std::string cause = messages_.cause(served.error());
      co_await socket_.send(cause);
    }
    const bool is_refused = !served && served.error() == Errc::invalid_argument;
    co_await socket_.close(is_refused ? WebSocket::CloseCode::refused : WebSocket::CloseCode::try_again);
  }

 private:
  using Clock = std::chrono::steady_clock;
  struct Subscription {
    model::LiveQuery live;
    std::shared_ptr<void> single;  ///< is set in place of `live` for a query that runs once
    std::size_t bytes = 0;
  };

  static constexpr std::size_t queries_max = 256;
  static constexpr std::size_t token_bytes_max = 16U << 10;
  static constexpr std::size_t message_bytes_max = 64U << 10;
  /// No further result joins a list of this size.
  static constexpr std::size_t list_bytes = 8U << 10;
  static constexpr std::chrono::seconds token_wait_max{30};
  /// While a client waits for an answer, it takes a longer silence for a frozen member.
  static constexpr std::chrono::milliseconds busy_silence_max{200};
  static constexpr model::Permission any_permission{model::Permission::Kind::nothing};

  /// Authenticates the client by its first message alone. The request's headers cannot be trusted, because browsers
  /// apply no CORS to a WebSocket, and add stored passwords to its request.
  asio::awaitable<Result<void>> sign_in() {
    const Clock::time_point deadline = Clock::now() + token_wait_max;
    std::optional<std::string> message;
    while (!(message = socket_.receive(token_bytes_max))) {
      if (!socket_.is_open() || Clock::now() >= deadline) co_return fail(Errc::timeout, "no token has arrived in time");
      co_await unsent_->wait_until(deadline);
    }
    const Result<LiveHello> hello = parse_live_hello(*message);
    if (!hello) co_return fail(hello.error());
    takes_parts_and_patches_ = hello->takes_parts_and_patches;
    if (const std::string_view why = detail::refuse_credential(exchange_.client.stream()); !why.empty())
      co_return fail(Errc::invalid_argument, std::string(why));
    const std::string& token = hello->token;
    if (token.empty() || !is_equal_secret(token, exchange_.options.token)) {
      asio::awaitable<Result<model::Caller>> asking = holder_of(token);
      Result<model::Caller> holder = co_await std::move(asking);
      if (!holder) co_return fail(holder.error());
      caller_ = std::move(*holder);
      messages_ = LiveMessages(exchange_.db, caller_);
    }
    detail::set_stranger(exchange_.client.stream(), false);
    co_return Result<void>();
  }

  asio::awaitable<Result<model::Caller>> holder_of(const std::string& token) {
    return detail::initiate<Result<model::Caller>>(
        [&db = exchange_.db, &token](auto done) { model::authenticate_token(db, token, done); }, use_awaitable);
  }

  /// Begins the requests that have arrived, and sends the messages of one kind, or sleeps if there is nothing to do. An error closes
  /// the socket.
  asio::awaitable<Result<void>> step() {
    if (unsent_->has_ended()) co_return fail(lack_of_memory_);
    // The database has checked the token for these calls. One may be the very command that has ended the sign-in.
    Result<std::vector<std::string>> texts = calls_.take_answers(messages_);
    if (!texts) co_return fail(texts.error());
    if (const std::size_t count = texts->size(); count > 0) {
      co_await send_all(*texts);
      calls_.finish(count);
      texts->clear();
    }
    if (ending_ && !calls_.is_busy()) co_return fail(*ending_);
    if (Clock::now() >= heartbeat_time()) {
      const Result<std::string> text = heartbeat();
      if (!text) co_return fail(text.error());
      // A heartbeat reveals nothing, so a call that is running still gets its answer after a revocation.
      if (const Result<void> valid = calls_.is_busy() ? Result<void>() : check(any_permission); !valid) co_return valid;
      co_await send(*text);
      next_heartbeat_ = Clock::now() + heartbeat_interval(exchange_.options);
      co_return Result<void>();
    }
    const std::size_t begun_before = begun_;
    if (const Result<void> served = ending_ ? Result<void>() : serve(*texts); !served) {
      // The client learns more if the running calls get their answers first.
      ending_ = served.error();
      queries_.clear();
    } else if (!texts->empty()) {
      co_await send_all(*texts);
    } else if (begun_ == begun_before) {
      while (ending_ && unsent_->take()) continue;
      co_await unsent_->wait_until(heartbeat_time());
    }
    co_return Result<void>();
  }

  /// Adds the messages to send. A refusal is sent in the same step that begins its request, so refusals cannot pile up.
  Result<void> serve(std::vector<std::string>& texts) {
    if (const auto message =
            requests_.empty() && calls_.has_room() ? socket_.receive(message_bytes_max) : std::nullopt) {
      bool is_list = false;
      auto requests = parse_live_requests(*message, is_list);
      if (!requests) return fail(requests.error());
      takes_lists_ = takes_lists_ || is_list;
      requests_.insert(requests_.end(), std::move_iterator(requests->begin()), std::move_iterator(requests->end()));
    }
    const bool begins = !requests_.empty() && calls_.has_room();
    // Over HTTP, too, a token that has ended is refused before its command reaches the log.
    if (const Result<void> valid = begins ? check(any_permission) : Result<void>(); !valid) return valid;
    for (; !requests_.empty() && calls_.has_room(); requests_.pop_front(), ++begun_) {
      if (const Result<void> begun = handle(std::move(requests_.front()), texts); !begun) return begun;
    }
    for (std::size_t bytes = 0; bytes < list_bytes && (texts.empty() || takes_lists_);) {
      std::optional<UnsentResults::Message> result = unsent_->take();
      if (!result) break;
      bytes += texts.emplace_back(text_of(std::move(*result))).size();
    }
    return texts.empty() ? Result<void>() : check(any_permission);
  }

  asio::awaitable<void> send_all(const std::vector<std::string>& texts) {
    if (takes_lists_ && texts.size() > 1) {
      const std::string list = fmt::format("[{}]", fmt::join(texts, ","));
      co_return co_await send(list);
    }
    for (const std::string& text : texts) co_await send(text);
  }

  asio::awaitable<void> send(const std::string& text) {
    asio::awaitable<void> sending = takes_parts_and_patches_ ? socket_.send_in_parts(text) : socket_.send(text);
    co_await std::move(sending);
    last_sent_ = Clock::now();
  }

  /// Counts also those that the client has stopped, but that still wait for a log entry or a thread.
  std::size_t single_queries() const { return static_cast<std::size_t>(single_count_.use_count() - 1); }

  Clock::time_point heartbeat_time() const {
    if (!calls_.is_busy() && single_queries() == 0) return next_heartbeat_;
    return std::min<Clock::time_point>(next_heartbeat_, last_sent_ + busy_silence_max);
  }

  Result<void> check(const model::Permission& wanted) const {
    return caller_.name().empty() ? Result<void>() : read_as(exchange_.db, caller_, wanted).map([](const ReadTxn&) {});
  }

  Result<std::string> heartbeat() {
    const bool has_stalled = stall_detector_.is_stalled(exchange_);
    const Status status = exchange_.db.status();
    if (status.fault) return fail(*status.fault);
    if (has_stalled)
      return fail(Errc::no_leader, "this member knows no leader, so it learns of no changes. Use another member");
    return heartbeat_of(status);
  }

  std::string text_of(UnsentResults::Message message) {
    if (message.is_last) stop(message.query);
    if (!message.result) return std::move(message.text);
    // A patch refers to the text of a whole message, which the items of a list do not have.
    return takes_parts_and_patches_ && !takes_lists_ ? sent_.shorten(message.query, message.result, message.index)
                                                     : result_message(message.query, *message.result, message.index);
  }

  /// Begins a call or a query, or stops a query. If a query is refused, this adds the message that says so.
  Result<void> handle(LiveRequest request, std::vector<std::string>& texts) {
    if (request.kind == LiveRequest::Kind::stop) {
      stop(request.id);
    } else if (queries_.contains(request.id)) {
      return fail(Errc::invalid_argument, fmt::format("the id {} is in use. Stop its query first", request.id));
    } else if (request.kind == LiveRequest::Kind::command || request.kind == LiveRequest::Kind::commit) {
      calls_.begin(std::move(request), caller_);
    } else if (const Result<void> begun = begin(request); !begun) {
      texts.push_back(messages_.failure(request.id, begun.error(), true).text);
    }
    return {};
  }

  Result<void> begin(const LiveRequest& request) {
    if (queries_.size() >= queries_max) {
      return fail(
          Errc::invalid_argument,
          fmt::format("a socket carries at most {} queries at a time. Stop one, or open another socket", queries_max));
    }
    const bool is_read = request.kind == LiveRequest::Kind::read;
    if ((is_read || request.once) && single_queries() >= queries_max)
      return fail(Errc::overloaded, "too many queries that this socket has stopped are still waiting");
    if (is_read) {
      TransactionStep step{.body = request.body, .options = {.caller = caller_}, .wants_type = request.wants_type};
      asio::co_spawn(exchange_.client.get_executor(),
                     answer_transaction_read(exchange_.db, keep_single(request), std::move(step)), asio::detached);
      return {};
    }
    Result<QueryRequest> wanted = query_request_of(request);
    if (!wanted) return fail(wanted.error());
    wanted->wants_type = request.wants_type;
    if (request.once) return begin_single(request, std::move(*wanted));
    const auto shared = SharedResults::of(exchange_.db, caller_, *wanted, request.signature);
    // A linearizable query sees every index that this cluster has ever sent, so `at_least` is only checked, not
    // awaited. A wait for it would outlast a stopped query, so one client could use up the member's limit of waiting
    // reads.
    const model::QueryOptions options{
        .consistency = Consistency::linearizable, .caller = caller_, .signature = wanted->options.signature};
    Result<model::LiveQuery> live = exchange_.db.live_query(
        wanted->function->name, std::move(wanted->args),
        [to = unsent_.get(), id = request.id, at_least = request.at_least, shared,
         messages = messages_](const Result<model::Answer<>>& answer) {
          try {
            if (answer && answer->index < at_least) return to->put(messages.failure(id, not_reached(at_least), true));
            const auto result = answer ? shared->convert(*answer) : fail(answer.error());
            if (!result) return to->put(messages.answer(id, fail(result.error())));
            to->put({.query = id, .result = *result, .index = answer->index, .result_bytes = (*result)->text().size()});
          } catch (const std::bad_alloc&) {
            to->end();
          }
        },
        options);
    if (!live) return fail(live.error());
    keep(request, std::move(*live), nullptr);
    return {};
  }

  Result<void> begin_single(const LiveRequest& request, QueryRequest wanted) {
    wanted.options.signature = std::exchange(wanted.options, *request.once).signature;
    wanted.options.caller = caller_;
    auto query = keep_single(request);
    query->function = *std::exchange(wanted.function, nullptr);
    query->request = std::move(wanted);
    asio::co_spawn(exchange_.client.get_executor(), answer_single_query(exchange_.db, std::move(query)),
                   asio::detached);
    return {};
  }

  std::unique_ptr<SingleQuery> keep_single(const LiveRequest& request) {
    const std::shared_ptr<void> single = std::make_shared<char>();
    keep(request, model::LiveQuery(), single);
    return std::make_unique<SingleQuery>(SingleQuery{request.id, {}, {}, single, single_count_, messages_, unsent_});
  }

  void keep(const LiveRequest& request, model::LiveQuery live, std::shared_ptr<void> single) {
    // The database keeps the arguments twice, and about a kilobyte besides.
    const std::size_t bytes = 2 * request.body.size() + request.signature.size() + 1024;
    queries_.emplace(request.id, Subscription{std::move(live), std::move(single), bytes});
    memory_.set(bytes_ += bytes);
  }

  Result<QueryRequest> query_request_of(const LiveRequest& request) const {
    const bool is_sql = request.kind == LiveRequest::Kind::sql;
    // The permission is checked first, because the errors below reveal which queries exist and what arguments they
    // take.
    const Result<void> allowed = check({model::Permission::Kind::query, is_sql ? sql_.name : request.name});
    if (!allowed) return fail(allowed.error());
    if (is_sql) {
      auto call = detail::sql_call_of_json(request.body);
      if (!call) return fail(call.error());
      return QueryRequest{unowned(sql_), std::move(call->args), {}};
    }
    const Result<const model::Function*> function = query_named(exchange_, request.name);
    if (!function) return fail(function.error());
    return query_from_json(exchange_.db, **function, request.body, request.signature);
  }

  void stop(std::uint64_t id) {
    if (const auto stopped = queries_.extract(id)) memory_.set(bytes_ -= stopped.mapped().bytes);
    unsent_->take(id);
    sent_.forget(id);
  }

  static Error not_reached(Index at_least) {
    return {Errc::invalid_argument,
            fmt::format("this cluster has no entry {}, so it was restored or is another one", at_least.value)};
  }

  Exchange& exchange_;
  const model::Function sql_{std::string(detail::sql_query)};
  const Error lack_of_memory_{Errc::overloaded, "this member has too little memory for the results. Use another member",
                              detail::Cause::low_memory};
  const std::shared_ptr<UnsentResults> unsent_;
  WebSocket socket_;
  SocketCalls calls_;
  SentResults sent_;
  LiveMessages messages_{exchange_.db, model::Caller()};
  model::Caller caller_;
  bool takes_parts_and_patches_ = false;
  bool takes_lists_ = false;          ///< the client has sent one
  std::deque<LiveRequest> requests_;  ///< of the last message, that have not begun
  std::size_t begun_ = 0;             ///< counts the requests
  std::optional<Error> ending_;       ///< why the socket closes once its calls have their answers
  const std::shared_ptr<void> single_count_ = std::make_shared<char>();  ///< each SingleQuery has a copy
  StallDetector stall_detector_;
  Clock::time_point next_heartbeat_;
  Clock::time_point last_sent_;
  detail::HeldMemory memory_;
  std::size_t bytes_ = 0;  ///< the memory charged for queries_
  /// This is declared last so that it is destroyed first, because the queries' handlers use sql_ and unsent_.
  std::map<std::uint64_t, Subscription> queries_;
};

std::optional<Reply> refusal_of_socket(const Exchange& exchange) {
  const auto reply_with = [](beast::status status, std::string_view why) {
    return make_reply(status, "application/json", fmt::format("{{\"error\":{}}}\n", json(why)));
  };
  if (const auto objection = host_objection(exchange.request, exchange.options))
    return reply_with(objection->status, objection->why);
  if (const auto wrong = exchange.check_parameters("uncompressed")) return make_reply(*wrong);
  if (WebSocket::is_wanted(exchange.request)) return std::nullopt;
  Reply reply = reply_with(beast::status::upgrade_required,
                           "this path takes a WebSocket. A proxy must use HTTP/1.1, and pass on the headers `Upgrade` "
                           "and `Connection`");
  reply.set(beast::field::upgrade, "websocket");
  return reply;
}

}  // namespace

asio::awaitable<void> answer_live(Exchange& exchange) {
  std::optional<Reply> refused = refusal_of_socket(exchange);
  if (refused) co_return co_await exchange.send(std::move(*refused));
  LiveSession session(exchange);
  co_await session.run();
}

}  // namespace flotilla::http
