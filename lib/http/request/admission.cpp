#include "http/request/admission.hpp"

#include <algorithm>

#include <arpa/inet.h>

#include <fmt/format.h>
#include <boost/beast/core/string.hpp>

#include "common/access.hpp"
#include "flotilla/model/tokens.hpp"
#include "http/request/origins.hpp"
#include "http/request/text.hpp"

namespace flotilla::http {
namespace {

/// Compares without regard to case.
bool is_same_word(std::string_view left, std::string_view right) {
  return boost::beast::iequals({left.data(), left.size()}, {right.data(), right.size()});
}

std::string_view field_of(const beast::request_header<>& request, beast::field name) {
  const auto value = request[name];
  return {value.data(), value.size()};
}

bool is_ipv6(std::string_view text) {
  in6_addr address{};
  return ::inet_pton(AF_INET6, std::string(text.substr(0, text.find('%'))).c_str(), &address) == 1;
}

/// Returns the name in "NAME:PORT" or in a URL. A proxy may change the port, and the port says nothing about who owns the name.
std::string_view name_in(std::string_view listed) {
  if (const std::size_t scheme = listed.find("://"); scheme != std::string_view::npos) listed.remove_prefix(scheme + 3);
  listed.remove_prefix(std::min(listed.find_first_not_of(' '), listed.size()));
  return listed.substr(0, listed.find_first_of(":/ "));
}

/// An IP address cannot be given another meaning by a name server, but a name can.
bool is_known(std::string_view host, const std::vector<std::string>& hosts) {
  if (host.empty()) return true;  // HTTP/1.0; browsers always send it
  if (const std::size_t port = host.rfind(':'); port != std::string_view::npos && !host.ends_with(']')) {
    if (host.find_first_not_of("0123456789", port + 1) != std::string_view::npos) return false;
    host = host.substr(0, port);
  }
  if (host.starts_with('[') && host.ends_with(']')) return is_ipv6(host.substr(1, host.size() - 2));
  const bool is_number = host.find_first_not_of("0123456789.") == std::string_view::npos;
  return is_number || is_same_word(host, "localhost") ||
         std::any_of(hosts.begin(), hosts.end(),
                     [&](const std::string& known) { return is_same_word(name_in(known), host); });
}

/// Whether the text is a host with an optional port (RFC 9110, 7.2).
bool is_well_formed_host(std::string_view host) {
  if (const std::size_t port = host.rfind(':'); port != std::string_view::npos && !host.ends_with(']')) {
    if (host.find_first_not_of("0123456789", port + 1) != std::string_view::npos) return false;
    host = host.substr(0, port);
  }
  if (host.starts_with('[') && host.ends_with(']')) return is_ipv6(host.substr(1, host.size() - 2));
  return host.find_first_not_of("abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-._~%!$&'()*+,;=") ==
         std::string_view::npos;
}

/// Quotes a header for a message.
std::string shown_header(std::string_view value) {
  constexpr std::size_t shown_max = 100;
  return json_text(value.substr(0, shown_max));
}

bool is_from_other_site(const beast::request_header<>& request, std::string_view host) {
  const std::string_view origin = field_of(request, beast::field::origin);
  const std::size_t scheme = origin.find("://");
  if (!origin.empty() && (scheme == std::string_view::npos || !is_same_word(origin.substr(scheme + 3), host)))
    return true;
  // A page can also make a browser load an address as an image or frame, which sends no Origin. To follow a link is
  // allowed.
  const auto site = request["Sec-Fetch-Site"];
  const bool follows_link = request.method() == beast::verb::get && request["Sec-Fetch-Dest"] == "document";
  return (site == "cross-site" || site == "same-site") && !follows_link;
}

Objection other_site_objection(const beast::request_header<>& request) {
  const std::string_view origin = field_of(request, beast::field::origin);
  const std::string_view page = origin.empty() ? referring_origin(request) : origin;
  return {beast::status::forbidden,
          "web pages on another host or port must not use this member, unless their origin is in HttpOptions::origins "
          "or --http-origins, or for your own routes in Routes::origins. " +
              (page.empty() ? "This request names no origin" : "This request comes from " + shown_header(page)),
          true};
}

constexpr std::string_view bearer = "Bearer ";

/// Returns what follows the scheme, and the spaces after that (RFC 9110, 11.4).
std::string_view after_scheme(std::string_view authorization, std::string_view scheme) {
  return authorization.substr(std::min(authorization.find_first_not_of(' ', scheme.size()), authorization.size()));
}

bool is_bearer(std::string_view authorization) {
  return is_same_word(authorization.substr(0, bearer.size()), bearer);
}

/// Returns an empty string if there is none.
std::string token_in(std::string_view authorization) {
  constexpr std::string_view basic = "Basic ";
  if (is_bearer(authorization)) return std::string(after_scheme(authorization, bearer));
  if (!is_same_word(authorization.substr(0, basic.size()), basic)) return {};
  const auto user = encoding::base64_decode(after_scheme(authorization, basic));
  const std::size_t colon = user ? user->find(':') : std::string::npos;
  return colon == std::string::npos ? std::string() : user->substr(colon + 1);
}

/// Returns why the request is refused whatever token it has, or nullopt.
std::optional<Objection> objection_to(const beast::request_header<>& request, bool is_open, bool is_listed,
                                      const HttpOptions& options) {
  const std::string_view encoding = field_of(request, beast::field::transfer_encoding);
  if (request.count(beast::field::transfer_encoding) > 1 || (!encoding.empty() && !is_same_word(encoding, "chunked"))) {
    return Objection{beast::status::not_implemented, "the only transfer encoding is `chunked`"};
  }
  const std::string_view host = field_of(request, beast::field::host);
  const bool one_host = request.count(beast::field::host) == 1 || (request.version() < 11 && host.empty());
  if (!one_host || request.count(beast::field::origin) > 1) {
    return Objection{beast::status::bad_request, "a request has one header `Host`, and at most one `Origin`"};
  }
  if (const auto objection = is_open ? std::nullopt : host_objection(request, options)) return objection;
  if (!is_well_formed_host(host)) return Objection{beast::status::bad_request, "the header `Host` is malformed"};
  if (!is_listed && is_from_other_site(request, host)) return other_site_objection(request);
  constexpr std::size_t socket_key_bytes = 16;  // RFC 6455, 4.2.1
  if (request.count(beast::field::sec_websocket_key) > 0 &&
      encoding::base64_decode(field_of(request, beast::field::sec_websocket_key)).value_or("").size() !=
          socket_key_bytes)
    return Objection{beast::status::bad_request, "the header `Sec-WebSocket-Key` must be 16 bytes in base64"};
  return std::nullopt;
}

}  // namespace

std::optional<Objection> host_objection(const beast::request_header<>& request, const HttpOptions& options) {
  const std::string_view host = field_of(request, beast::field::host);
  if (is_known(host, options.hosts)) return std::nullopt;
  return Objection{beast::status::misdirected_request,
                   fmt::format("this member is not known under the name in `Host`; add that name, without a port, to "
                               "HttpOptions::hosts or --http-hosts. This request is for {}",
                               shown_header(host)),
                   true};
}

bool is_forwarded(const beast::request_header<>& request) {
  return request.count(beast::field::forwarded) + request.count("X-Forwarded-For") + request.count("X-Real-IP") > 0;
}

Admission admit(const beast::request_header<>& request, bool is_open, const PortRefusals& port,
                const HttpOptions& options, bool has_routes) {
  using As = Admission::As;
  const bool is_listed = listed_origin(request, options) != nullptr;
  // A page cannot read why its preflight was refused. So that passes with any host, and the request itself gets the cause.
  const bool is_preflight = is_listed && request.method() == beast::verb::options;
  if (const auto objection = objection_to(request, is_open || is_preflight, is_listed, options))
    return {.objection = objection};
  if (is_preflight) return {As::preflight};
  if (is_open) return {As::stranger};

  const Objection lacks_token{beast::status::unauthorized, "send the header `Authorization: Bearer TOKEN`"};
  const std::string_view authorization = field_of(request, beast::field::authorization);
  // A browser adds the password that its user has given to the status page, also to the requests of other pages.
  if (is_listed && !is_bearer(authorization)) return {.objection = lacks_token};
  std::string token = token_in(authorization);
  if (!token.empty() && !port.with_token.empty())
    return {.objection = Objection{beast::status::forbidden, std::string(port.with_token)}};
  if (!options.token.empty() && is_equal_secret(token, options.token)) return {As::application};
  if (detail::is_named_token(token)) return {.as = As::holder, .named_token = std::move(token)};
  const Objection wrong_token{beast::status::unauthorized,
                              "this member does not know the token. Check that it was copied completely"};
  if (!options.token.empty() || is_listed) return {.objection = token.empty() ? lacks_token : wrong_token};
  if (has_routes && !token.empty()) {
    return {.objection = Objection{beast::status::unauthorized,
                                   "this member does not know the token. Send it alone, without JSON or a second "
                                   "`Bearer`. Without --http-token, only sign-ins and named tokens are accepted, "
                                   "which begin with flt_"}};
  }
  if (has_routes) {
    return {.objection = Objection{beast::status::unauthorized,
                                   "this is no route of the application, so it needs a token even on loopback: send a "
                                   "named token, or set --http-token or HttpOptions::token and send that"}};
  }
  // A client that means to act with a token must not get the rights of its user instead.
  if (port.without_token.empty() && request.count(beast::field::authorization) > 0)
    return {.objection = token.empty() ? lacks_token : wrong_token};
  if (port.without_token.empty()) return {As::application};
  return {.objection = Objection{beast::status::unauthorized, std::string(port.without_token)}};
}

std::optional<Objection> objection_to_open(const beast::request_header<>& request, bool is_listed,
                                           const HttpOptions& options) {
  return objection_to(request, true, is_listed, options);
}

std::string_view explicit_token(const beast::request_header<>& request) {
  const std::string_view authorization = field_of(request, beast::field::authorization);
  for (const std::string_view scheme : {bearer, std::string_view("Token ")}) {
    if (is_same_word(authorization.substr(0, scheme.size()), scheme)) return after_scheme(authorization, scheme);
  }
  return {};
}

void address_reply(const beast::request_header<>& request, const HttpOptions& options,
                   beast::response_header<>& reply) {
  const std::string* const origin = listed_origin(request, options);
  if (origin != nullptr && reply.count(beast::field::access_control_allow_origin) == 0)
    set_cors_headers(*origin, reply);
  if (reply.result() != beast::status::unauthorized || reply.count(beast::field::www_authenticate) > 0) return;
  // After `Basic`, a browser would ask its user for a password although a script has sent the request.
  const bool is_script = origin != nullptr || is_bearer(field_of(request, beast::field::authorization));
  reply.set(beast::field::www_authenticate, is_script ? R"(Bearer realm="flotilla")" : R"(Basic realm="flotilla")");
}

}  // namespace flotilla::http
