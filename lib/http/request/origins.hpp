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

/// Returns the origin of the request if it is one of `options.origins`, and otherwise nullptr. Requires: those are normal.
const std::string* listed_origin(const beast::request_header<>& request, const HttpOptions& options);

/// Lets a page of this origin read the reply.
void share_with(const std::string& origin, beast::response_header<>& reply);
/// Tells a browser, which has asked with OPTIONS, which requests it may send.
void allow_requests(beast::response_header<>& reply);

}  // namespace flotilla::http
