// /commands: calls any command of the application, and describes all of them to programs that generate clients.
#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "flotilla/call_json.hpp"
#include "http/exchange.hpp"
#include "http/value.hpp"
#include "openapi_text.hpp"

namespace flotilla::http {
namespace {

Json list_of(const std::vector<std::string>& schemas) {
  if (schemas.empty()) return {{"type", "array"}, {"maxItems", 0}};
  Json items = Json::array();
  for (const std::string& schema : schemas) items.push_back(Json::parse(schema));
  return {{"type", "array"}, {"prefixItems", items}, {"minItems", items.size()}, {"maxItems", items.size()}};
}

/// Replaces the description of a call of any command by that of `command`.
Json describe(Json call, const CommandInfo& command) {
  Json& post = call["post"];
  post.erase("parameters");
  post["parameters"] = Json::array({{{"$ref", "#/components/parameters/idempotency_key"}}});
  post["operationId"] = "command_" + command.name;
  post["summary"] = "Runs the command " + command.name + ".";
  if (!command.types) return call;
  post["requestBody"]["required"] = !command.types->parameters.empty();
  post["requestBody"]["content"]["application/json"]["schema"] = list_of(command.types->parameters);
  post["responses"]["200"]["content"]["application/json"]["schema"]["properties"]["result"] =
      Json::parse(command.types->result);
  return call;
}

std::string percent_encode(std::string_view text) {
  std::string encoded;
  for (const char byte : text) {
    const bool plain = (byte >= '0' && byte <= '9') || (byte >= 'A' && byte <= 'Z') || (byte >= 'a' && byte <= 'z') ||
                       std::string_view("-._~").find(byte) != std::string_view::npos;
    encoded += plain ? std::string(1, byte) : fmt::format("%{:02X}", static_cast<unsigned char>(byte));
  }
  return encoded;
}

/// openapi.json has the requests that all members know, and a general one for commands.
std::string openapi(const std::vector<CommandInfo>& commands) {
  Json document = Json::parse(openapi_text);
  Json& paths = document["paths"];
  const Json any = paths["/commands/{name}"];
  for (const CommandInfo& command : commands)
    paths["/commands/" + percent_encode(command.name)] = describe(any, command);
  return document.dump(2, ' ', false, Json::error_handler_t::replace) + "\n";
}

bool is_typed(const std::vector<CommandInfo>& commands, const std::string& name) {
  const auto found =
      std::lower_bound(commands.begin(), commands.end(), name,
                       [](const CommandInfo& one, const std::string& other) { return one.name < other; });
  return found != commands.end() && found->name == name && found->types;
}

}  // namespace

asio::awaitable<void> answer_commands(Exchange& exchange) {
  const std::string& name = exchange.target.second;
  if (exchange.target.has_rest) co_return co_await exchange.send(Error(Errc::not_found, "there is no such path"));
  if (!(name.empty() ? exchange.reads() : exchange.is(beast::verb::post))) {
    co_return co_await exchange.refuse_method(name.empty() ? "GET, HEAD" : "POST");
  }
  if (const auto wrong = exchange.check_parameters("")) co_return co_await exchange.send(*wrong);
  if (name.empty()) {
    std::string body = openapi(exchange.db.commands());
    co_return co_await exchange.send(beast::status::ok, "application/json", std::move(body));
  }
  const bool typed = is_typed(exchange.db.commands(), name);
  const std::string& body = exchange.request.body();
  auto arguments = json_arguments(body.empty() ? "[]" : body, typed);
  if (!arguments) co_return co_await exchange.send(arguments.error());
  Call call(name);
  call.args = std::move(*arguments);
  call.options = call_options(exchange);
  const Result<Bytes> result = co_await async_command(exchange.db, std::move(call), use_awaitable);
  if (!result) co_return co_await exchange.send(result.error());
  std::string answer = fmt::format("{{\"result\":{}}}\n", json_result(*result, typed));
  Reply reply = make_reply(beast::status::ok, "application/json", std::move(answer));
  exchange.set_index(reply);
  co_await exchange.send(std::move(reply));
}

}  // namespace flotilla::http
