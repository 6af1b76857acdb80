// /consumers: see flotilla/model/consumers.hpp. The database checks the permissions for a consumer's events.
#include "flotilla/model/consumers.hpp"

#include <algorithm>
#include <memory>
#include <utility>

#include <fmt/format.h>

#include "encoding/value.hpp"
#include "flotilla/detail/value_text.hpp"
#include "http/exchange/exchange.hpp"

namespace flotilla::http {
namespace {

using ConsumerAction = detail::ConsumerRequest::Action;

Result<model::Interest> parse_interest(std::string_view body) {
  const auto wrong = [] {
    return fail(Errc::invalid_argument, R"(the body is empty, or has the form {"tables": ["a"], "topics": ["b"]})");
  };
  if (body.size() > piece_bytes)
    return fail(Errc::entry_too_large, "the tables and topics of a consumer have at most 64 KiB");
  const auto is_shallow = [](int depth, encoding::Json::parse_event_t, encoding::Json&) { return depth <= 2; };
  const encoding::Json given = encoding::Json::parse(body.empty() ? "{}" : body, is_shallow, false);
  if (!given.is_object()) return wrong();
  model::Interest interest;
  for (const auto& field : given.items()) {
    if ((field.key() != "tables" && field.key() != "topics") || !field.value().is_array()) return wrong();
    for (const encoding::Json& name : field.value()) {
      if (!name.is_string()) return wrong();
      (field.key() == "tables" ? interest.tables : interest.topics).push_back(name.get<std::string>());
    }
  }
  return interest;
}

Result<detail::ConsumerRequest> consumer_request(const Exchange& exchange) {
  const Target& target = exchange.target;
  const bool reads = target.rest == "events";
  if (const auto wrong = exchange.check_parameters(reads                          ? "after, limit, wait"
                                                   : target.rest == "acknowledge" ? "position"
                                                                                  : ""))
    return fail(*wrong);
  if (target.second.empty()) return detail::ConsumerRequest();
  if (exchange.is(beast::verb::delete_)) return detail::ConsumerRequest{ConsumerAction::remove, target.second};
  if (target.rest == "reset") return detail::ConsumerRequest{ConsumerAction::reset, target.second};
  if (exchange.is(beast::verb::put)) {
    return parse_interest(exchange.request.body()).map([&](const model::Interest& interest) {
      return detail::ConsumerRequest{ConsumerAction::create, target.second, interest};
    });
  }
  if (!reads && !target.has("position"))
    return fail(Errc::invalid_argument, "name the position of the last page in the query: ?position=...");
  const auto limit = parse_number(target.value("limit").value_or("1000"));
  if (!limit) return fail(Errc::invalid_argument, "`limit` is a number of events");
  const auto wait =
      detail::read_duration(target.value("wait").value_or("0"), std::chrono::milliseconds(1), std::chrono::seconds(1));
  if (!wait) return fail(Errc::invalid_argument, "`wait` must be " + wait.error().message(), wait.error());
  return detail::ConsumerRequest{
      reads ? ConsumerAction::read : ConsumerAction::acknowledge,
      target.second,
      {},
      {*limit, std::chrono::milliseconds(*wait), target.value(reads ? "after" : "position").value_or("")}};
}

asio::awaitable<Result<Bytes>> ask_database(Exchange& exchange, const detail::ConsumerRequest& request) {
  return detail::initiate<Result<Bytes>>(
      [&exchange, &request](auto done) { ask_consumers(exchange.db, request, exchange.caller, done); }, use_awaitable);
}

std::string page_json(const model::EventPage& page) {
  std::string events = model::json_lines(page);
  if (!events.empty()) events.pop_back();
  std::ranges::replace(events, '\n', ',');
  return fmt::format(R"({{"events":[{}],"position":"{}","last":{}}})", events, page.position, page.is_last);
}

/// Gives permanent errors their own statuses, because a client retries after 503, which would not help with them.
Reply consumer_refusal(const Error& error) {
  Reply reply = make_reply(error);
  if (error == Errc::damaged) reply.result(beast::status::gone);
  if (error == Errc::wrong_cluster) reply.result(beast::status::conflict);
  if (error == Errc::unknown_command) reply.result(beast::status::not_implemented);
  return reply;
}

}  // namespace

asio::awaitable<void> answer_consumers(Exchange& exchange) {
  const Result<detail::ConsumerRequest> request = consumer_request(exchange);
  if (!request) co_return co_await exchange.send(request.error());
  const auto answer = std::make_shared<Result<Bytes>>();
  *answer = co_await ask_database(exchange, *request);
  if (*answer && !exchange.reads()) co_return co_await exchange.send_changed();
  if (*answer && request->action == ConsumerAction::list)
    *answer = detail::decode_consumers(**answer).map(model::consumers_json);
  if (*answer && request->action == ConsumerAction::read) {
    const std::function<void()> convert = [answer] {
      *answer = detail::decode_event_page(std::move(**answer)).map(page_json);
    };
    const Result<void> converted = co_await async_long_read(exchange.db, convert);
    if (!converted) co_return co_await exchange.send(converted.error());
  }
  Reply reply = *answer ? make_reply(beast::status::ok, "application/json", std::move(**answer) + '\n')
                        : consumer_refusal(answer->error());
  co_await exchange.send(std::move(reply));
}

}  // namespace flotilla::http
