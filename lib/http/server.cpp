#include <algorithm>
#include <array>
#include <atomic>
#include <memory>
#include <new>
#include <utility>

#include <fmt/format.h>

#include "flotilla/detail/access.hpp"
#include "flotilla/detail/cause.hpp"
#include "flotilla/detail/host.hpp"
#include "flotilla/http.hpp"
#include "http/application/visit.hpp"
#include "http/calls/commands.hpp"
#include "http/exchange/authenticator.hpp"
#include "http/exchange/exchange.hpp"
#include "http/page/page.hpp"
#include "http/request/admission.hpp"
#include "http/request/origins.hpp"
#include "http/request/request_line.hpp"

namespace flotilla {
namespace http {
namespace {

constexpr std::uint32_t header_bytes_max = 16u << 10;
constexpr std::chrono::seconds idle_max{120};    ///< between two requests
constexpr std::chrono::seconds request_max{30};  ///< for the rest of a request that has begun
constexpr std::chrono::seconds linger_max{5};    ///< for the rest of a request that was refused

/// What all connections share.
struct Server {
  const HttpOptions options;
  const std::vector<model::Function> queries;
  const std::vector<std::shared_ptr<const model::Function>> commands;
  const std::unique_ptr<const Application> application;  ///< nullptr without routes
  const Listings listings{options.listings_max};
  Page page = {};
  std::atomic<std::chrono::steady_clock::time_point> next_warning = {};  ///< see warn_of()
};

struct Connection {
  DB& db;
  const HttpOptions& options;
  const Application* application;
  AsioStream& client;
  std::atomic<std::chrono::steady_clock::time_point>& next_warning;
  Watchdog watchdog{client};
  detail::HeldMemory body{client.stream()};
  boost::beast::flat_buffer buffer = {};
  Authenticator authenticator = {};
  bool is_head = false;  ///< of the request that arrives, even if it cannot be parsed
  bool speaks_http = false;
  bool stranger = application != nullptr || !detail::refuse_anonymous(client.stream()).empty();
};

/// A request, and what its header has decided.
struct Arrival {
  beast::request_parser<beast::string_body> parser;
  Target target;
  bool is_malformed = false;
  Routing routing;
  Admission::As admitted_as = Admission::As::stranger;
  model::Caller caller;
  std::optional<Visit> visit;                   ///< if the path belongs to the application
  std::chrono::steady_clock::time_point begun;  ///< when its first line had arrived
};

/// Counts and logs a request whose answer begins. Of what the client has sent, it uses only a method that its route has.
void report(const Connection& connection, const Arrival& arrival, unsigned status) {
  const auto time = std::chrono::steady_clock::now() - arrival.begun;
  std::string route = "other";
  if (arrival.visit && arrival.visit->endpoint != nullptr) route = arrival.visit->endpoint->name();
  if (arrival.routing.route != nullptr)
    route = std::string(arrival.parser.get().method_string()).append(" ").append(arrival.routing.path);
  const bool is_challenge = status == static_cast<unsigned>(beast::status::unauthorized) &&
                            arrival.parser.get().count(beast::field::authorization) == 0;
  detail::Host(connection.db).count_request(route, status, is_challenge, time);
  if (!connection.options.log_requests) return;
  const model::Caller& caller = arrival.visit ? arrival.visit->caller : arrival.caller;
  detail::Host(connection.db)
      .log(LogLevel::info, fmt::format("request route={} status={} ms={:.3f} client={} caller={}", json_text(route),
                                       status, std::chrono::duration<double, std::milli>(time).count(),
                                       json_text(connection.client.stream().remote()), json_text(caller.name())));
}

Reply refusal(beast::status status, std::string_view why) {
  return make_reply(status, "application/json", fmt::format("{{\"error\":{}}}\n", json(why)));
}

/// The answer to a request that could not be read.
Reply refusal_of(const Arrival& arrival, const boost::system::error_code& error) {
  const auto refused = [&arrival](beast::status status, const std::string& why) {
    return arrival.visit ? refusal_of_visit(*arrival.visit, {static_cast<unsigned>(status), why})
                         : refusal(status, why);
  };
  if (error == beast::error::bad_alloc) {
    return refused(beast::status::service_unavailable,
                   "this member has too little memory for the body. Nothing was changed. Use another member");
  }
  const beast::status status = error == beast::error::body_limit     ? beast::status::payload_too_large
                               : error == beast::error::header_limit ? beast::status::request_header_fields_too_large
                                                                     : beast::status::bad_request;
  return refused(status, error.message());
}

asio::awaitable<void> answer_preflight(Exchange& exchange) {
  Reply reply = make_reply(beast::status::no_content, {}, {});
  set_preflight_headers(exchange.request, reply);
  co_await exchange.send(std::move(reply));
}

/// A request for which there is too little memory ends its connection, and nothing else.
asio::awaitable<void> try_to_answer(Exchange& exchange, Arrival& arrival) {
  try {
    if (arrival.visit) co_return co_await answer_visit(exchange, *arrival.visit);
    co_return co_await answer(exchange);
  } catch (const std::bad_alloc&) {
    exchange.keep_alive = false;
  }
  if (exchange.answer_begun) co_return;
  const Error lack(Errc::outcome_unknown,
                   "this member has too little memory for the request, which may have taken effect. Repeat it on "
                   "another member with the same Idempotency-Key",
                   detail::Cause::low_memory);
  co_await exchange.send(lack);
}

/// Sends an answer, and ends the connection.
asio::awaitable<void> send_last(Connection& connection, const Arrival& arrival, Reply reply) {
  report(connection, arrival, reply.result_int());
  AsioStream& client = connection.client;
  Watchdog& watchdog = connection.watchdog;
  boost::system::error_code error;
  auto token = asio::redirect_error(use_awaitable, error);
  address_reply(arrival.parser.get(), connection.options, reply);
  reply.keep_alive(false);
  reply.prepare_payload();
  if (connection.is_head) reply.body().clear();
  watchdog.expect(write_max);
  co_await beast::async_write(client, reply, token);
  // If the connection were closed while the client still sends, it might never see the answer.
  client.stream().finish_writing();
  watchdog.expect(linger_max);
  std::array<char, 4096> ignored;
  while (!error) co_await client.async_read_some(asio::buffer(ignored), token);
}

/// Beast's async_read_header() limits only the bytes that it has not parsed yet, and keeps any number of fields.
asio::awaitable<boost::system::error_code> read_header(AsioStream& client, boost::beast::flat_buffer& buffer,
                                                       beast::request_parser<beast::string_body>& parser) {
  constexpr std::ptrdiff_t fields_max = 100;
  boost::system::error_code error;
  auto token = asio::redirect_error(use_awaitable, error);
  for (std::size_t parsed = 0;;) {
    const std::size_t count = parser.put(buffer.data(), error);
    buffer.consume(count);
    parsed += count;
    if (parsed > header_bytes_max || std::distance(parser.get().begin(), parser.get().end()) > fields_max) {
      parser.get().clear();
      co_return beast::make_error_code(beast::error::header_limit);
    }
    if (error != beast::error::need_more) co_return error;
    const std::size_t arrived = co_await client.async_read_some(buffer.prepare(4096), token);
    if (error) co_return error;
    buffer.commit(arrived);
  }
}

/// Beast's async_read() would allocate the body at its start, where std::bad_alloc ends the process. It also has no limit
/// for the lines between chunks.
asio::awaitable<boost::system::error_code> read_body(AsioStream& client, boost::beast::flat_buffer& buffer,
                                                     beast::request_parser<beast::string_body>& parser,
                                                     detail::HeldMemory& memory) {
  constexpr std::size_t read_bytes = 16u << 10;
  // Beast adds the trailers of a chunked body to the headers, where they would get past the checks of a proxy.
  beast::fields& fields = parser.get();
  std::optional<beast::fields> headers;
  if (parser.chunked()) headers = fields;
  boost::system::error_code error;
  auto token = asio::redirect_error(use_awaitable, error);
  while (!error && !parser.is_done()) {
    if (buffer.size() > 0) {
      buffer.consume(parser.put(buffer.data(), error));
      memory.set(parser.get().body().capacity());
      if (memory.is_expelled()) co_return asio::error::make_error_code(asio::error::no_buffer_space);
      if (error != beast::error::need_more) continue;
    }
    if (buffer.size() > header_bytes_max) co_return beast::make_error_code(beast::error::body_limit);
    const std::size_t count = co_await client.async_read_some(buffer.prepare(read_bytes), token);
    buffer.commit(count);
  }
  if (headers) fields = *headers;
  co_return error;
}

/// Returns "::1" for "[::1]:80". The address of a Unix socket has no port.
std::string host_in(const Address& remote) {
  if (remote.starts_with("unix:")) return remote;
  std::string host = remote.substr(0, remote.rfind(':'));
  if (host.starts_with('[')) host = host.substr(1, host.size() - 2);
  return host;
}

void mark_as_known(Connection& connection) {
  if (std::exchange(connection.stranger, false)) detail::set_stranger(connection.client.stream(), false);
}

/// Logs a host or an origin that is not listed. Anybody can cause that, so there is at most one line a minute.
void warn_of(const Connection& connection, const std::optional<Objection>& objection) {
  if (!objection || !objection->lacks_setting) return;
  const auto now = std::chrono::steady_clock::now();
  auto due = connection.next_warning.load();
  if (now >= due && connection.next_warning.compare_exchange_strong(due, now + std::chrono::minutes(1)))
    detail::Host(connection.db).log(LogLevel::warning, "an HTTP request was refused: " + objection->why);
}

/// Finds the route and the caller from the header. Returns the refusal, if there is one.
asio::awaitable<std::optional<Reply>> identify(Connection& connection, Arrival& arrival) {
  Request& request = arrival.parser.get();
  const auto [authority, path] = split_target(std::string_view(request.target().data(), request.target().size()));
  if (authority && request.count(beast::field::host) == 1) request.set(beast::field::host, *authority);
  auto target = parse_target(path);
  arrival.is_malformed = !target;
  if (target) arrival.target = std::move(*target);
  const Stream& stream = connection.client.stream();
  if (connection.application != nullptr && connection.application->owns(path)) {
    arrival.visit.emplace(Visit{connection.db, *connection.application, connection.options, request,
                                host_in(stream.remote()), detail::refuse_credential(stream)});
    std::optional<Reply> refused = co_await admit_visit(*arrival.visit, path, connection.authenticator);
    warn_of(connection, arrival.visit->objection);
    if (!refused && !arrival.visit->is_visitor()) mark_as_known(connection);
    co_return refused;
  }
  if (!arrival.is_malformed) {
    const std::string_view method(request.method_string().data(), request.method_string().size());
    arrival.routing = find_route(method, arrival.target);
  }
  const bool may_be_anonymous = connection.options.token.empty();
  const PortRefusals refusals{detail::refuse_anonymous(stream, may_be_anonymous && is_forwarded(request)),
                              detail::refuse_credential(stream)};
  const Admission admission =
      admit(request, arrival.routing.is_open, refusals, connection.options, connection.application != nullptr);
  warn_of(connection, admission.objection);
  if (admission.objection) co_return refusal(admission.objection->status, admission.objection->why);
  arrival.admitted_as = admission.as;
  if (admission.as == Admission::As::holder) {
    Result<model::Caller> holder =
        co_await connection.authenticator.holder_of(connection.db, admission.named_token, arrival.routing.permission);
    if (!holder) co_return make_reply(holder.error());
    arrival.caller = std::move(*holder);
  }
  const bool is_known = admission.as == Admission::As::holder || admission.as == Admission::As::application;
  if (is_known) mark_as_known(connection);
  co_return std::nullopt;
}

/// Returns false if the header announces a larger body than this request may have.
bool limit_body(const Connection& connection, Arrival& arrival) {
  if (arrival.parser.is_done()) return true;
  // Strangers cannot make this member keep their bodies, except for a route of the application that admits them.
  if (arrival.visit ? arrival.visit->endpoint == nullptr : connection.stranger) return false;
  std::size_t bytes_max = connection.options.body_bytes_max;
  if (arrival.visit) bytes_max = std::min(bytes_max, arrival.visit->application.settings().body_bytes_max);
  arrival.parser.body_limit(bytes_max);
  return arrival.parser.content_length().value_or(0) <= bytes_max;
}

/// Waits for the first line of a request, or for more than a header may have. Returns false if the connection has ended, or has gone
/// to another service.
asio::awaitable<bool> await_request_line(Connection& connection) {
  boost::beast::flat_buffer& buffer = connection.buffer;
  const auto arrived = [&buffer] {
    return std::string_view(static_cast<const char*>(buffer.data().data()), buffer.size());
  };
  boost::system::error_code error;
  auto token = asio::redirect_error(use_awaitable, error);
  // A client may be silent between its requests, but not within one.
  connection.watchdog.expect(idle_max);
  for (bool has_begun = false;;) {
    buffer.consume(std::min(arrived().find_first_not_of("\r\n"), buffer.size()));
    if (buffer.size() > 0 && !std::exchange(has_begun, true)) connection.watchdog.expect(request_max);
    if (arrived().find('\n') != std::string_view::npos || buffer.size() > header_bytes_max) break;
    const std::size_t count = co_await connection.client.async_read_some(buffer.prepare(4096), token);
    if (error) co_return false;
    buffer.commit(count);
  }
  connection.is_head = arrived().starts_with("HEAD ");
  if (std::exchange(connection.speaks_http, true) || begins_request(arrived())) co_return true;
  // The default service may be yet to come.
  for (asio::steady_timer pause(connection.client.get_executor());
       connection.client.stream().valid() && detail::holds_early_connections(connection.db.streams());) {
    pause.expires_after(std::chrono::milliseconds(20));
    co_await pause.async_wait(token);
  }
  co_return !detail::pass_to_default_service(connection.db.streams(), connection.client.stream(), arrived());
}

/// Reads a request. Returns false if the connection has ended, or cannot be understood any more.
asio::awaitable<bool> read_request(Connection& connection, Arrival& arrival) {
  AsioStream& client = connection.client;
  Watchdog& watchdog = connection.watchdog;
  boost::beast::flat_buffer& buffer = connection.buffer;
  beast::request_parser<beast::string_body>& parser = arrival.parser;
  boost::system::error_code error;
  auto token = asio::redirect_error(use_awaitable, error);
  const bool has_begun = co_await await_request_line(connection);
  if (!has_begun) co_return false;
  arrival.begun = std::chrono::steady_clock::now();
  error = co_await read_header(client, buffer, parser);
  if (!error) {
    std::optional<Reply> refused = co_await identify(connection, arrival);
    if (refused) {
      co_await send_last(connection, arrival, std::move(*refused));
      co_return false;
    }
    if (!limit_body(connection, arrival)) error = beast::error::body_limit;
    watchdog.expect(request_max);
    if (!error && parser.get().version() >= 11 &&
        beast::token_list(parser.get()[beast::field::expect]).exists("100-continue")) {
      const std::string_view go_on = "HTTP/1.1 100 Continue\r\n\r\n";
      co_await asio::async_write(client, asio::buffer(go_on), token);
    }
  }
  try {
    if (!error && !parser.is_done()) error = co_await read_body(client, buffer, parser, connection.body);
  } catch (const std::bad_alloc&) {
    error = beast::error::bad_alloc;
  }
  watchdog.relax();
  if (!error) co_return true;
  if (error.category() != beast::make_error_code(beast::error::end_of_stream).category() ||
      error == beast::error::end_of_stream || error == beast::error::partial_message) {
    co_return false;
  }
  Reply reply = refusal_of(arrival, error);
  co_await send_last(connection, arrival, std::move(reply));
  co_return false;
}

asio::awaitable<void> serve(DB& db, std::shared_ptr<Server> server, AsioStream client) {
  const HttpOptions& options = server->options;
  Connection connection{db, options, server->application.get(), client, server->next_warning};
  detail::HeldMemory unsent(client.stream());
  if (connection.stranger) detail::set_stranger(client.stream(), true);
  for (bool more = true; more;) {
    connection.body.set(0);
    Arrival arrival;
    arrival.parser.header_limit(header_bytes_max);
    arrival.parser.body_limit(UINT64_MAX);  // until limit_body()
    if (!co_await read_request(connection, arrival)) break;
    const Request& request = arrival.parser.get();
    // A proxy that speaks HTTP/1.0 may have seen another end of this body (RFC 9112, 6.1).
    const bool has_doubtful_end = request.version() < 11 && request.count(beast::field::transfer_encoding) > 0;
    Exchange exchange{.db = db,
                      .options = options,
                      .listings = server->listings,
                      .page = server->page,
                      .queries = server->queries,
                      .commands = server->commands,
                      .client = client,
                      .watchdog = connection.watchdog,
                      .unsent = unsent,
                      .request = request,
                      .target = arrival.target,
                      .routing = arrival.routing,
                      .caller = arrival.caller,
                      .keep_alive = request.keep_alive() && !has_doubtful_end};
    exchange.on_answer = [&connection, &arrival](unsigned status) { report(connection, arrival, status); };
    if (arrival.admitted_as == Admission::As::preflight) {
      co_await answer_preflight(exchange);
    } else if (arrival.is_malformed && !arrival.visit) {
      co_await exchange.send(Error(Errc::invalid_argument, "the path is malformed"));
    } else {
      co_await try_to_answer(exchange, arrival);
    }
    more = exchange.keep_alive;
  }
  if (client.stream().valid()) client.stream().finish_writing();
}

Result<void> start_server(DB& db, HttpOptions options, std::unique_ptr<const Application> application) {
  if (db.status().listen.empty()) {
    return tl::unexpected(Error(Errc::invalid_argument, "the database has no port: set Options::listen"));
  }
  if (options.token.ends_with(' ') || options.token.ends_with('\t')) {
    return fail(Errc::invalid_argument,
                "the token ends with white space, which an HTTP header cannot carry. Remove it");
  }
  if (std::ranges::any_of(options.token, [](unsigned char c) { return (c < ' ' && c != '\t') || c == 0x7f; }))
    return fail(Errc::invalid_argument,
                "the token has a control character, which an HTTP header cannot carry. Use text");
  for (std::string& origin : options.origins) {
    Result<std::string> normal = http::normal_origin(origin);
    if (!normal) return fail(normal.error());
    origin = std::move(*normal);
  }
  if (!options.token.empty()) detail::add_client_credential(db.streams());
  auto functions = model::functions_of(db);
  if (!functions) return fail(functions.error());
  const std::shared_ptr<http::Server> server(new http::Server{std::move(options), std::move(functions->queries),
                                                              http::commands_of(db), std::move(application)});
  // As long as somebody listens, this member keeps the newest changes. Without them, a watcher that comes from another
  // member would have to begin again.
  Subscribe nothing;
  nothing.topic = "flotilla http";
  auto begun = db.subscribe(nothing, [](const News&) {});
  if (!begun) return tl::unexpected(begun.error());
  const auto keeps_changes = std::make_shared<Subscription>(std::move(*begun));
  // The usual methods begin with one of these letters: CONNECT, DELETE, GET, HEAD, OPTIONS, PATCH, POST, PUT, TRACE.
  auto served = db.streams().peeked_service(
      "CDGHOPT",
      [&db = db.pinned(), server, keeps_changes](Stream stream) {
        AsioStream client(std::move(stream));
        const auto thread = client.get_executor();
        boost::asio::co_spawn(thread, http::serve(db, server, std::move(client)), boost::asio::detached);
      },
      Admit::anyone);
  if (!served) return served;
  detail::mark_http_service(db.streams(), 'G');
  if (server->application) detail::Host(db).require_utf8_from_end_users();
  return {};
}

}  // namespace
}  // namespace http

Result<void> serve_http(DB& db, HttpOptions options) {
  return http::start_server(db, std::move(options), nullptr);
}

Result<void> serve_http(DB& db, HttpOptions options, const web::Routes& routes) {
  auto application = http::Application::of(routes);
  if (!application) return fail(application.error());
  return http::start_server(db, std::move(options), std::move(*application));
}

}  // namespace flotilla
