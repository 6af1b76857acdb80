// Routes of the application, on the HTTP server of a member. docs/routes.md teaches them.
//
//   web::Routes routes;
//   routes.get("/api/notes/{id}", web::signed_in("web"),
//              [](web::Request& request) { return request.query(note_of(request.path<int>("id"))); });
//   return run_command_line(argc, argv, commands, routes);
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include "flotilla/command_line.hpp"
#include "flotilla/detail/type_info.hpp"
#include "flotilla/detail/type_tree.hpp"
#include "flotilla/http.hpp"
#include "flotilla/model/query.hpp"
#include "flotilla/model/tokens.hpp"

namespace flotilla::http {
class Application;
struct Visit;
}  // namespace flotilla::http

namespace flotilla::detail {

enum class Audience : std::uint8_t { administrators, any_token, signed_in, optional_sign_in, anyone };

template <class T>
const TypeTree& route_type() {
  static const TypeTree type = TypeTree::parse(meaning_text<T>()).value();
  return type;
}

/// With a `field`, the value becomes the only field of an object.
std::string route_json(const TypeTree& type, const Bytes& value, std::optional<std::string_view> field);

}  // namespace flotilla::detail

namespace flotilla::web {

/// Who may call a route. A client sends its token as `Authorization: Bearer TOKEN` or `Authorization: Token TOKEN`.
class Access {
 public:
  /// For the library. Use one of the names below.
  Access(detail::Audience audience, std::string_view issuer = {}) : audience_(audience), issuer_(issuer) {}
  detail::Audience audience() const { return audience_; }
  const std::string& issuer() const { return issuer_; }
  bool is_for_users() const {
    return audience_ == detail::Audience::signed_in || audience_ == detail::Audience::optional_sign_in;
  }

 private:
  detail::Audience audience_;
  std::string issuer_;
};

/// Every client may call the route. It counts as a visitor, which is a client without a token, even if it sends one.
inline constexpr auto anyone = detail::Audience::anyone;
/// Needs a sign-in of this issuer (model/sign_ins.hpp), so Request::user() is never empty.
inline Access signed_in(std::string_view issuer) {
  return {detail::Audience::signed_in, issuer};
}
/// The same, but a client without a token is a visitor.
inline Access optional_sign_in(std::string_view issuer) {
  return {detail::Audience::optional_sign_in, issuer};
}
/// Needs a named token, a sign-in or HttpOptions::token, whatever its permissions are.
inline constexpr auto any_token = detail::Audience::any_token;
/// Needs HttpOptions::token, or a named token with the permission `administer`.
inline constexpr auto administrators = detail::Audience::administrators;

struct Response {
  unsigned status = 200;  ///< 200 to 599
  std::string body = {};
  std::string content_type = "text/plain; charset=utf-8";
  /// They replace the defaults, such as `Cache-Control: no-store`. Only the server may set Content-Length,
  /// Transfer-Encoding and Connection.
  std::vector<std::pair<std::string, std::string>> headers = {};

  [[nodiscard]] Response with_header(std::string name, std::string value) && {
    headers.emplace_back(std::move(name), std::move(value));
    return std::move(*this);
  }
};

/// Returns a value as JSON (docs/values.md). It may have any type that a Command can return.
template <class T>
[[nodiscard]] Response json(const T& value, unsigned status = 200) {
  return {status, detail::route_json(detail::route_type<T>(), encode_value(value), std::nullopt), "application/json"};
}
/// The same for an object with one field: `{"user": ...}`.
template <class T>
[[nodiscard]] Response json_field(std::string_view field, const T& value, unsigned status = 200) {
  return {status, detail::route_json(detail::route_type<T>(), encode_value(value), field), "application/json"};
}

/// These end a handler by an exception. The client gets the error, after Routes::on_error has seen it.
[[noreturn]] void refuse(const Error& error);
[[noreturn]] void refuse(unsigned status, std::string message);

/// Runs commands and queries for a request, and waits for them. Only its handler may use it, on one thread at a time.
class Calls {
 public:
  Calls(const Calls&) = delete;
  Calls& operator=(const Calls&) = delete;

