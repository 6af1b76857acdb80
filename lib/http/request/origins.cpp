#include "http/request/origins.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "flotilla/detail/value_text.hpp"
#include "http/request/text.hpp"

namespace flotilla::http {
namespace {

bool consists_of(std::string_view text, std::string_view characters) {
  return !text.empty() && text.find_first_not_of(characters) == std::string_view::npos;
}

bool is_origin_host(std::string_view host) {
  if (host.starts_with('[') && host.ends_with(']'))
    return consists_of(host.substr(1, host.size() - 2), "0123456789abcdef:");
  return consists_of(host, "abcdefghijklmnopqrstuvwxyz0123456789-._");
}

}  // namespace

Result<std::string> normal_origin(std::string_view text) {
  const auto wrong = [text] {
    return fail(Errc::invalid_argument,
                fmt::format("{} is no web origin. Write SCHEME://HOST or SCHEME://HOST:PORT, such as "
                            "https://shop.example.com, without a path or a `*`",
                            json(text)));
  };
  const std::string lower = detail::in_lowercase(text.ends_with('/') ? text.substr(0, text.size() - 1) : text);
  const std::size_t slashes = lower.find("://");
  if (slashes == std::string::npos) return wrong();
  const std::string_view scheme = std::string_view(lower).substr(0, slashes);
  std::string_view host = std::string_view(lower).substr(slashes + 3);
  std::string port;
  if (const std::size_t colon = host.rfind(':'); colon != std::string_view::npos && !host.ends_with(']')) {
    const std::uint64_t number = parse_number(host.substr(colon + 1)).value_or(0);
    if (number == 0 || number > 65535) return wrong();
    const bool is_default = (scheme == "http" && number == 80) || (scheme == "https" && number == 443);
    if (!is_default) port = fmt::format(":{}", number);
    host = host.substr(0, colon);
  }
  if (!consists_of(scheme, "abcdefghijklmnopqrstuvwxyz0123456789+-.") || !is_origin_host(host)) return wrong();
  return fmt::format("{}://{}{}", scheme, host, port);
}

const std::string* listed_origin(const beast::request_header<>& request, const HttpOptions& options) {
  if (options.origins.empty()) return nullptr;
  const auto origin = request[beast::field::origin];
  const auto found = std::ranges::find(options.origins, std::string_view(origin.data(), origin.size()));
  return found == options.origins.end() ? nullptr : &*found;
}

std::string_view referring_origin(const beast::request_header<>& request) {
  const auto referer = request[beast::field::referer];
  const std::string_view page(referer.data(), referer.size());
  const std::size_t slashes = page.find("://");
  return slashes == std::string_view::npos ? std::string_view() : page.substr(0, page.find('/', slashes + 3));
}

void set_cors_headers(const std::string& origin, beast::response_header<>& reply) {
  reply.set(beast::field::access_control_allow_origin, origin);
  reply.set(beast::field::access_control_expose_headers, "ETag, Flotilla-Error, Flotilla-Index");
  reply.set(beast::field::vary, "Origin");
}

void set_preflight_headers(const beast::request_header<>& request, beast::response_header<>& reply) {
  reply.set(beast::field::access_control_allow_methods, "GET, HEAD, POST, PUT, DELETE");
  // The `*` admits the headers that libraries add. It does not stand for Authorization, and for no header at all if the request
  // has credentials.
  std::string allowed = "Authorization, Content-Type, Idempotency-Key, Last-Event-ID, *";
  if (const auto wanted = request[beast::field::access_control_request_headers]; !wanted.empty())
    allowed.append(", ").append(wanted.data(), wanted.size());
  reply.set(beast::field::access_control_allow_headers, allowed);
  reply.set(beast::field::access_control_max_age, "600");
}

}  // namespace flotilla::http
