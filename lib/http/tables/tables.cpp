// The key-value API: /tables/TABLE/KEY.
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "flotilla/detail/catalog_view.hpp"
#include "flotilla/standard.hpp"
#include "http/exchange/exchange.hpp"
#include "http/tables/row_pages.hpp"
#include "http/tables/rows.hpp"

namespace flotilla::http {
namespace {

Reply tables_of(const Exchange& exchange, const ReadTxn& txn) {
  std::string body = "[";
  for (const std::string& name : txn.tables()) {
    if (!exchange.caller.check(txn, {model::Permission::Kind::read, name})) continue;
    body +=
        fmt::format("{}{{\"name\":{},\"rows\":{}}}", body.size() > 1 ? "," : "", json(name), txn.table(name).size());
  }
  return make_reply(beast::status::ok, "application/json", body + "]\n");
}

asio::awaitable<void> changed(Exchange& exchange) {
  std::string tag = exchange.is(beast::verb::put) ? etag(exchange.request.body()) : std::string();
  co_await exchange.send_changed(std::move(tag));
}

Reply condition_failed(const char* why) {
  return make_reply(beast::status::precondition_failed, "application/json",
                    fmt::format("{{\"error\":{}}}\n", json(why)));
}

Reply value_of(const Exchange& exchange, const ReadTxn& txn) {
  if (const auto named = detail::CatalogView(txn).check_name(exchange.target.second); !named)
    return make_reply(named.error());
  const auto value = txn.table(exchange.target.second).get(exchange.target.rest);
  if (txn.error()) return make_reply(*txn.error());
  if (!value) {
    return make_reply(
        Error(Errc::not_found, detail::CatalogView(txn).declared().contains(exchange.target.second)
                                   ? "there is no such stored key. For a key of the declared type, add `?typed`"
                                   : "there is no such key"));
  }
  const std::string tag = etag(*value);
  const std::string wanted = exchange.header("If-Match");
  if (!wanted.empty() && !matches(*value, wanted, Compare::strong)) return condition_failed("the value has changed");
  const std::string known = exchange.header("If-None-Match");
  const bool unchanged = !known.empty() && matches(*value, known, Compare::weak);
  Reply reply = make_reply(unchanged ? beast::status::not_modified : beast::status::ok, "application/octet-stream",
                           unchanged ? std::string() : std::string(*value));
  reply.set(beast::field::etag, tag);
  reply.set("Flotilla-Index", std::to_string(txn.index().value));
  return reply;
}

Result<WantedRows> wanted_rows(const Target& target, const ReadTxn& txn, std::size_t default_limit) {
  if (auto named = detail::CatalogView(txn).check_name(target.second); !named) return fail(named.error());
  const std::string prefix = target.value("prefix").value_or("");
  WantedRows wanted{.table = target.second,
                    .from = std::max(target.value("from").value_or(""), prefix),
                    .to = encoding::end_of_prefix(prefix),
                    .reverse = target.flag("reverse"),
                    .limit = default_limit};
  if (const auto limit = target.value("limit")) wanted.limit = parse_number(*limit).value_or(0);
  if (wanted.limit == 0) return fail(Errc::invalid_argument, "limit is a number from 1 on");
  if (const auto end = target.value("to"); end && (!wanted.to || *end < *wanted.to)) wanted.to = end;
  if (!target.flag("typed")) return wanted;
  Result<TypedRows> typed = select_typed(txn, target, true);
  if (!typed) return fail(typed.error());
  wanted.use(std::move(*typed));
  return wanted;
}

Reply page_of(const Exchange& exchange, const ReadTxn& txn) {
  const Result<WantedRows> wanted = wanted_rows(exchange.target, txn, SIZE_MAX);
  return wanted ? row_page(exchange.target, txn, *wanted) : make_reply(wanted.error());
}

asio::awaitable<void> list_page(Exchange& exchange) {
  return read_and_send(exchange, page_of,
                       exchange.target.flag("typed")
                           ? "consistency, from, to, prefix, limit, reverse, watch, page, typed, key, index"
                           : "consistency, from, to, prefix, limit, reverse, watch, page, typed, shorten");
}

/// Pairs of a table as JSON: {"index": 7, "rows": [{"key": ..., "value": ...}], "more": false}. As NDJSON, each pair is
/// a line.
asio::awaitable<void> list_rows(Exchange& exchange) {
  const Target& target = exchange.target;
  const bool lines = exchange.header("Accept").find("ndjson") != std::string::npos;
  const std::string_view parameters =
      target.flag("typed") ? "consistency, from, to, prefix, limit, reverse, watch, typed, key, index, next, with_type"
                           : "consistency, from, to, prefix, limit, reverse, watch, typed";
  Result<ReadTxn> opened = co_await open_read(exchange, parameters);
  const auto held = exchange.listings.hold(std::move(opened));
  if (!held) co_return co_await exchange.send(held.error());
  const std::shared_ptr<const ReadTxn>& txn = *held;
  Result<WantedRows> wanted = wanted_rows(target, *txn, lines ? SIZE_MAX : 1000);
  if (!wanted) co_return co_await exchange.send(wanted.error());
  const char* const type = lines ? "application/x-ndjson" : "application/json";
  if (exchange.is(beast::verb::head)) co_return co_await exchange.begin_stream(type);
  wanted->after = lines ? "\n" : "";
  wanted->between = lines ? "" : ",";
  const auto rows = std::make_shared<RowJsonWriter>(
      txn, std::move(*wanted), lines ? "" : fmt::format("{{\"index\":{},\"rows\":[", txn->index().value));
  rows->read_piece(std::chrono::milliseconds(1));  // while an error can still be the status
  if (txn->error()) co_return co_await exchange.send(*txn->error());
  co_await exchange.begin_stream(type);
  co_await send_rows(exchange, rows);
  if (txn->error()) co_return exchange.client.close();  // the answer has begun, so only its end can be missing
  std::string text = rows->take();
  const std::string next =
      target.flag("typed") && rows->has_more() ? ",\"next\":" + json(next_token(target, rows->next_key())) : "";
  if (!lines) text += fmt::format("],\"more\":{}{}}}\n", rows->has_more(), next);
  co_await exchange.write(std::move(text));
  co_await exchange.end_stream();
}

/// Returns the steps of a conditional PUT or DELETE. The command itself compares, so a repeated request has the same
/// arguments and the same result.
Batch conditional_change(const Exchange& exchange, const std::string& match, const std::string& no_match) {
  const std::string& table = exchange.target.second;
  const std::string& key = exchange.target.rest;
  Batch steps;
  if (!match.empty()) steps.expect_match(table, key, match);
  if (!no_match.empty()) steps.expect_no_match(table, key, no_match);
  exchange.is(beast::verb::put) ? steps.put(table, key, exchange.request.body()) : steps.remove(table, key);
  return steps;
}

/// PUT and DELETE with If-Match or If-None-Match.
asio::awaitable<void> change_if(Exchange& exchange, const std::string& match, const std::string& no_match) {
  const auto is_wrong = [&](beast::field name, const std::string& etags) {
    return exchange.request.count(name) > 0 && !is_tag_list(etags);
  };
  if (is_wrong(beast::field::if_match, match) || is_wrong(beast::field::if_none_match, no_match)) {
    co_return co_await exchange.send(
        Error(Errc::invalid_argument, "If-Match and If-None-Match take ETags in quotes, or * alone"));
  }
  const Batch steps = conditional_change(exchange, match, no_match);
  Call call(steps.command());
  call.args = steps.args();
  call.options = call_options(exchange);
  Result<Bytes> answer = co_await async_command(exchange.db, std::move(call), use_awaitable);
  const auto result = decode_batch(std::move(answer));
  if (!result) co_return co_await exchange.send(result.error());
  if (result->done) co_return co_await changed(exchange);
  const bool expected_value = !match.empty() && result->failed_step == 0;
  Reply reply = condition_failed(expected_value ? "the value has changed, or the key does not exist"
                                                : "the key exists, with a value that If-None-Match excludes");
  co_await exchange.send(std::move(reply));
}

asio::awaitable<void> change_value(Exchange& exchange) {
  if (const auto wrong = exchange.check_parameters("")) co_return co_await exchange.send(*wrong);
  const std::string match = exchange.header("If-Match");
  const std::string no_match = exchange.header("If-None-Match");
  if (exchange.has_condition()) co_return co_await change_if(exchange, match, no_match);
  const bool removes = exchange.is(beast::verb::delete_);
  Call call(removes ? "remove" : "put", exchange.target.second, exchange.target.rest);
  if (!removes) call.args.push_back(exchange.request.body());
  call.options = call_options(exchange);
  const Result<Bytes> result = co_await async_command(exchange.db, std::move(call), use_awaitable);
  if (!result) co_return co_await exchange.send(result.error());
  const bool existed = *result == std::string_view("\1");
  if (removes && !existed) co_return co_await exchange.send(Error(Errc::not_found, "there is no such key"));
  co_await changed(exchange);
}

asio::awaitable<void> refuse_empty_name(Exchange& exchange) {
  co_await exchange.send(Error(Errc::invalid_argument, "the name of the table is empty"));
}

}  // namespace

asio::awaitable<void> answer_tables(Exchange& exchange) {
  return exchange.target.flag("watch") ? refuse_empty_name(exchange) : read_and_send(exchange, tables_of);
}

asio::awaitable<void> answer_rows(Exchange& exchange) {
  const Target& target = exchange.target;
  if (target.second.empty()) co_return co_await refuse_empty_name(exchange);
  if (target.flag("watch") && exchange.is(beast::verb::head)) co_return co_await exchange.refuse_method("GET");
  if (target.flag("watch")) co_return co_await watch(exchange);
  if (!target.has_rest && target.has("page")) co_return co_await list_page(exchange);
  if (!target.has_rest) co_return co_await list_rows(exchange);
  // A lookup of an empty key must not succeed with all the rows.
  if (target.rest.empty()) {
    co_return co_await exchange.send(
        Error(Errc::invalid_argument, "the key is empty. To list the table, leave out the last slash"));
  }
  const char* const known = target.flag("typed") ? "consistency, typed, with_type" : "consistency, typed";
  const ReplyOf one_row = target.flag("typed") ? typed_row_of : value_of;
  co_await read_and_send(exchange, one_row, known);
}

asio::awaitable<void> answer_change(Exchange& exchange) {
  return exchange.target.second.empty() ? refuse_empty_name(exchange) : change_value(exchange);
}

}  // namespace flotilla::http
