// One request and its answer. Runs on the thread that serves the connection.
#pragma once

#include <chrono>
#include <functional>
#include <future>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <flotilla/asio.hpp>

#include <boost/beast/core.hpp>
#include <boost/beast/http.hpp>

#include "flotilla/detail/host.hpp"
#include "flotilla/detail/stream_limits.hpp"
#include "flotilla/http.hpp"
#include "flotilla/model/functions.hpp"
#include "flotilla/model/query.hpp"
#include "flotilla/model/tokens.hpp"
#include "http/exchange/listings.hpp"
#include "http/exchange/routes.hpp"
#include "http/request/text.hpp"

namespace flotilla {
struct Health;
}

namespace flotilla::http {

namespace asio = boost::asio;
namespace beast = boost::beast::http;
using Request = beast::request<beast::string_body>;
using Reply = beast::response<beast::string_body>;
using asio::use_awaitable;

/// Closes the connection if the client is too slow.
class Watchdog {
 public:
  explicit Watchdog(AsioStream& client) : client_(client), timer_(client.get_executor()) {}
  void expect(std::chrono::seconds within) {
    timer_.expires_after(within);
    // A timer that has just expired cannot be cancelled any more, so the handler may run after the connection has ended.
    timer_.async_wait([&client = client_, alive = std::weak_ptr(alive_)](const boost::system::error_code& cancelled) {
      if (!cancelled && !alive.expired()) client.close();
    });
  }
  void relax() { timer_.cancel(); }

 private:
  AsioStream& client_;
  asio::steady_timer timer_;
  const std::shared_ptr<char> alive_ = std::make_shared<char>();
};

class Page;

struct Exchange {
  DB& db;
  const HttpOptions& options;
  const Listings& listings;
  Page& page;
  const std::vector<model::Function>& queries;                          ///< all of the program, sorted by name
  const std::vector<std::shared_ptr<const model::Function>>& commands;  ///< the same
  AsioStream& client;
  Watchdog& watchdog;
  detail::HeldMemory& unsent;
  const Request& request;
  const Target& target;
  const Routing& routing;
  const model::Caller& caller;
  bool keep_alive;
  bool answer_begun = false;
  std::size_t probed_bytes = 0;  ///< see probe()
  bool sends_events = false;
  bool is_within_event = false;                                      ///< the last write has ended in the middle of one
  std::function<void(unsigned status)> on_answer = [](unsigned) {};  ///< is called when the answer begins

  /// Whether the client has only the rights of a named token.
  bool is_named() const { return !caller.name().empty(); }
  /// Opens a local read transaction, in which the caller has the right that the route needs.
  Result<ReadTxn> read() const;
  /// Succeeds if the caller still has that right, as far as this member knows.
  Result<void> check_right() const;

  /// Returns the value of a header. Several with one name count as one, with commas (RFC 9110, 5.3).
  std::string header(std::string_view name) const;
  bool reads() const { return request.method() == beast::verb::get || request.method() == beast::verb::head; }
  bool is(beast::verb method) const { return request.method() == method; }
  bool has_condition() const {
    return request.count(beast::field::if_match) + request.count(beast::field::if_none_match) > 0;
  }
  /// Returns an error if the target has other parameters than `known`, such as "from, to", or if a write has a
  /// header that it cannot honor.
  std::optional<Error> check_parameters(std::string_view known) const;

  /// Adds a header with a log entry that includes what the request did.
  void set_index(Reply& reply) const;
  asio::awaitable<void> send(Reply reply);
  asio::awaitable<void> send(beast::status status, std::string_view type, std::string body);
  asio::awaitable<void> send(const Error& error);
  /// The request took effect. `etag`: of the new value, if there is one.
  asio::awaitable<void> send_changed(std::string etag = std::string());
  /// The path does not take this method, but those in `allowed`.
  asio::awaitable<void> refuse_method(std::string_view allowed);
  /// For answers that are made while they are sent. Call end_stream() at last, unless the method is HEAD.
  asio::awaitable<void> begin_stream(std::string_view type, std::optional<std::uint64_t> bytes = std::nullopt);
  /// Calls end_if_refused() first, so nothing is sent that has happened after a revocation.
  asio::awaitable<void> write(std::string text);
  asio::awaitable<void> end_stream();
  /// Throws, as a failed write does, if the token was revoked. A stream of events first gets the reason and its end. Other
  /// streams get no end, so that the client sees that they are incomplete.
  asio::awaitable<void> end_if_refused();
  /// Sends one more of the few bytes with which every answer begins. If the client has gone, the second call throws.
  asio::awaitable<void> probe();
  /// Returns the byte that probe() would send, and counts it as sent. The result is empty once all are used.
  std::string_view take_probe();

