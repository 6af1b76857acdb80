#include "http/application/cross_origin.hpp"

#include <algorithm>

#include "http/request/origins.hpp"

namespace flotilla::http {
namespace {

/// An origin that is named takes precedence over "*", because only that one may send credentials.
const std::string* find_origin(const Visit& visit, std::string_view origin) {
  const std::vector<std::string>& own = visit.application.settings().origins;
  for (const std::vector<std::string>* const listed : {&own, &visit.options.origins}) {
    if (const auto found = std::ranges::find(*listed, origin); found != listed->end()) return &*found;
  }
  const auto any = std::ranges::find(own, std::string_view("*"));
  return any == own.end() ? nullptr : &*any;
}

}  // namespace

const std::string* allowed_origin(const Visit& visit) {
  const auto origin = visit.request[beast::field::origin];
  return find_origin(visit, {origin.data(), origin.size()});
}

bool is_embedded_by_allowed_page(const Visit& visit) {
  const bool reads = visit.request.method() == beast::verb::get || visit.request.method() == beast::verb::head;
  return reads && visit.request.count(beast::field::origin) == 0 &&
         find_origin(visit, referring_origin(visit.request)) != nullptr;
}

void share_with_origin(const Visit& visit, const web::Response& response, Reply& reply) {
  if (is_embedded_by_allowed_page(visit)) reply.set("Cross-Origin-Resource-Policy", "cross-origin");
  const std::string* const origin = allowed_origin(visit);
  if (origin == nullptr) return;
  reply.set(beast::field::access_control_allow_origin, *origin);
  std::string exposed = "*";
  if (*origin != "*") {
    reply.set(beast::field::access_control_allow_credentials, "true");
    exposed += ", Flotilla-Index";  // with credentials, `*` stands for no header
    for (const auto& [name, value] : response.headers) exposed += ", " + name;
  }
  reply.set(beast::field::access_control_expose_headers, exposed);
}

}  // namespace flotilla::http
