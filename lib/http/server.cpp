#include <algorithm>
#include <array>
#include <memory>
#include <new>
#include <utility>

#include <fmt/format.h>

#include "common/access.hpp"
#include "flotilla/http.hpp"
#include "http/admission.hpp"
#include "http/exchange.hpp"
#include "http/page.hpp"
#include "http/typed_rows.hpp"

namespace flotilla {
namespace http {
namespace {

constexpr std::uint32_t header_bytes_max = 16u << 10;
constexpr std::chrono::seconds idle_max{120};    ///< between two requests
constexpr std::chrono::seconds request_max{30};  ///< for the rest of a request that has begun
constexpr std::chrono::seconds linger_max{5};    ///< for the rest of a request that was refused

Reply refusal(beast::status status, std::string_view why) {
  Reply reply = make_reply(status, "application/json", fmt::format("{{\"error\":{}}}\n", json(why)));
  if (status == beast::status::unauthorized) reply.set(beast::field::www_authenticate, "Basic realm=\"flotilla\"");
  return reply;
}

/// The answer to a request that could not be read.
Reply refusal_of(const boost::system::error_code& error) {
  if (error == beast::error::bad_alloc) {
    return refusal(beast::status::service_unavailable,
                   "this member has too little memory for the body. Nothing was changed. Use another member");
  }
  const bool too_large = error == beast::error::body_limit || error == beast::error::header_limit;
  return refusal(too_large ? beast::status::payload_too_large : beast::status::bad_request, error.message());
}

asio::awaitable<void> answer(Exchange& exchange, Page& page) {
  const std::string& path = exchange.target.first;
  if (path == "tables") return answer_tables(exchange);
  if (path == "commands" || (path == "openapi.json" && exchange.target.second.empty()))
    return answer_commands(exchange);
  if (path == "schema" && exchange.target.second.empty()) return answer_schema(exchange);
  if (path == "batch" && exchange.target.second.empty()) return answer_batch(exchange);
  if (path == "members" || path == "transfer") return answer_members(exchange);
  if (path == "backup" && exchange.target.second.empty()) return answer_backup(exchange);
  const bool of_page = path.empty() || (path == "status" && !exchange.target.second.empty());
  if (of_page && exchange.reads()) return answer_page(exchange, page);
  return answer_operations(exchange);
}

/// A request for which there is too little memory ends its connection, and nothing else.
asio::awaitable<void> try_to_answer(Exchange& exchange, Page& page) {
  try {
    co_return co_await answer(exchange, page);
  } catch (const std::bad_alloc&) {
    exchange.keep_alive = false;
  }
  if (exchange.answer_begun) co_return;
  const Error lack(Errc::outcome_unknown,
                   "this member has too little memory for the request, which may have taken effect. Repeat it on "
                   "another member with the same Idempotency-Key");
  co_await exchange.send(lack);
}

/// Sends an answer, and ends the connection.
asio::awaitable<void> send_last(AsioStream& client, Watchdog& watchdog, Reply reply) {
  boost::system::error_code error;
  auto token = asio::redirect_error(use_awaitable, error);
  reply.keep_alive(false);
  reply.prepare_payload();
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
    if (buffer.size() > header_bytes_max) co_return beast::make_error_code(beast::error::header_limit);
    const std::size_t count = co_await client.async_read_some(buffer.prepare(read_bytes), token);
    buffer.commit(count);
  }
  if (headers) fields = *headers;
  co_return error;
}

/// Reads a request. Returns false if the connection has ended, or cannot be understood any more.
asio::awaitable<bool> read_request(AsioStream& client, const HttpOptions& options, Watchdog& watchdog,
                                   boost::beast::flat_buffer& buffer, beast::request_parser<beast::string_body>& parser,
                                   detail::HeldMemory& memory, bool& stranger) {
  boost::system::error_code error;
  auto token = asio::redirect_error(use_awaitable, error);
  if (buffer.size() == 0) {  // a client may be silent between its requests, but not within one
    watchdog.expect(idle_max);
    const std::size_t count = co_await client.async_read_some(buffer.prepare(4096), token);
    buffer.commit(count);
  }
  watchdog.expect(request_max);
  if (!error) error = co_await read_header(client, buffer, parser);
  if (!error) {
    // Strangers cannot make this member keep their bodies.
    if (const auto objection = objection_to(parser.get(), client.stream().remote(), options)) {
      Reply reply = refusal(objection->status, objection->why);
      co_await send_last(client, watchdog, std::move(reply));
      co_return false;
    }
    if (stranger && !is_probe(parser.get())) {
      stranger = false;
      detail::set_stranger(client.stream(), false);
    }
    if (stranger && !parser.is_done()) error = beast::error::body_limit;
    watchdog.expect(request_max);
    if (!error && parser.get()[beast::field::expect] == "100-continue") {
      const std::string_view go_on = "HTTP/1.1 100 Continue\r\n\r\n";
      co_await asio::async_write(client, asio::buffer(go_on), token);
    }
  }
  try {
    if (!error && !parser.is_done()) error = co_await read_body(client, buffer, parser, memory);
  } catch (const std::bad_alloc&) {
    error = beast::error::bad_alloc;
  }
  watchdog.relax();
  if (!error) co_return true;
  if (error.category() != beast::make_error_code(beast::error::end_of_stream).category() ||
      error == beast::error::end_of_stream || error == beast::error::partial_message) {
    co_return false;
  }
  Reply reply = refusal_of(error);
  co_await send_last(client, watchdog, std::move(reply));
  co_return false;
}

asio::awaitable<void> serve(DB& db, std::shared_ptr<const HttpOptions> options, std::shared_ptr<Page> page,
                            Listings listings, AsioStream client) {
  boost::beast::flat_buffer buffer;
  Watchdog watchdog(client);
  detail::HeldMemory body(client.stream());
  detail::HeldMemory unsent(client.stream());
  bool stranger = !options->token.empty() || !is_this_machine(client.stream().remote());
  if (stranger) detail::set_stranger(client.stream(), true);
  for (bool more = true; more;) {
    body.set(0);
    beast::request_parser<beast::string_body> parser;
    parser.header_limit(header_bytes_max);
    parser.body_limit(options->body_bytes_max);
    if (!co_await read_request(client, *options, watchdog, buffer, parser, body, stranger)) break;
    const Request request = parser.release();
    more = request.keep_alive();
    const auto target = parse_target(std::string_view(request.target().data(), request.target().size()));
    const Target parsed = target.value_or(Target());
    Exchange exchange{db, *options, listings, client, watchdog, unsent, request, parsed, more};
    if (target) {
      co_await try_to_answer(exchange, *page);
      more = more && exchange.keep_alive;
    } else {
      co_await exchange.send(Error(Errc::invalid_argument, "the path is malformed"));
    }
  }
  client.stream().finish_writing();
}

}  // namespace
}  // namespace http

Result<void> serve_http(DB& db, HttpOptions options) {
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
  const auto shared = std::make_shared<const HttpOptions>(std::move(options));
  const auto page = std::make_shared<http::Page>();
  const http::Listings listings(shared->listings_max);
  // As long as somebody listens, this member keeps the newest changes. Without them, a watcher that comes from another
  // member would have to begin again.
  Subscribe nothing;
  nothing.topic = "flotilla http";
  auto begun = db.subscribe(nothing, [](const News&) {});
  if (!begun) return tl::unexpected(begun.error());
  const auto keeps_changes = std::make_shared<Subscription>(std::move(*begun));
  // All methods begin with one of these letters: CONNECT, DELETE, GET, HEAD, OPTIONS, PATCH, POST, PUT, TRACE.
  return db.streams().peeked_service("CDGHOPT", [&db = db.pinned(), shared, page, listings,
                                                 keeps_changes](Stream stream) {
    AsioStream client(std::move(stream));
    const auto thread = client.get_executor();
    boost::asio::co_spawn(thread, http::serve(db, shared, page, listings, std::move(client)), boost::asio::detached);
  });
}

}  // namespace flotilla