  /// If the request has an Idempotency-Key, the command takes effect at most once.
  template <class R>
  [[nodiscard]] Result<R> try_call(const CallOf<R>& command) const {
    return command.result(run_command(command.name, command.args));
  }
  /// The query sees all commands that were acknowledged before the request arrived, and those of the request. The client of a
  /// GET route may ask for less, with the parameter `consistency`.
  template <class R>
  [[nodiscard]] Result<R> try_query(const model::QueryCall<R>& wanted) const {
    return wanted.result(run_query(wanted.name, wanted.args));
  }
  /// These two pass an error to refuse().
  template <class R>
  R call(const CallOf<R>& command) const {
    return value_of(try_call(command));
  }
  template <class R>
  R query(const model::QueryCall<R>& wanted) const {
    return value_of(try_query(wanted));
  }

 protected:
  Calls(http::Visit& visit, bool has_all_rights) : visit_(visit), has_all_rights_(has_all_rights) {}
  http::Visit& visit() const { return visit_; }

 private:
  template <class R>
  static R value_of(Result<R> result) {
    if (!result) refuse(result.error());
    if constexpr (!std::is_void_v<R>) return std::move(*result);
  }
  Result<Bytes> run_command(std::string_view name, const std::vector<Bytes>& args) const;
  Result<model::Answer<>> run_query(std::string_view name, const std::vector<Bytes>& args) const;

  http::Visit& visit_;
  bool has_all_rights_;
};

/// Calls with all permissions, in which txn.caller() is empty. They ignore the parameter `consistency`. They fail with the
/// status 401 if the request's token or sign-in has ended, unless the handler itself has ended it.
class ApplicationCalls : public Calls {
 public:
  /// Calls on the DB itself are independent of the request, so they do not use its Idempotency-Key. The request's token is
  /// checked only here, and a failure goes to refuse().
  DB& db() const;

 private:
  friend class Request;
  explicit ApplicationCalls(http::Visit& its_visit) : Calls(its_visit, true) {}
};

/// One HTTP request. Its commands and queries run with the permissions of the client. Input that does not fit its type ends the handler with the
/// status 400 and the cause. The views are valid until the handler returns.
class Request : public Calls {
 public:
  /// For the library.
  explicit Request(http::Visit& its_visit) : Calls(its_visit, false) {}

  /// Returns the part of the path for which the route has `{name}`.
  template <class T = std::string>
  T path(std::string_view name) const {
    return decoded<T>(encoded_part(detail::route_type<T>(), name));
  }
  /// Returns a parameter after the `?`. It is required, unless T is a std::optional or you pass a default. A vector or a set
  /// has one element for each time that the parameter is given.
  template <class T = std::string>
  T parameter(std::string_view name) const {
    return decoded<T>(encoded_parameter(detail::route_type<T>(), name));
  }
  template <class T = std::string>
  T parameter(std::string_view name, const std::type_identity_t<T>& otherwise) const {
    return parameter<std::optional<T>>(name).value_or(otherwise);
  }
  /// Reads the body as JSON. With a `field`, the body is an object with that one field: `{"user": ...}`.
  template <class T>
  T body(std::optional<std::string_view> field = std::nullopt) const {
    return decoded<T>(encoded_body(detail::route_type<T>(), field));
  }
  std::string_view raw_body() const;
  /// Returns an empty text if there is no such header. Several headers with this name are joined with commas.
  std::string header(std::string_view name) const;

  /// The IP address of the connection's other end, without a port. Behind a proxy, that is the proxy.
  const std::string& client_address() const;

  /// What txn.caller() returns in the calls of this request. It is model::visitor for a visitor, and empty for HttpOptions::token.
  std::string_view caller() const;
  /// The token of that caller.
  const std::string& token() const;
  /// The user of a route with signed_in() or optional_sign_in(). Otherwise, it is empty.
  const std::string& user() const;
  /// Returns calls with full access, for what the client itself may not do, such as reading the hash of a password.
  ApplicationCalls as_application() const { return ApplicationCalls(visit()); }

 private:
  template <class T>
  static T decoded(const Bytes& bytes) {
    static_assert(!std::is_same_v<T, std::string_view>, "a std::string_view would dangle: use std::string");
    auto value = T();
    if (!decode_value(bytes, value)) refuse(400, "the request has a value that its type cannot hold");
    return value;
  }
  Bytes encoded_part(const detail::TypeTree& type, std::string_view name) const;
  Bytes encoded_parameter(const detail::TypeTree& type, std::string_view name) const;
  Bytes encoded_body(const detail::TypeTree& type, std::optional<std::string_view> field) const;
};

/// A function that takes a Request&. It returns a Response, a value for json(), nothing for the status 204, or a Result of one
/// of these. It may block, and DB::close() waits for it. Several threads run it at the same time.
class Handler {
 public:
  template <class F>
  requires std::is_invocable_v<const F&, Request&> Handler(F function)
      : run_([function = std::move(function)](Request& request) {
          if constexpr (std::is_void_v<std::invoke_result_t<const F&, Request&>>) {
            function(request);
            return Response{204};
          } else {
            return response_of(function(request));
          }
        }) {}

