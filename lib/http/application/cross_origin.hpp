// What pages of other origins may do with the application's routes.
#pragma once

#include <string>

#include "http/application/visit.hpp"

namespace flotilla::http {

/// Returns the value for Access-Control-Allow-Origin, or nullptr if the request's origin is not allowed.
const std::string* allowed_origin(const Visit& visit);
/// Whether a page of an allowed origin loads the route as an image, a script or the like.
bool is_embedded_by_allowed_page(const Visit& visit);
/// Lets a page of an allowed origin use the response. Call this before the handler's own headers are added, which replace these.
void share_with_origin(const Visit& visit, const web::Response& response, Reply& reply);

}  // namespace flotilla::http
