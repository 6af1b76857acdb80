// A Visit is the state of one request to an application's routes. The thread that serves the connection owns it, except
// while that thread waits for the handler.
#pragma once

#include <exception>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "http/application/application.hpp"
#include "http/application/token_check.hpp"
#include "http/exchange/authenticator.hpp"
#include "http/exchange/exchange.hpp"
#include "http/request/admission.hpp"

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
  std::string client_address;
  std::string_view token_refusal = {};  ///< see PortRefusals::with_token

  // admit_visit() sets these from the request's header:
  std::vector<std::string> parts = {};              ///< the decoded segments of the path
  const Application::Endpoint* endpoint = nullptr;  ///< nullptr for a preflight
  model::Caller caller = {};                        ///< the holder of `token`, if that is a named one or a sign-in
  std::string token = {};
  std::string user = {};
  std::optional<Objection> objection = {};

  // What the handler needs, and what it has done:
  const Exchange* exchange = nullptr;
  std::function<bool()> abandoned = {};        ///< set if its queries end when the client has gone
  std::optional<Result<Index>> barrier = {};   ///< all queries of the request share one read barrier
  std::map<std::string, unsigned> calls = {};  ///< how often the handler has run each command
  Index index = {};                            ///< the newest entry that a query has seen
  TokenCheck token_check = {};
  bool must_check_token_at_end = false;
  bool has_queried = false;
  bool may_have_written = false;

  /// A visitor is a client that is not authenticated.
  bool is_visitor() const { return token.empty(); }
};

/// Finds the route and the caller from the header. Returns the refusal, if there is one.
asio::awaitable<std::optional<Reply>> admit_visit(Visit& visit, std::string_view target, Authenticator& authenticator);
Reply refusal_of_visit(const Visit& visit, const RouteFailure& failure);
asio::awaitable<void> answer_visit(Exchange& exchange, Visit& visit);

}  // namespace flotilla::http
