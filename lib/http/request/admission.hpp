// Decides from its header whether a request is answered. It needs no connection, so tests/fuzz/http_fuzz.cpp can call it.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include <boost/beast/http/message.hpp>

#include "flotilla/http.hpp"

namespace flotilla::http {

namespace beast = boost::beast::http;

struct Objection {
  beast::status status;
  std::string why;
  bool lacks_setting = false;  ///< a host or an origin is not listed. A browser hides that answer, so it is logged too
};

struct Admission {
  enum class As : std::uint8_t {
    stranger,     ///< it has proved nothing, so it gets only a refusal or an open route
    preflight,    ///< a stranger too: a browser that asks whether its page may send a request
    holder,       ///< of `named_token`, which has not been looked up yet
    application,  ///< it has all rights
  };
  As as = As::stranger;
  std::optional<Objection> objection = {};  ///< why the request is refused
  std::string named_token = {};
};

/// Why the port refuses the client of a request (flotilla/detail/access.hpp). An empty text admits it.
struct PortRefusals {
  std::string_view without_token;
  std::string_view with_token = {};
};

/// Whether a proxy says that it has passed the request on.
bool is_forwarded(const beast::request_header<>& request);

/// `is_open`: the path needs no token. `has_routes`: of the application, whose proxy may run as the member's own user.
Admission admit(const beast::request_header<>& request, bool is_open, const PortRefusals& port,
                const HttpOptions& options, bool has_routes = false);

/// Refuses a name in `Host` that the options do not list. admit() leaves this check to the handler of an open path.
std::optional<Objection> host_objection(const beast::request_header<>& request, const HttpOptions& options);

/// Returns why even a path without a token would refuse the request. `is_listed`: its origin is allowed.
std::optional<Objection> objection_to_open(const beast::request_header<>& request, bool is_listed,
                                           const HttpOptions& options);
/// Returns what follows `Authorization: Bearer` or `Authorization: Token`, which no browser sends by itself, or an empty text.
std::string_view explicit_token(const beast::request_header<>& request);

/// Adds the headers that depend on who has asked, unless the reply has them: those for a page of another origin, and the challenge
/// of a 401.
void address_reply(const beast::request_header<>& request, const HttpOptions& options, beast::response_header<>& reply);

}  // namespace flotilla::http
