#include "http/admission.hpp"

#include <algorithm>
#include <cctype>

#include <arpa/inet.h>

#include "common/access.hpp"
#include "http/text.hpp"

namespace flotilla::http {
namespace {

/// Compares without regard to case.
bool is_same_word(std::string_view left, std::string_view right) {
  return left.size() == right.size() && std::equal(left.begin(), left.end(), right.begin(), [](char one, char other) {
           return std::tolower(static_cast<unsigned char>(one)) == std::tolower(static_cast<unsigned char>(other));
         });
}

std::string_view field_of(const beast::request_header<>& request, beast::field name) {
  const auto value = request[name];
  return {value.data(), value.size()};
}

bool is_ipv6(std::string_view text) {
  in6_addr address{};
  return ::inet_pton(AF_INET6, std::string(text.substr(0, text.find('%'))).c_str(), &address) == 1;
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
         std::any_of(hosts.begin(), hosts.end(), [&](const std::string& known) { return is_same_word(known, host); });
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

bool has_token(std::string_view authorization, std::string_view token) {
  constexpr std::string_view bearer = "Bearer ";
  constexpr std::string_view basic = "Basic ";
  if (is_same_word(authorization.substr(0, bearer.size()), bearer))
    return is_equal_secret(authorization.substr(bearer.size()), token);
  if (!is_same_word(authorization.substr(0, basic.size()), basic)) return false;
  const auto user = base64_decode(authorization.substr(basic.size()));
  const std::size_t colon = user ? user->find(':') : std::string::npos;
  return colon != std::string::npos && is_equal_secret(std::string_view(*user).substr(colon + 1), token);
}

}  // namespace

bool is_probe(const beast::request_header<>& request) {
  const auto path = request.target().substr(0, request.target().find('?'));
  return path == "/healthz" || path == "/readyz";
}

std::optional<Objection> objection_to(const beast::request_header<>& request, const Address& remote,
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
  if (!is_probe(request) && !is_known(host, options.hosts)) {
    return Objection{beast::status::misdirected_request,
                     "this member is not known under the name in `Host`; add that name, without a port, to "
                     "HttpOptions::hosts or --http-hosts"};
  }
  if (is_from_other_site(request, host)) {
    return Objection{beast::status::forbidden, "web pages on another host or port must not use this member"};
  }
  if (is_probe(request)) return std::nullopt;
  if (options.token.empty()) {
    if (is_this_machine(remote)) return std::nullopt;
    return Objection{
        beast::status::forbidden,
        "this member has no token, so it serves only loopback clients: set --http-token or HttpOptions::token"};
  }
  if (has_token(field_of(request, beast::field::authorization), options.token)) return std::nullopt;
  return Objection{beast::status::unauthorized, "send the header `Authorization: Bearer TOKEN`"};
}

}  // namespace flotilla::http
