#include "http/openapi/descriptions.hpp"

#include <utility>

#include <fmt/format.h>

#include "http/openapi/openapi.hpp"

namespace flotilla::http {
namespace {

Result<AllowedApi> allowed_functions(const Exchange& exchange) {
  return model::functions_of(exchange.db, exchange.caller).map([](model::Functions&& functions) {
    return AllowedApi{.functions = std::move(functions)};
  });
}

Result<AllowedApi> allowed_api_in(const Exchange& exchange, const ReadTxn& txn) {
  using Kind = model::Permission::Kind;
  auto tables = model::recorded_tables(txn);
  if (!tables) return fail(tables.error());
  std::erase_if(*tables, [&](const model::RecordedTable& table) {
    return !exchange.caller.check(txn, {Kind::read, table.name()});
  });
  Result<AllowedApi> api = allowed_functions(exchange);
  if (!api) return api;
  api->tables = std::move(*tables);
  api->may_administer = exchange.caller.check(txn, {Kind::administer}).has_value();
  api->may_monitor = exchange.caller.check(txn, {Kind::monitor}).has_value();
  api->may_run_sql = exchange.caller.check(txn, {Kind::query, detail::sql_query}).has_value();
  return api;
}

template <class Items, class Describe>
std::string json_array_of(const Items& items, Describe describe) {
  std::string list;
  for (const auto& item : items) list += (list.empty() ? "" : ",") + describe(item);
  return '[' + list + ']';
}

std::string function_description(const model::Function& function) {
  const bool has_notes =
      function.noted_parameters() != function.parameters || function.noted_result() != function.result;
  const std::string meanings =
      fmt::format(R"(,"meanings":{{"parameters":{},"result":{}}})", json_array_of(function.noted_parameters(), json),
                  function.result.empty() ? "null" : json(function.noted_result()));
  return fmt::format(R"({{"name":{},"typed":{},"parameters":{},{}"result":{}{}}})", json(function.name),
                     function.is_typed, json_array_of(function.parameters, json),
                     function.parameter_names.empty()
                         ? ""
                         : fmt::format(R"("names":{},)", json_array_of(function.parameter_names, json)),
                     function.result.empty() ? "null" : json(function.result), has_notes ? meanings : "");
}

Reply schema_reply(const Exchange& exchange, const ReadTxn& txn) {
  const Result<AllowedApi> api = allowed_api_in(exchange, txn);
  if (!api) return make_reply(api.error());
  const auto table_description = [](const model::RecordedTable& table) { return table.description(); };
  return make_reply(
      beast::status::ok, "application/json",
      fmt::format("{{\"tables\":{},\"commands\":{},\"queries\":{}}}\n", json_array_of(api->tables, table_description),
                  json_array_of(api->functions.commands, function_description),
                  json_array_of(api->functions.queries, function_description)));
}

Reply openapi_reply(const Result<AllowedApi>& api) {
  if (!api) return make_reply(api.error());
  return make_reply(beast::status::ok, "application/json", openapi_document(*api));
}

Reply openapi_reply_in(const Exchange& exchange, const ReadTxn& txn) {
  return openapi_reply(allowed_api_in(exchange, txn));
}

}  // namespace

asio::awaitable<void> answer_schema(Exchange& exchange) {
  return read_and_send(exchange, schema_reply);
}

asio::awaitable<void> answer_openapi(Exchange& exchange) {
  // A generator must see the tables of a migration that has just ended, so this waits for the leader if there is one.
  if (exchange.target.has("consistency") || exchange.db.status().leader)
    co_return co_await read_and_send(exchange, openapi_reply_in);
  Reply reply;
  Result<ReadTxn> txn = exchange.read();
  if (const auto wrong = exchange.check_parameters("consistency")) {
    reply = make_reply(*wrong);
  } else if (txn || exchange.is_named()) {
    reply = read_reply(exchange, txn, openapi_reply_in);
  } else {  // this works even if the database has failed
    reply = openapi_reply(allowed_functions(exchange));
  }
  co_await exchange.send(std::move(reply));
}

}  // namespace flotilla::http
