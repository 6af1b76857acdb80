#include "http/exchange/exchange.hpp"

#include <algorithm>
#include <array>
#include <ctime>
#include <utility>

#include <fmt/format.h>

#include "encoding/error_text.hpp"
#include "encoding/error_types.hpp"
#include "flotilla/detail/cause.hpp"
#include "flotilla/detail/host.hpp"
#include "flotilla/model/errors.hpp"
#include "http/request/admission.hpp"
#include "http/request/input.hpp"

namespace flotilla::http {

constexpr std::string_view answer_begin = "HTTP/1.1 ";

/// The names must not depend on the locale.
static const std::string& present_date() {
  thread_local std::time_t known = -1;
  thread_local std::string text;
  const std::time_t now = std::time(nullptr);
  if (std::tm parts{}; std::exchange(known, now) != now && ::gmtime_r(&now, &parts) != nullptr) {
    const auto name = [](std::string_view names, int number) {
      return names.substr(3 * static_cast<std::size_t>(number), 3);
    };
    text = fmt::format("{}, {:02} {} {} {:02}:{:02}:{:02} GMT", name("SunMonTueWedThuFriSat", parts.tm_wday),
                       parts.tm_mday, name("JanFebMarAprMayJunJulAugSepOctNovDec", parts.tm_mon), parts.tm_year + 1900,
                       parts.tm_hour, parts.tm_min, parts.tm_sec);
  }
  return text;
}

Reply make_reply(beast::status status, std::string_view type, std::string body) {
  Reply reply(status, 11);
  reply.set(beast::field::date, present_date());
  if (!type.empty()) reply.set(beast::field::content_type, boost::beast::string_view(type.data(), type.size()));
  reply.set(beast::field::cache_control, "no-store");
  reply.set("X-Content-Type-Options", "nosniff");
  reply.set("Cross-Origin-Resource-Policy", "same-origin");  // over plain HTTP, browsers do not say which page asks
  reply.body() = std::move(body);
  return reply;
}

beast::status status_of(const Error& error) {
  if (model::is_unknown_token(error)) return beast::status::unauthorized;
  if (model::is_denied(error)) return beast::status::forbidden;
  if (error == Errc::invalid_argument) return beast::status::bad_request;
  if (error == Errc::not_found) return beast::status::not_found;
  if (error == Errc::entry_too_large) return beast::status::payload_too_large;
  if (error == Errc::command_failed || error == Errc::too_many_tables) return beast::status::unprocessable_entity;
  if (error == Errc::disk_full || error == Errc::map_full) return beast::status::insufficient_storage;
  if (error == Errc::already_applied) return beast::status::gone;
  if (error == Errc::outcome_unknown) return beast::status::gateway_timeout;
  return beast::status::service_unavailable;
}

static std::string error_fields(const Error& error) {
  const auto parts = detail::parts_of_error(error);
  std::string typed = parts ? fmt::format(R"(,"name":{},"data":{})", json(parts->name), parts->json) : "";
  if (const auto fields = encoding::named_fields_of(error)) typed += R"(,"fields":)" + *fields;
  return fmt::format(R"("error":{}{})", json(encoding::without_cut_character(error.message())), typed);
}

static std::string code_name(const Error& error) {
  return std::string(to_string(static_cast<Errc>(error.code().value())));
}

Reply make_reply(const Error& error) {
  Reply reply = make_reply(status_of(error), "application/json", fmt::format("{{{}}}\n", error_fields(error)));
  reply.set("Flotilla-Error", code_name(error));
  return reply;
}

std::string failure_fields(const Error& error, beast::status status) {
  return fmt::format(R"({},"code":{},"status":{})", error_fields(error), json(code_name(error)),
                     static_cast<unsigned>(status));
}

std::string failure_event(const Error& error) {
  return fmt::format("event: failure\ndata: {{{}}}\n\n", failure_fields(error, status_of(error)));
}

Result<ReadTxn> read_as(DB& db, const model::Caller& caller, const model::Permission& wanted) {
  Result<ReadTxn> txn = detail::Host(db).read();
  if (!txn) return fail(detail::Host(db).for_caller(caller, txn.error()));
  if (const Result<void> allowed = caller.check(*txn, wanted); !allowed)
    return fail(detail::Host(db).for_caller(caller, allowed.error()));
  return txn;
}

Result<ReadTxn> Exchange::read() const {
  return read_as(db, caller, routing.permission);
}

Result<void> Exchange::check_right() const {
  return is_named() ? read().map([](const ReadTxn&) {}) : Result<void>();
}

Reply read_reply(const Exchange& exchange, Result<ReadTxn>& txn, ReplyOf reply_of) {
  Reply reply =
      txn ? reply_of(exchange, *txn) : make_reply(detail::Host(exchange.db).for_caller(exchange.caller, txn.error()));
  if (txn && txn->error()) reply = make_reply(detail::Host(exchange.db).for_caller(exchange.caller, *txn->error()));
  txn = fail(Errc::closed, "");
  return reply;
}

std::string Exchange::header(std::string_view name) const {
  std::string all;
  const auto [begin, end] = request.equal_range(boost::beast::string_view(name.data(), name.size()));
  for (auto at = begin; at != end; ++at) {
    if (at != begin) all += ", ";
    all.append(at->value().data(), at->value().size());
  }
  return all;
}

static std::optional<Error> check_write_headers(const Exchange& exchange) {
  const auto refusal = [](std::string_view problem, std::string_view advice) {
    return Error(Errc::invalid_argument, fmt::format("{}, so nothing was changed. {}", problem, advice));
  };
  if (exchange.is(beast::verb::post) && exchange.has_condition())
    return refusal("POST takes no If-Match or If-None-Match", "Use the steps `match` and `no_match` of POST /batch");
  if (exchange.is(beast::verb::put) && exchange.request.version() < 11 && !exchange.request.has_content_length() &&
      !exchange.request.chunked())
    return refusal("a PUT of HTTP/1.0 has no Content-Length", "Add it, even for an empty value");
  if (exchange.request.count(beast::field::content_range) > 0)
    return refusal("a write cannot have a Content-Range", "Send the whole value");
  // Other values are ignored, because some clients put the character set there.
  const std::string encodings = exchange.header("Content-Encoding");
  for (const char* compression : {"gzip", "x-gzip", "deflate", "br", "zstd", "compress", "snappy", "lz4"}) {
    if (beast::token_list(encodings).exists(compression))
      return refusal("a request cannot be compressed", "Send it without a Content-Encoding");
  }
  const std::size_t keys = exchange.request.count("Idempotency-Key");
  if (keys > 1) return refusal("the request has several Idempotency-Key headers", "Send only one");
  if (keys == 1 && exchange.header("Idempotency-Key").empty())
    return refusal("the Idempotency-Key is empty", "Set it, or leave it out");
  return std::nullopt;
}

std::optional<Error> Exchange::check_parameters(std::string_view known) const {
  if (auto wrong = reads() ? std::nullopt : check_write_headers(*this)) return wrong;
  for (const auto& [name, value] : target.query) {
    constexpr std::string_view truths[] = {"", "true", "false", "1", "0"};
    if ((name == "reverse" || name == "watch" || name == "typed" || name == "with_type" || name == "uncompressed") &&
        std::ranges::find(truths, value) == std::end(truths))
      return Error(Errc::invalid_argument,
                   fmt::format("the parameter `{}` must be `true` or `false`, in lowercase", name));
    if (!name.empty() && fmt::format(" {},", known).find(fmt::format(" {},", name)) != std::string::npos) continue;
    return Error(Errc::invalid_argument, fmt::format("the parameter `{}` is not known here. There {}", name,
                                                     known.empty() ? "are none" : fmt::format("are: {}", known)));
  }
  return std::nullopt;
}

asio::awaitable<void> Exchange::refuse_method(std::string_view allowed) {
  Reply reply = make_reply(beast::status::method_not_allowed, "application/json",
                           fmt::format("{{\"error\":\"this path takes {}\"}}\n", allowed));
  reply.set(beast::field::allow, boost::beast::string_view(allowed.data(), allowed.size()));
  co_await send(std::move(reply));
}

void Exchange::begin_write(std::size_t held_bytes) {
  constexpr std::size_t copied_bytes_max = 256u << 10;  // by AsioStream
  unsent.set(held_bytes + std::min(held_bytes, copied_bytes_max));
  if (unsent.is_expelled()) throw boost::system::system_error(asio::error::no_buffer_space);
  watchdog.expect(write_max);
}

void Exchange::end_write() {
  unsent.set(0);
  watchdog.relax();
}

/// Beast would pass each field on its own, which takes longer than everything else here.
std::string Exchange::head_of(Reply& reply) const {
  on_answer(reply.result_int());
  address_reply(request, options, reply);
  if (!keep_alive || request.version() < 11) reply.set(beast::field::connection, keep_alive ? "keep-alive" : "close");
  if (reply.count(beast::field::upgrade) > 0) {  // RFC 9110, 7.8
    const std::string others(reply[beast::field::connection]);
    reply.set(beast::field::connection, others.empty() ? "upgrade" : "upgrade, " + others);
  }
  std::string head =
      fmt::format("{}{} {}\r\n", answer_begin.substr(probed_bytes), reply.result_int(), std::string(reply.reason()));
  for (const auto& field : reply) {
    head.append(field.name_string().data(), field.name_string().size()).append(": ");
    head.append(field.value().data(), field.value().size()).append("\r\n");
  }
  head += "\r\n";
  return head;
}

std::string_view Exchange::take_probe() {
  return probed_bytes == answer_begin.size() ? std::string_view() : answer_begin.substr(probed_bytes++, 1);
}

asio::awaitable<void> Exchange::probe() {
  const std::string_view next = take_probe();
  if (next.empty()) co_return;
  begin_write(0);
  co_await asio::async_write(client, asio::buffer(next), use_awaitable);
  end_write();
}

asio::awaitable<void> Exchange::send(Reply reply) {
  reply.prepare_payload();
  // These have no body, so they have no size either (RFC 9110, 8.6).
  const bool bodyless = reply.result() == beast::status::no_content || reply.result() == beast::status::not_modified;
  if (bodyless) reply.erase(beast::field::content_length);
  const std::string head = head_of(reply);
  std::array<asio::const_buffer, 2> parts = {asio::buffer(head), asio::buffer(reply.body())};
  if (request.method() == beast::verb::head) parts[1] = asio::const_buffer();
  answer_begun = true;
  begin_write(reply.body().capacity());
  co_await asio::async_write(client, parts, use_awaitable);
  end_write();
}

asio::awaitable<void> Exchange::send(beast::status status, std::string_view type, std::string body) {
  Reply reply = make_reply(status, type, std::move(body));
  co_await send(std::move(reply));
}

asio::awaitable<void> Exchange::send(const Error& error) {
  Reply reply = make_reply(detail::Host(db).for_caller(caller, error));
  // On other paths, 404 would say that the key does not exist.
  if (error == Errc::unknown_command && !reads()) {
    if (target.first == "commands") {
      reply.result(beast::status::not_found);
    } else if (target.first == "sql") {
      reply.result(beast::status::not_implemented);
    } else if (detail::cause_of(error).has(detail::Cause::unregistered)) {
      reply = make_reply(
          Error(error.code(),
                fmt::format("{}. {}", error.message(), detail::row_of(detail::Cause::unregistered).advice), error));
      reply.result(beast::status::not_implemented);
    }
  }
  co_await send(std::move(reply));
}

asio::awaitable<void> Exchange::send_changed(std::string etag) {
  Reply reply = make_reply(beast::status::no_content, {}, {});
  if (!etag.empty()) reply.set(beast::field::etag, etag);
  set_index(reply);
  co_await send(std::move(reply));
}

void Exchange::set_index(Reply& reply) const {
  if (const auto txn = detail::Host(db).read()) reply.set("Flotilla-Index", std::to_string(txn->index().value));
}

asio::awaitable<void> Exchange::begin_stream(std::string_view type, std::optional<std::uint64_t> bytes) {
  Reply reply = make_reply(beast::status::ok, type, {});
  if (knows_chunks()) {
    reply.chunked(true);
  } else {
    if (bytes) reply.content_length(*bytes);
    keep_alive = false;
  }
  sends_events = type.starts_with("text/event-stream");
  if (sends_events) reply.set("X-Accel-Buffering", "no");  // nginx would keep them until its buffer is full
  const std::string head = head_of(reply);
  answer_begun = true;
  begin_write(0);
  co_await asio::async_write(client, asio::buffer(head), use_awaitable);
  end_write();
}

asio::awaitable<void> Exchange::write(std::string text) {
  if (text.empty()) co_return;  // an empty chunk would end the answer
  if (is_named()) co_await end_if_refused();
  is_within_event = !text.ends_with("\n\n");
  co_await write_chunk(text);
}

asio::awaitable<void> Exchange::end_if_refused() {
  const Result<void> allowed = check_right();
  if (allowed) co_return;
  if (sends_events && !is_within_event) {
    const std::string reason = failure_event(allowed.error());
    co_await write_chunk(reason);
    co_await end_stream();
    client.stream().finish_writing();
  }
  throw boost::system::system_error(asio::error::operation_aborted);
}

asio::awaitable<void> Exchange::write_chunk(const std::string& text) {
  const std::string head = knows_chunks() ? fmt::format("{:x}\r\n", text.size()) : "";
  const std::array<asio::const_buffer, 3> chunk = {asio::buffer(head), asio::buffer(text),
                                                   asio::buffer("\r\n", knows_chunks() ? 2 : 0)};
  begin_write(text.size());
  co_await asio::async_write(client, chunk, use_awaitable);
  end_write();
}

asio::awaitable<void> Exchange::end_stream() {
  if (!knows_chunks()) co_return;
  const std::string_view last = "0\r\n\r\n";
  begin_write(0);
  co_await asio::async_write(client, asio::buffer(last), use_awaitable);
  end_write();
}

Result<model::QueryOptions> read_options(const Exchange& exchange, std::string_view parameters) {
  if (const auto wrong = exchange.check_parameters(parameters)) return fail(*wrong);
  Result<model::QueryOptions> options = consistency_of(exchange.target);
  if (options) options->caller = exchange.caller;
  return options;
}

asio::awaitable<Result<ReadTxn>> open_read(Exchange& exchange, std::string_view parameters) {
  const Result<model::QueryOptions> wanted = read_options(exchange, parameters);
  if (!wanted) co_return fail(wanted.error());
  if (wanted->consistency == Consistency::linearizable) {
    const Result<Index> reached = co_await async_barrier(exchange.db, use_awaitable);
    if (!reached) co_return fail(reached.error());
  } else if (wanted->at_least) {
    asio::steady_timer pause(exchange.client.get_executor());
    for (const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(10);;) {
      if (Result<ReadTxn> read = exchange.read(); !read || read->index() >= wanted->at_least) co_return read;
      if (std::chrono::steady_clock::now() > deadline)
        co_return fail(Errc::timeout, fmt::format("this member has not applied entry {} yet", wanted->at_least.value));
      pause.expires_after(std::chrono::milliseconds(10));
      co_await pause.async_wait(use_awaitable);
    }
  }
  co_return exchange.read();
}

asio::awaitable<void> read_and_send(Exchange& exchange, ReplyOf reply_of, std::string_view parameters) {
  Result<ReadTxn> txn = co_await open_read(exchange, parameters);
  Reply reply = read_reply(exchange, txn, reply_of);
  co_await exchange.send(std::move(reply));
}

asio::awaitable<Result<void>> async_long_read(DB& db, const std::function<void()>& work) {
  return detail::initiate<Result<void>>(
      [&db, &work](auto done) {
        detail::Host(db).run_long_read(work, [done](Result<void> result) { done(std::move(result)); });
      },
      use_awaitable);
}

CallOptions call_options(const Exchange& exchange) {
  CallOptions options;
  options.request_id = exchange.header("Idempotency-Key");
  options.caller = exchange.caller;
  return options;
}

}  // namespace flotilla::http
