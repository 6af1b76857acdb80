// /members and /transfer: who belongs to the cluster, and who leads. See the same functions of DB.
#include <functional>
#include <utility>

#include <fmt/format.h>

#include "encoding/value.hpp"
#include "flotilla/json.hpp"
#include "http/exchange/exchange.hpp"
#include "http/request/input.hpp"
#include "standard/etag.hpp"

namespace flotilla::http {
namespace {

using Done = std::future<Result<void>>;

Done refused(std::string why) {
  std::promise<Result<void>> promise;
  promise.set_value(fail(Errc::invalid_argument, std::move(why) + ". Nothing was changed"));
  return promise.get_future();
}

/// Returns the entity tag of the list, which covers what `PUT /members` can change.
std::string members_etag(const std::vector<MemberInfo>& members) {
  std::string all;
  for (const MemberInfo& one : members) all += fmt::format("{} {} {}\n", one.id.value, one.address, one.voter);
  return etag(all);
}

/// A complete list that was made from an old one would remove the members that have joined since.
std::optional<Reply> check_precondition(const Exchange& exchange) {
  const std::string seen = exchange.header("If-Match");
  if (seen == members_etag(exchange.db.status().members)) return std::nullopt;
  Reply reply = make_reply(
      Error(Errc::invalid_argument,
            seen.empty()
                ? "send the ETag of GET /members in the header If-Match. Nothing was changed"
                : "the members are not those of the ETag in If-Match. Nothing was changed. Check GET /members again"));
  reply.result(seen.empty() ? beast::status::precondition_required : beast::status::precondition_failed);
  return reply;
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
  if (!added) return refused(added.error().message());
  return id ? db.replace(*id, *added) : db.add_learner(added->id, added->address);
}

}  // namespace

asio::awaitable<void> answer_members(Exchange& exchange) {
  const Target& target = exchange.target;
  const bool transfers = target.first == "transfer";
  const std::string_view parameters = transfers ? "to" : "";
  if (const auto wrong = exchange.check_parameters(parameters)) co_return co_await exchange.send(*wrong);
  if (exchange.reads()) {
    const Status status = exchange.db.status();
    const encoding::Json all = encoding::Json::parse(to_json(status), nullptr, false);
    Reply reply = make_reply(beast::status::ok, "application/json", all["members"].dump() + "\n");
    reply.set(beast::field::etag, members_etag(status.members));
    co_return co_await exchange.send(std::move(reply));
  }
  if (exchange.is_named()) {  // the leader does not check the token, and this member may not know of a revocation yet
    const Result<ReadTxn> current = co_await open_read(exchange, parameters);
    if (!current) co_return co_await exchange.send(current.error());
  }
  std::optional<Reply> outdated = exchange.is(beast::verb::put) ? check_precondition(exchange) : std::nullopt;
  if (outdated) co_return co_await exchange.send(std::move(*outdated));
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
