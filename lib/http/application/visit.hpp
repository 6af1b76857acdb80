// One request to the routes of an application. It belongs to the thread that serves the connection, except while that waits for
// the handler.
#pragma once

#include <exception>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "http/application/application.hpp"
#include "http/exchange/exchange.hpp"
#include "http/exchange/sign_in.hpp"

namespace flotilla::http {

/// Why a request has failed. web::refuse() throws it.
struct RouteFailure : std::exception {
  explicit RouteFailure(Error why);
  RouteFailure(unsigned its_status, std::string message);
  const char* what() const noexcept override { return error.message().c_str(); }

  Error error;
  unsigned status;
};

struct Visit {
  DB& db;
  const Application& application;
  const HttpOptions& options;
  const Request& request;

  // What the header has decided:
  std::vector<std::string> parts = {};              ///< of the path, decoded
  const Application::Endpoint* endpoint = nullptr;  ///< nullptr for a preflight
  model::Caller caller = {};
  std::string token = {};
  std::string user = {};

  // What the handler needs, and what it has done:
  const Exchange* exchange = nullptr;
  std::optional<Result<Index>> barrier = {};   ///< one serves all queries of the request
  std::map<std::string, unsigned> calls = {};  ///< how often it has run each command
  Index index = {};                            ///< the newest entry that a query has seen
  bool has_queried = false;
  bool may_have_written = false;

  bool is_visitor() const { return token.empty(); }
};

/// Finds the route and the caller from the header. Returns the refusal, if there is one.
asio::awaitable<std::optional<Reply>> admit_visit(Visit& visit, std::string_view target, SignIn& sign_in);
Reply refusal_of_visit(const Visit& visit, const RouteFailure& failure);
asio::awaitable<void> answer_visit(Exchange& exchange, Visit& visit);

}  // namespace flotilla::http