 private:
  /// Returns the status line and the headers, without what probe() has sent.
  bool knows_chunks() const { return request.version() >= 11; }
  std::string head_of(Reply& reply) const;
  asio::awaitable<void> write_chunk(const std::string& text);
  /// These two surround each write. The first one throws, as a failed write does, if the port has expelled the client.
  void begin_write(std::size_t held_bytes);
  void end_write();
};

/// The time that a client may take to read a part of an answer.
inline constexpr std::chrono::seconds write_max{30};

/// About the size of one part of such an answer.
inline constexpr std::size_t piece_bytes = 64u << 10;

Reply make_reply(beast::status status, std::string_view type, std::string body);
Reply make_reply(const Error& error);
beast::status status_of(const Error& error);
/// The JSON fields that report an error within a stream, without braces.
std::string failure_fields(const Error& error, beast::status status);
/// The server-sent event that reports an error.
std::string failure_event(const Error& error);

using ReplyOf = Reply (*)(const Exchange&, const ReadTxn&);
/// Makes a reply from `txn`, or from its error. Then ends `txn`, because a slow client must not keep it open.
Reply read_reply(const Exchange& exchange, Result<ReadTxn>& txn, ReplyOf reply_of);

/// Opens a local read transaction, in which `caller` has the right.
Result<ReadTxn> read_as(DB& db, const model::Caller& caller, const model::Permission& wanted);
/// Returns the caller, and how current the request wants its read to be: ?consistency=local, linearizable or at_least:INDEX.
/// Fails if the request has other parameters than these.
Result<model::QueryOptions> read_options(const Exchange& exchange, std::string_view parameters);
/// Waits as read_options() says, and then returns Exchange::read().
asio::awaitable<Result<ReadTxn>> open_read(Exchange& exchange, std::string_view parameters = "consistency");
/// Makes a reply from open_read(), and sends it.
asio::awaitable<void> read_and_send(Exchange& exchange, ReplyOf reply_of, std::string_view parameters = "consistency");
/// The options of a command: its caller, and the Idempotency-Key as its request id.
CallOptions call_options(const Exchange& exchange);

/// See detail::Host::run_long_read().
asio::awaitable<Result<void>> async_long_read(DB& db, const std::function<void()>& work);

/// Waits for a result without holding up the thread, which serves others, too.
template <class T>
asio::awaitable<T> result_of(Exchange& exchange, std::future<T> future) {
  asio::steady_timer pause(exchange.client.get_executor());
  while (future.wait_for(std::chrono::seconds(0)) != std::future_status::ready) {
    pause.expires_after(std::chrono::milliseconds(10));
    co_await pause.async_wait(use_awaitable);
  }
  co_return future.get();
}

/// Calls the handler of the route, or says that there is none.
asio::awaitable<void> answer(Exchange& exchange);

// The handlers of routes.cpp.
asio::awaitable<void> answer_tables(Exchange& exchange);
asio::awaitable<void> answer_rows(Exchange& exchange);
asio::awaitable<void> answer_change(Exchange& exchange);
asio::awaitable<void> answer_batch(Exchange& exchange);
asio::awaitable<void> answer_transaction(Exchange& exchange);
asio::awaitable<void> answer_commands(Exchange& exchange);
asio::awaitable<void> answer_query(Exchange& exchange);
asio::awaitable<void> answer_sql(Exchange& exchange);
asio::awaitable<void> answer_live(Exchange& exchange);
asio::awaitable<void> answer_schema(Exchange& exchange);
asio::awaitable<void> answer_consumers(Exchange& exchange);
asio::awaitable<void> answer_sign_ins(Exchange& exchange);
asio::awaitable<void> answer_members(Exchange& exchange);
asio::awaitable<void> answer_backup(Exchange& exchange);
asio::awaitable<void> answer_probe(Exchange& exchange);
asio::awaitable<void> answer_status(Exchange& exchange);
asio::awaitable<void> answer_metrics(Exchange& exchange);
asio::awaitable<void> answer_page(Exchange& exchange);
asio::awaitable<void> answer_page_caller(Exchange& exchange);
asio::awaitable<void> answer_page_events(Exchange& exchange);
asio::awaitable<void> answer_page_calls(Exchange& exchange);
asio::awaitable<void> answer_page_timers(Exchange& exchange);
asio::awaitable<void> answer_page_declarations(Exchange& exchange);

/// Returns the verdict that the status page would show now, or nullptr if asking the members takes longer than `patience`.
asio::awaitable<std::shared_ptr<const Health>> observe_health(Exchange& exchange, std::chrono::seconds patience);

/// Sends what changes, until the client goes.
asio::awaitable<void> watch(Exchange& exchange);

}  // namespace flotilla::http
