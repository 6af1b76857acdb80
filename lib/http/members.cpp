// /members and /transfer: who belongs to the cluster, and who leads. See the same functions of DB.
#include <functional>
#include <utility>

#include "flotilla/json.hpp"
#include "http/exchange.hpp"
#include "http/input.hpp"
#include "http/value.hpp"

namespace flotilla::http {
namespace {

using Done = std::future<Result<void>>;

Done refused(std::string why) {
  std::promise<Result<void>> promise;
  promise.set_value(fail(Errc::invalid_argument, std::move(why) + ". Nothing was changed"));
  return promise.get_future();
}

Done change_all(DB& db, std::string_view body) {
  auto members = parse_members(body);
  return members ? db.change_members(std::move(*members)) : refused(members.error().message());
}

/// Starts the change that a request asks for. `action`: what follows the id, such as "promote".
Done start_change(DB& db, beast::verb method, const std::string& member, const std::string& action,
                  const std::string& body) {
  if (member.empty() && method == beast::verb::put) return change_all(db, body);
  const auto id = parse_node_id(member);
  if (!member.empty() && !id) return refused("the id of a member is a hexadecimal number; GET /members lists them");
  if (method == beast::verb::delete_) return db.remove(*id);
  if (action == "promote") return db.promote(*id);
  const auto added = parse_member(body);
  if (!added) return refused(R"(the body is a member such as {"id":"0123456789abcdef","address":"10.0.0.4:7481"})");
  return id ? db.replace(*id, *added) : db.add_learner(added->id, added->address);
}

/// The methods of a path, or an empty string if there is no such path.
std::string_view methods_of(const Target& target) {
  if (target.first == "transfer") return target.second.empty() ? "POST" : "";
  if (target.second.empty()) return target.rest.empty() ? "GET, HEAD, POST, PUT" : "";
  if (!target.has_rest) return "DELETE";
  return target.rest == "promote" || target.rest == "replace" ? "POST" : "";
}

}  // namespace

asio::awaitable<void> answer_members(Exchange& exchange) {
  const Target& target = exchange.target;
  const std::string_view methods = methods_of(target);
  if (methods.empty()) co_return co_await exchange.send(Error(Errc::not_found, "there is no such path"));
  const auto name = exchange.request.method_string();
  if (exchange.is(beast::verb::unknown) || methods.find({name.data(), name.size()}) == std::string_view::npos) {
    co_return co_await exchange.refuse_method(methods);
  }
  const bool transfers = target.first == "transfer";
  if (const auto wrong = exchange.check_parameters(transfers ? "to" : "")) co_return co_await exchange.send(*wrong);
  if (exchange.reads()) {
    const Json all = Json::parse(to_json(exchange.db.status()), nullptr, false);
    std::string body = all["members"].dump() + "\n";
    co_return co_await exchange.send(beast::status::ok, "application/json", std::move(body));
  }
  Done change;
  if (transfers) {
    const auto to = target.value("to");
    const auto id = parse_node_id(to.value_or(""));
    const bool is_wrong = to ? !id : exchange.request.body().find("to") != std::string::npos;
    change =
        is_wrong ? refused("name the new leader by its id in the query: ?to=ID") : exchange.db.transfer_leadership(id);
  } else {
    change = start_change(exchange.db, exchange.request.method(), target.second, target.rest, exchange.request.body());
  }
  const Result<void> done = co_await result_of(exchange, std::move(change));
  if (!done) co_return co_await exchange.send(done.error());
  co_await exchange.send_changed();
}

}  // namespace flotilla::http
