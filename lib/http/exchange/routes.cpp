// The table of all built-in routes, each with the permission that it needs. The permission is checked in three places:
// by the server before it reads the body, by open_read() in the transaction that it returns, and by Exchange::write()
// before each part of a stream.
#include "http/exchange/routes.hpp"

#include <algorithm>
#include <array>

#include <fmt/format.h>

#include "http/exchange/exchange.hpp"

namespace flotilla::http {

/// Who may use a route.
class RouteAccess {
  using Kind = model::Permission::Kind;

 public:
  static constexpr RouteAccess anybody() { return {Kind::nothing, {}, true}; }
  /// Any valid token is enough, either because the answer shows only what the token may use, or because the database
  /// checks the command that the route calls.
  static constexpr RouteAccess any_token() { return {Kind::nothing, {}, false}; }
  /// `action` completes the message of a refusal.
  static constexpr RouteAccess administer(std::string_view action) { return {Kind::administer, action, false}; }
  static constexpr RouteAccess monitor(std::string_view action) { return {Kind::monitor, action, false}; }
  static constexpr RouteAccess sql() { return {Kind::query, detail::sql_query, false}; }
  // These permissions apply to the table or query that the second segment of the path names.
  static constexpr RouteAccess read() { return {Kind::read, {}, false}; }
  static constexpr RouteAccess write() { return {Kind::write, {}, false}; }
  static constexpr RouteAccess query() { return {Kind::query, {}, false}; }

  bool is_open() const { return is_open_; }
  model::Permission permission(const Target& target) const {
    return {kind_, action_.empty() ? std::string_view(target.second) : action_};
  }

 private:
  constexpr RouteAccess(Kind kind, std::string_view action, bool is_open)
      : kind_(kind), action_(action), is_open_(is_open) {}

  Kind kind_;
  std::string_view action_;
  bool is_open_;
};

class Route {
 public:
  using Handler = asio::awaitable<void>(Exchange&);

  /// A path has up to three parts. `{name}` stands for any text that is not empty, and `{name?}` for any text.
  constexpr Route(std::string_view its_methods, std::string_view its_path, RouteAccess its_access, Handler& its_handler)
      : methods(its_methods), path(its_path), access(its_access), handler(&its_handler) {
    for (std::string_view rest = path; !rest.empty(); ++depth_) {
      rest.remove_prefix(1);
      parts_.at(depth_) = rest.substr(0, rest.find('/'));
      rest.remove_prefix(parts_.at(depth_).size());
    }
  }

  bool has_path(const Target& target) const {
    const std::size_t depth = target.has_rest ? 3 : target.second.empty() ? 1 : 2;
    return depth == depth_ && parts_[0] == target.first && fits(parts_[1], target.second) &&
           fits(parts_[2], target.rest);
  }
  /// Calls `visit` with each method.
  void each_method(const auto& visit) const {
    for (std::size_t at = 0; at < methods.size();) {
      const std::size_t end = std::min(methods.find(", ", at), methods.size());
      visit(methods.substr(at, end - at));
      at = end + 2;
    }
  }

  std::string_view methods;
  std::string_view path;
  RouteAccess access;
  Handler* handler;

 private:
  static bool fits(std::string_view pattern, std::string_view part) {
    return pattern.starts_with('{') ? !part.empty() || pattern.ends_with("?}") : pattern == part;
  }

