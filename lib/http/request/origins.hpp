// Lets the web pages of HttpOptions::origins call the member (CORS).
#pragma once

#include <string>
#include <string_view>

#include <boost/beast/http/message.hpp>

#include "flotilla/http.hpp"

namespace flotilla::http {

namespace beast = boost::beast::http;

/// Returns an origin as browsers send it: in lowercase, and without a default port. Error: invalid_argument.
Result<std::string> normal_origin(std::string_view text);

/// Returns the origin of the request if it is one of `options.origins`, and otherwise nullptr. Requires: those have
/// passed through normal_origin().
const std::string* listed_origin(const beast::request_header<>& request, const HttpOptions& options);

/// Lets a page of this origin read the reply.
void set_cors_headers(const std::string& origin, beast::response_header<>& reply);
/// Adds the headers that answer a browser's preflight request (OPTIONS), which say what requests it may send.
void set_preflight_headers(const beast::request_header<>& request, beast::response_header<>& reply);

/// Returns the origin in the header `Referer`, or an empty text. A browser sends no `Origin` when it loads an image.
std::string_view referring_origin(const beast::request_header<>& request);

}  // namespace flotilla::http
