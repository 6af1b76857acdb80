// Internal: how the HTTP server reports its requests to the database. Applications must not use this header.
#pragma once

#include <chrono>
#include <string_view>

#include "flotilla/db.hpp"

namespace flotilla::detail {

/// Adds a request to Metrics::calls. Each name takes memory for good, so it must not come from the client.
/// A challenge is the 401 for a request without credentials. Each browser begins with one, so it is no recent failure.
void count_request(DB& db, std::string_view route, unsigned status, bool is_challenge, std::chrono::nanoseconds time);
/// Gives a line to Options::log_sink.
void log_request(DB& db, std::string_view line);

}  // namespace flotilla::detail
