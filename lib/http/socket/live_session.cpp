// GET /live: calls, queries and live queries on one WebSocket. docs/http.md#the-websocket describes the messages.
#include <algorithm>
#include <map>
#include <memory>
#include <new>
#include <utility>

#include <fmt/format.h>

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
#include "http/socket/socket_calls.hpp"
#include "http/socket/web_socket.hpp"

namespace flotilla::http {
namespace {

/// A query or statement that runs once. It may outlive its socket.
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

/// Serves one socket. A single coroutine alternates between reading a message and sending one. That gives backpressure:
/// while a client does not read, none of its messages is read either.
class LiveSession {
 public:
  explicit LiveSession(Exchange& exchange)
      : exchange_(exchange),
        unsent_(std::make_shared<UnsentResults>(exchange.client)),
        socket_(exchange, [unsent = unsent_] { unsent->wake(); }),
        calls_(exchange, unsent_),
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

  /// Handles at most one incoming message and sends at most one, or sleeps if there is nothing to do. An error closes
  /// the socket.
  asio::awaitable<Result<void>> step() {
    if (unsent_->has_ended()) co_return fail(lack_of_memory_);
    if (calls_.has_answer()) {
      // The database has checked the token for this call. It may be the very command that has ended the sign-in.
      const Result<std::string> answer = calls_.take_answer(messages_);
      if (!answer) co_return fail(answer.error());
      co_await send(*answer);
      calls_.finish();
      co_return Result<void>();
    }
    // A refusal is sent in the same step that reads its message, so refusals cannot pile up.
    const bool is_heartbeat = Clock::now() >= heartbeat_time();
    const std::optional<std::string> message =
        is_heartbeat || calls_.is_busy() ? std::nullopt : socket_.receive(message_bytes_max);
    Result<std::string> text = message ? handle_message(*message) : std::string();
    if (text && text->empty()) text = is_heartbeat ? heartbeat() : next_result();
    if (!text) co_return fail(text.error());
    if (!text->empty()) {
      // A heartbeat reveals nothing, so a call that is running still gets its answer after a revocation.
      if (!is_heartbeat || !calls_.is_busy()) {
        if (const Result<void> valid = check(any_permission); !valid) co_return valid;
      }
      co_await send(*text);
      if (is_heartbeat) next_heartbeat_ = Clock::now() + heartbeat_interval(exchange_.options);
    } else if (!message) {
      co_await unsent_->wait_until(heartbeat_time());
    }
    co_return Result<void>();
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

  /// Returns the result that has waited longest, or an empty text if none is waiting.
  Result<std::string> next_result() {
    std::optional<UnsentResults::Message> result = unsent_->take();
    if (!result) return std::string();
    if (result->is_last) stop(result->query);
    if (result->is_last || !takes_parts_and_patches_) return std::move(result->text);
    return sent_.shorten(result->query, std::move(result->text));
  }

  /// Begins a call or a query, or stops a query. Returns the message to send if a query is refused, and otherwise an
  /// empty text.
  Result<std::string> handle_message(std::string_view message) {
    const Result<LiveRequest> request = parse_live_request(message);
    if (!request) return fail(request.error());
    if (request->kind == LiveRequest::Kind::stop) {
      stop(request->id);
    } else if (queries_.contains(request->id)) {
      return fail(Errc::invalid_argument, fmt::format("the id {} is in use. Stop its query first", request->id));
    } else if (request->kind == LiveRequest::Kind::command) {
      // Over HTTP, too, a token that has ended is refused before its command reaches the log.
      if (const Result<void> valid = check({model::Permission::Kind::nothing}); !valid) return fail(valid.error());
      calls_.begin(*request, caller_);
    } else if (const Result<void> begun = begin(*request); !begun) {
      return messages_.failure(request->id, begun.error(), true).text;
    }
    return std::string();
  }

  Result<void> begin(const LiveRequest& request) {
    if (queries_.size() >= queries_max) {
      return fail(
          Errc::invalid_argument,
          fmt::format("a socket carries at most {} queries at a time. Stop one, or open another socket", queries_max));
    }
    Result<QueryRequest> wanted = query_request_of(request);
    if (!wanted) return fail(wanted.error());
    if (request.once) return begin_single(request, std::move(*wanted));
    // A linearizable query sees every index that this cluster has ever sent, so `at_least` is only checked, not
    // awaited. A wait for it would outlast a stopped query, so one client could use up the member's limit of waiting
    // reads.
    const model::QueryOptions options{
        .consistency = Consistency::linearizable, .caller = caller_, .signature = wanted->options.signature};
    Result<model::LiveQuery> live = exchange_.db.live_query(
        wanted->function->name, std::move(wanted->args),
        [to = unsent_.get(), id = request.id, at_least = request.at_least, function = wanted->function,
         wants_type = request.wants_type, messages = messages_](const Result<model::Answer<>>& answer) {
          try {
            if (answer && answer->index < at_least) return to->put(messages.failure(id, not_reached(at_least), true));
            to->put(
                messages.answer(id, answer ? answer_as_json(*function, *answer, wants_type) : fail(answer.error())));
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
    if (single_queries() >= queries_max)
      return fail(Errc::overloaded, "too many queries that this socket has stopped are still waiting");
    wanted.options.signature = std::exchange(wanted.options, *request.once).signature;
    wanted.options.caller = caller_;
    wanted.wants_type = request.wants_type;
    const std::shared_ptr<void> single = std::make_shared<char>();
    keep(request, model::LiveQuery(), single);
    const auto function = std::exchange(wanted.function, nullptr);
    auto query = std::make_unique<SingleQuery>(
        SingleQuery{request.id, *function, std::move(wanted), single, single_count_, messages_, unsent_});
    asio::co_spawn(exchange_.client.get_executor(), answer_single_query(exchange_.db, std::move(query)),
                   asio::detached);
    return {};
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
  if (const auto wrong = exchange.check_parameters("")) return make_reply(*wrong);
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