  std::array<std::string_view, 3> parts_ = {};
  std::size_t depth_ = 0;
};

namespace {

constexpr RouteAccess sees_status = RouteAccess::monitor("see the status");
constexpr RouteAccess changes_members = RouteAccess::administer("change the members");

constexpr std::array all_routes{
    Route("GET, HEAD", "/tables", RouteAccess::any_token(), answer_tables),
    Route("GET, HEAD", "/tables/{table}", RouteAccess::read(), answer_rows),
    Route("GET, HEAD", "/tables/{table?}/{key?}", RouteAccess::read(), answer_rows),
    Route("PUT, DELETE", "/tables/{table?}/{key}", RouteAccess::write(), answer_change),
    Route("GET, HEAD, POST", "/queries/{name}", RouteAccess::query(), answer_query),
    Route("POST", "/sql", RouteAccess::sql(), answer_sql),
    Route("GET", "/live", RouteAccess::anybody(), answer_live),  // its first message has the token
    Route("POST", "/commands/{name}", RouteAccess::any_token(), answer_commands),
    Route("POST", "/batch", RouteAccess::any_token(), answer_batch),
    Route("POST", "/batch/read", RouteAccess::any_token(), answer_transaction),
    Route("POST", "/batch/commit", RouteAccess::any_token(), answer_transaction),
    Route("GET, HEAD", "/commands", RouteAccess::any_token(), answer_commands),
    Route("GET, HEAD", "/openapi.json", RouteAccess::any_token(), answer_commands),
    Route("GET, HEAD", "/schema", RouteAccess::any_token(), answer_schema),
    Route("GET, HEAD", "/consumers", RouteAccess::monitor("list the consumers"), answer_consumers),
    Route("PUT, DELETE", "/consumers/{name}", RouteAccess::administer("create or remove a consumer"), answer_consumers),
    Route("GET", "/consumers/{name}/events", RouteAccess::any_token(), answer_consumers),
    Route("POST", "/consumers/{name}/acknowledge", RouteAccess::any_token(), answer_consumers),
    Route("POST", "/consumers/{name}/reset", RouteAccess::administer("reset a consumer"), answer_consumers),
    Route("POST", "/sign-ins", RouteAccess::any_token(), answer_sign_ins),
    Route("DELETE", "/sign-ins/{user}", RouteAccess::any_token(), answer_sign_ins),
    Route("DELETE", "/sign-in", RouteAccess::any_token(), answer_sign_ins),

    Route("GET, HEAD", "/healthz", RouteAccess::anybody(), answer_probe),
    Route("GET, HEAD", "/readyz", RouteAccess::anybody(), answer_probe),
    Route("GET, HEAD", "/status", sees_status, answer_status),
    Route("GET, HEAD", "/metrics", RouteAccess::monitor("see the metrics"), answer_metrics),
    Route("GET", "/backup", RouteAccess::administer("make a backup"), answer_backup),
    Route("GET, HEAD", "/members", RouteAccess::monitor("list the members"), answer_members),
    Route("POST, PUT", "/members", changes_members, answer_members),
    Route("DELETE", "/members/{id}", changes_members, answer_members),
    Route("POST", "/members/{id}/promote", changes_members, answer_members),
    Route("POST", "/members/{id}/replace", changes_members, answer_members),
    Route("POST", "/transfer", RouteAccess::administer("transfer the leadership"), answer_members),

    Route("GET, HEAD", "/", RouteAccess::any_token(), answer_page),
    Route("GET, HEAD", "/status/files/{name}", RouteAccess::any_token(), answer_page),
    Route("GET, HEAD", "/status/caller", RouteAccess::any_token(), answer_page_caller),
    Route("GET, HEAD", "/status/events", sees_status, answer_page_events),
    Route("GET, HEAD", "/status/calls", RouteAccess::monitor("see the metrics"), answer_page_calls),
    Route("GET, HEAD", "/status/timers", RouteAccess::administer("list the timers"), answer_page_timers),
    Route("GET, HEAD", "/status/declarations", RouteAccess::any_token(), answer_page_declarations),
};

asio::awaitable<void> answer_without_route(Exchange& exchange) {
  if (!exchange.routing.other_methods.empty())
    co_return co_await exchange.refuse_method(exchange.routing.other_methods);
  co_await exchange.send(Error(Errc::not_found, "there is no such path; GET /openapi.json describes all requests"));
}

}  // namespace

Routing find_route(std::string_view method, const Target& target) {
  Routing none;
  for (const Route& route : all_routes) {
    if (!route.has_path(target)) continue;
    bool takes_method = false;
    route.each_method([&](std::string_view one) { takes_method = takes_method || one == method; });
    if (takes_method) return {&route, route.access.is_open(), route.access.permission(target), {}, route.path};
    none.is_open = route.access.is_open();
    none.other_methods.append(none.other_methods.empty() ? "" : ", ").append(route.methods);
  }
  return none;
}

std::vector<std::string> route_names() {
  std::vector<std::string> names;
  for (const Route& route : all_routes)
    route.each_method([&](std::string_view method) { names.push_back(fmt::format("{} {}", method, route.path)); });
  return names;
}

asio::awaitable<void> answer(Exchange& exchange) {
  const Route* const route = exchange.routing.route;
  return route != nullptr ? route->handler(exchange) : answer_without_route(exchange);
}

}  // namespace flotilla::http