  Response run(Request& request) const { return run_(request); }

 private:
  static Response response_of(Response response) { return response; }
  template <class T>
  static Response response_of(const T& value) {
    return web::json(value);
  }
  template <class T>
  static Response response_of(const Result<T>& result) {
    if (!result) refuse(result.error());
    if constexpr (std::is_void_v<T>) {
      return {204};
    } else {
      return response_of(*result);
    }
  }

  std::function<Response(Request&)> run_;
};

class Routes {
 public:
  /// A path is like "/api/notes/{id}". A fixed part wins over a parameter. get() also answers HEAD.
  Routes& get(std::string path, Access access, Handler handler);
  Routes& post(std::string path, Access access, Handler handler);
  Routes& put(std::string path, Access access, Handler handler);
  Routes& patch(std::string path, Access access, Handler handler);
  /// For DELETE.
  Routes& remove(std::string path, Access access, Handler handler);

  /// Lets handlers run these commands and queries for a visitor, with model::visitor as txn.caller(). Any other call for a visitor
  /// fails with the status 401. This opens no built-in route.
  template <class... Functions>
  Routes& allow_visitors(const Functions&... functions) {
    (allow(functions), ...);
    return *this;
  }

  /// Returns the error with which serve_http() would refuse these routes.
  [[nodiscard]] Result<void> check() const;

  /// Web origins whose pages may call these routes, besides HttpOptions::origins. "*" stands for all.
  std::vector<std::string> origins = {};
  /// Gets each error of these routes with the default response, and returns the response to send. For a visitor or a sign-in, the
  /// library's messages have no keys or values any more. It must not block. Thread: any.
  std::function<Response(const Error& error, const Response& usual)> on_error = {};
  /// Whether Request::body() skips the fields that its type lacks, instead of refusing them.
  bool ignores_unknown_fields = false;
  /// HttpOptions::body_bytes_max applies too.
  std::size_t body_bytes_max = 1u << 20;
  /// How many handlers run at a time, and how many requests may wait for them. Further ones get the status 503. Visitors
  /// get at most half of each.
  unsigned threads_max = 64;
  unsigned waiting_max = 1024;

 private:
  friend class http::Application;
  struct Declared {
    std::string_view method;
    std::string path;
    Access access;
    Handler handler;
  };
  Routes& add(Declared route);
  template <class Signature>
  void allow(const Command<Signature>& command) {
    visitors_rights_.emplace(model::Permission::Kind::command, command.name());
  }
  template <class Signature>
  void allow(const model::Query<Signature>& query) {
    visitors_rights_.emplace(model::Permission::Kind::query, query.name());
  }

  std::vector<Declared> declared_;
  std::set<std::pair<model::Permission::Kind, std::string>> visitors_rights_;
};

}  // namespace flotilla::web

namespace flotilla {

/// Adds the HTTP server with these routes. The built-in routes then need a token even on the same machine, because the clients
/// of a proxy seem to come from there. Errors: as in http.hpp; invalid_argument, if a route is malformed, conflicts with
/// another one, or begins like a built-in one.
[[nodiscard]] Result<void> serve_http(DB& db, HttpOptions options, const web::Routes& routes);

/// Runs the program `flotilla` with your commands, as in command_line.hpp. Its subcommand `serve` also serves the routes.
int run_command_line(int argc, char** argv, const Commands& commands, const web::Routes& routes);

namespace detail {
int run_with_services(int argc, char** argv, const Commands& commands, const web::Routes& routes,
                      const StartServices& start);
}

/// Does the same, and also hosts your own services, as in command_line.hpp.
template <std::invocable<DB&> Start>
int run_command_line(int argc, char** argv, const Commands& commands, const web::Routes& routes, Start start) {
  return detail::run_with_services(argc, argv, commands, routes, detail::services_of(start));
}

}  // namespace flotilla
