// /schema and /openapi.json: tell a caller what it may use.
#pragma once

#include "http/exchange/exchange.hpp"

namespace flotilla::http {

asio::awaitable<void> answer_openapi(Exchange& exchange);

}  // namespace flotilla::http
