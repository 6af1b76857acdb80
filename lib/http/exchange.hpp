// One request and its answer. Runs on the thread that serves the connection.
#pragma once

#include <chrono>
#include <functional>
#include <future>
#include <optional>
#include <string>
#include <string_view>

#include <flotilla/asio.hpp>

#include <boost/beast/core.hpp>
#include <boost/beast/http.hpp>

#include "flotilla/http.hpp"
#include "flotilla/stream_limits.hpp"
#include "http/listings.hpp"
#include "http/text.hpp"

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

struct Exchange {
  DB& db;
  const HttpOptions& options;
  const Listings& listings;
  AsioStream& client;
  Watchdog& watchdog;
  detail::HeldMemory& unsent;
  const Request& request;
  const Target& target;
  bool keep_alive;
  bool answer_begun = false;
  std::size_t probed_bytes = 0;  ///< see probe()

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
  /// For answers that are made while they are sent. Call end_stream() at last.
  asio::awaitable<void> begin_stream(std::string_view type);
  asio::awaitable<void> write(std::string text);
  asio::awaitable<void> end_stream();
  /// Sends one more of the few bytes with which every answer begins. If the client has gone, the second call throws.
  asio::awaitable<void> probe();

 private:
  /// Returns the status line and the headers, without what probe() has sent.
  std::string head_of(const Reply& reply) const;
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

using ReplyOf = Reply (*)(const Exchange&, const ReadTxn&);
/// Makes a reply from `txn`, or from its error. Then ends `txn`, because a slow client must not keep it open.
Reply read_reply(const Exchange& exchange, Result<ReadTxn>& txn, ReplyOf reply_of);

/// Opens a read transaction as current as the request asks for: ?consistency=local, linearizable or at_least:INDEX. Fails
/// if the request has other parameters than these.
asio::awaitable<Result<ReadTxn>> open_read(Exchange& exchange, std::string_view parameters = "consistency");
/// The options of a command: Idempotency-Key is its request id.
CallOptions call_options(const Exchange& exchange);

/// See detail::run_long_read().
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

// The answers to the requests whose path begins with...
asio::awaitable<void> answer_tables(Exchange& exchange);      // /tables
asio::awaitable<void> answer_batch(Exchange& exchange);       // /batch
asio::awaitable<void> answer_commands(Exchange& exchange);    // /commands
asio::awaitable<void> answer_members(Exchange& exchange);     // /members, /transfer
asio::awaitable<void> answer_backup(Exchange& exchange);      // /backup
asio::awaitable<void> answer_operations(Exchange& exchange);  // the others
/// Sends what changes, until the client goes.
asio::awaitable<void> watch(Exchange& exchange);

}  // namespace flotilla::http
