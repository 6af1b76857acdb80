// /commands: calls any command of the application.
#include "http/calls/commands.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "flotilla/model/function_json.hpp"
#include "http/calls/queries.hpp"
#include "http/exchange/exchange.hpp"
#include "http/openapi/descriptions.hpp"

namespace flotilla::http {

model::Function command_named(const DB& db, const std::string& name) {
  const auto found = std::ranges::lower_bound(db.commands(), name, {}, &CommandInfo::name);
  return found == db.commands().end() || found->name != name ? model::Function{name} : model::Function::of(*found);
}

Result<std::vector<Bytes>> command_arguments(const Exchange& exchange, const model::Caller& caller,
                                             const model::Function& function, std::string_view body) {
  auto arguments = model::arguments_from_json(function, body);
  if (arguments || !function.is_typed || caller.name().empty()) return arguments;
  // The error describes the parameters, which are not for a token that may not call the command.
  const auto allowed = read_as(exchange.db, caller, {model::Permission::Kind::command, function.name});
  return fail(allowed ? arguments.error() : allowed.error());
}

Result<std::string> command_result_as_json(const model::Function& function, const Bytes& result) {
  Result<std::string> shown = model::result_as_json(function, result);
  if (shown) return shown;
  return fail(
      Error(Errc::already_applied, "the command has taken effect, but " + shown.error().message(), shown.error()));
}

namespace {

Reply command_reply(const Exchange& exchange, const model::Function& function, const Bytes& result) {
  const Result<std::string> shown = command_result_as_json(function, result);
  if (!shown) return make_reply(shown.error());
  const std::string type = type_field(function, exchange.target.flag("with_type"));
  Reply reply = make_reply(beast::status::ok, "application/json", fmt::format("{{\"result\":{}{}}}\n", *shown, type));
  exchange.set_index(reply);
  return reply;
}

}  // namespace

asio::awaitable<void> answer_commands(Exchange& exchange) {
  const std::string& name = exchange.target.second;
  if (name.empty()) co_return co_await answer_openapi(exchange);
  if (const auto wrong = exchange.check_parameters("with_type")) co_return co_await exchange.send(*wrong);
  const model::Function function = command_named(exchange.db, name);
  auto arguments = command_arguments(exchange, exchange.caller, function, exchange.request.body());
  if (!arguments) co_return co_await exchange.send(arguments.error());
  Call call(name);
  call.args = std::move(*arguments);
  call.options = call_options(exchange);
  const Result<Bytes> result = co_await async_command(exchange.db, std::move(call), use_awaitable);
  if (!result) co_return co_await exchange.send(result.error());
  Reply reply = command_reply(exchange, function, *result);
  co_await exchange.send(std::move(reply));
}

}  // namespace flotilla::http
