// /commands: calls any command of the application.
#include "http/calls/commands.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "flotilla/detail/cause.hpp"
#include "flotilla/model/function_json.hpp"
#include "http/calls/queries.hpp"
#include "http/exchange/exchange.hpp"
#include "http/openapi/descriptions.hpp"

namespace flotilla::http {

std::vector<SharedFunction> commands_of(const DB& db) {
  std::vector<SharedFunction> all;
  for (const CommandInfo& command : db.commands())
    all.push_back(std::make_shared<const model::Function>(model::Function::of(command)));
  return all;
}

SharedFunction command_named(const Exchange& exchange, const std::string& name) {
  const auto found = std::ranges::lower_bound(exchange.commands, name, {}, &model::Function::name);
  if (found != exchange.commands.end() && (*found)->name == name) return *found;
  return std::make_shared<const model::Function>(model::Function{name});
}

Result<Call> call_from_json(const Exchange& exchange, const model::Caller& caller, SharedFunction& function,
                            std::string_view body, std::string_view signature) {
  auto arguments = detail::Host(exchange.db).command_from_json(*function, body, signature);
  if (arguments) {
    Call call(function->name);
    call.args = std::move(arguments->args);
    call.options.signature = std::move(arguments->signature);
    if (arguments->shown) function = arguments->shown;
    return call;
  }
  if (!function->is_typed || caller.name().empty()) return fail(arguments.error());
  // The error describes the parameters, which are not for a token that may not call the command.
  const auto allowed = read_as(exchange.db, caller, {model::Permission::Kind::command, function->name});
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

/// Whether the call has failed for good. Any other error of a retry says nothing about earlier attempts.
bool is_commands_own(const Error& error) {
  const bool has_its_code = error == Errc::command_failed || error == Errc::invalid_argument ||
                            error == Errc::not_found || error == Errc::too_many_tables;
  return has_its_code && !model::is_denied(error) && !detail::cause_of(error).has(detail::Cause::other_types);
}

Reply failure_reply(const Exchange& exchange, const Error& error) {
  Reply reply = make_reply(detail::Host(exchange.db).for_caller(exchange.caller, error));
  exchange.set_index(reply);
  return reply;
}

}  // namespace

asio::awaitable<void> answer_commands(Exchange& exchange) {
  const std::string& name = exchange.target.second;
  if (name.empty()) co_return co_await answer_openapi(exchange);
  if (const auto wrong = exchange.check_parameters("signature, with_type")) co_return co_await exchange.send(*wrong);
  SharedFunction function = command_named(exchange, name);
  auto call =
      call_from_json(exchange, exchange.caller, function, exchange.request.body(), signature_in(exchange.target));
  if (!call) co_return co_await exchange.send(call.error());
  call->options.signature = std::exchange(call->options, call_options(exchange)).signature;
  const Result<Bytes> result = co_await async_command(exchange.db, std::move(*call), use_awaitable);
  if (!result && !is_commands_own(result.error())) co_return co_await exchange.send(result.error());
  Reply reply = result ? command_reply(exchange, *function, *result) : failure_reply(exchange, result.error());
  co_await exchange.send(std::move(reply));
}

}  // namespace flotilla::http
