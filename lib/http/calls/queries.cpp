// /queries/NAME: runs a query of the application on the threads for queries.
#include "http/calls/queries.hpp"

#include <algorithm>
#include <memory>
#include <utility>

#include <fmt/format.h>

#include "flotilla/detail/host.hpp"
#include "flotilla/model/function_json.hpp"
#include "http/exchange/presence.hpp"

namespace flotilla::http {
namespace {

Result<QueryRequest> parse_query_request(const Exchange& exchange, const model::Function& function) {
  auto options = read_options(exchange, exchange.reads() ? "args, consistency, signature, watch, with_type"
                                                         : "consistency, signature, watch, with_type");
  if (!options) return fail(options.error());
  if (exchange.reads() && !exchange.request.body().empty())
    return fail(Errc::invalid_argument, "GET takes the arguments in the parameter `args`. To send a body, use POST");
  const auto given = exchange.target.query.find("args");
  auto request = query_from_json(exchange.db, function,
                                 given != exchange.target.query.end() ? given->second : exchange.request.body(),
                                 signature_in(exchange.target), std::move(*options));
  if (request) request->wants_type = exchange.target.flag("with_type");
  return request;
}

asio::awaitable<Result<model::Answer<>>> run_query(DB& db, QueryRequest& wanted, const PresenceWatch& presence) {
  return detail::initiate<Result<model::Answer<>>>(
      [&db, &wanted, &presence](auto done) {
        detail::Host(db).start_query(wanted.function->name, std::move(wanted.args), wanted.options, done,
                                     presence.abandoned());
      },
      use_awaitable);
}

}  // namespace

std::string_view signature_in(const Target& target) {
  const auto given = target.query.find("signature");
  return given == target.query.end() ? std::string_view() : given->second;
}

Result<QueryRequest> query_from_json(DB& db, const model::Function& function, std::string_view body,
                                     std::string_view signature, model::QueryOptions options) {
  auto call = detail::Host(db).query_from_json(function, body, signature);
  if (!call) return fail(call.error());
  options.signature = std::move(call->signature);
  return QueryRequest{call->shown ? std::move(call->shown) : unowned(function), std::move(call->args),
                      std::move(options)};
}

asio::awaitable<Result<JsonAnswer>> async_answer_as_json(DB& db, const model::Function& function,
                                                         model::Answer<> answer, bool wants_type) {
  if (answer.value.size() <= piece_bytes) co_return answer_as_json(function, answer, wants_type);
  // Converting megabytes here would delay the other clients of this thread.
  const auto text = std::make_shared<Result<JsonAnswer>>();
  const std::function<void()> convert = [text, function, wants_type, answer = std::move(answer)] {
    *text = answer_as_json(function, answer, wants_type);
  };
  const Result<void> converted = co_await async_long_read(db, convert);
  if (!converted) co_return fail(converted.error());
  co_return std::move(*text);
}

Result<const model::Function*> query_named(const Exchange& exchange, const std::string& name) {
  const auto function = std::ranges::lower_bound(exchange.queries, name, {}, &model::Function::name);
  if (function != exchange.queries.end() && function->name == name) return &*function;
  return fail(Errc::unknown_command, fmt::format("this member has no query {}. GET /schema lists them", json(name)));
}

std::string JsonAnswer::text() const {
  return fmt::format(R"({{"result":{}{},"index":{}}})", result, type, index.value);
}

std::string type_field(const model::Function& function, bool is_wanted) {
  return is_wanted && !function.result.empty() ? R"(,"type":)" + json(function.noted_result()) : "";
}

Result<JsonAnswer> answer_as_json(const model::Function& function, const model::Answer<>& answer, bool wants_type) {
  Result<std::string> result =
      function.name == detail::sql_query ? sql_result_as_json(answer) : model::result_as_json(function, answer.value);
  if (!result) return fail(result.error());
  return JsonAnswer{std::move(*result), answer.index, type_field(function, wants_type)};
}

asio::awaitable<void> answer_query(Exchange& exchange) {
  const Result<const model::Function*> function = query_named(exchange, exchange.target.second);
  if (!function) {
    Reply reply = make_reply(function.error());
    reply.result(beast::status::not_found);
    co_return co_await exchange.send(std::move(reply));
  }
  Result<QueryRequest> wanted = parse_query_request(exchange, **function);
  co_await answer_query_request(exchange, wanted);
}

asio::awaitable<void> answer_query_request(Exchange& exchange, Result<QueryRequest>& wanted) {
  if (!wanted) co_return co_await exchange.send(wanted.error());
  if (exchange.target.flag("watch")) co_return co_await watch_query(exchange, *wanted);

  PresenceWatch presence(exchange);
  Result<model::Answer<>> answered = co_await run_query(exchange.db, *wanted, presence);
  co_await presence.finish();
  if (!answered) co_return co_await exchange.send(answered.error());
  const Index index = answered->index;
  asio::awaitable<Result<JsonAnswer>> converting =
      async_answer_as_json(exchange.db, *wanted->function, std::move(*answered), wanted->wants_type);
  const Result<JsonAnswer> shown = co_await std::move(converting);
  if (!shown) co_return co_await exchange.send(shown.error());
  Reply reply = make_reply(beast::status::ok, "application/json", shown->text() + '\n');
  reply.set("Flotilla-Index", std::to_string(index.value));
  co_await exchange.send(std::move(reply));
}

}  // namespace flotilla::http
