// Decides from its header whether a request is answered. It needs no connection, so tests/fuzz/http_fuzz.cpp can call it.
#pragma once

#include <optional>
#include <string_view>
#include <utility>

#include <boost/beast/http/message.hpp>

#include "flotilla/http.hpp"

namespace flotilla::http {

namespace beast = boost::beast::http;

struct Objection {
  beast::status status;
  std::string_view why;
};

/// Whether the request asks for the member's health, which needs no token.
bool is_probe(const beast::request_header<>& request);
/// Returns why the request is refused, or nullopt.
std::optional<Objection> objection_to(const beast::request_header<>& request, const Address& remote,
                                      const HttpOptions& options);

}  // namespace flotilla::http
