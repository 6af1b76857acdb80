// Takes a request to its handler, and the response back to the client.
#include <algorithm>
#include <stdexcept>

#include <fmt/format.h>

#include "encoding/error_text.hpp"
#include "encoding/error_types.hpp"
#include "flotilla/detail/host.hpp"
#include "flotilla/model/errors.hpp"
#include "flotilla/model/sign_ins.hpp"
#include "http/application/cross_origin.hpp"
#include "http/application/visit.hpp"
#include "http/exchange/presence.hpp"
#include "http/request/admission.hpp"
#include "http/request/origins.hpp"

namespace flotilla::http {
namespace {

unsigned route_status_of(const Error& error) {
  const std::string_view name = detail::parts_of_error(error).value_or(detail::ErrorParts()).name;
  if (name == model::Missing::error_name) return 404;
  if (name == model::Duplicate::error_name) return 409;
  if (name == model::NotReady::error_name) return 503;
  return static_cast<unsigned>(status_of(error));
}

Errc code_of_status(unsigned status) {
  if (status == 404) return Errc::not_found;
  if (status == 503) return Errc::overloaded;
  return status < 500 ? Errc::invalid_argument : Errc::outcome_unknown;
}

model::Permission permission_of(const Application::Endpoint& endpoint) {
  if (endpoint.access.audience() != detail::Audience::administrators) return {model::Permission::Kind::nothing};
  return {model::Permission::Kind::administer, "use this route"};
}

/// Throws if the header is unsafe to send. A handler may have copied the value from its client, and a client must not
/// be able to inject headers or a second response.
void check_response_header(const std::string& name, const std::string& value) {
  constexpr std::string_view letters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_.";
  const auto is_control = [](unsigned char letter) { return (letter < ' ' && letter != '\t') || letter == 0x7f; };
  if (name.empty() || name.find_first_not_of(letters) != std::string::npos || std::ranges::any_of(value, is_control))
    throw std::invalid_argument(fmt::format("the header {} has a character that HTTP does not allow", json(name)));
  for (const char* framing : {"Content-Length", "Transfer-Encoding", "Connection"}) {
    if (boost::beast::iequals(name, framing)) throw std::invalid_argument("only the server may set the header " + name);
  }
}

/// Throws if HTTP cannot carry the response.
Reply reply_of_response(const Visit& visit, web::Response response) {
  if (response.status < 200 || response.status > 599)
    throw std::invalid_argument(fmt::format("the status {} is not between 200 and 599", response.status));
  const bool is_bodyless = response.status == 204 || response.status == 304;
  if (is_bodyless && !response.body.empty())
    throw std::invalid_argument(fmt::format("a response with the status {} cannot have a body", response.status));
  check_response_header("Content-Type", response.content_type);
  if (is_bodyless) response.content_type.clear();
  Reply reply = make_reply(beast::status::ok, response.content_type, std::move(response.body));
  reply.result(response.status);
  if (response.status == 401) reply.set(beast::field::www_authenticate, "Bearer");
  for (const auto& [name, value] : response.headers) check_response_header(name, value);
  share_with_origin(visit, response, reply);
  for (const auto& [name, value] : response.headers) reply.erase(name);
  for (const auto& [name, value] : response.headers) reply.insert(name, value);
  if (!visit.application.settings().origins.empty() || !visit.options.origins.empty())
    reply.insert(beast::field::vary, "Origin");
  return reply;
}

/// Logs the current exception, so it must be called within a catch block.
void log_exception(DB& db, std::string_view thrower) {
  try {
    throw;
  } catch (const std::exception& thrown) {
    detail::Host(db).log(LogLevel::error, fmt::format("{} has failed: {}", thrower, thrown.what()));
  } catch (...) {
    detail::Host(db).log(LogLevel::error, fmt::format("{} has thrown something that is not a std::exception", thrower));
  }
}

/// Visitors and sign-ins get no keys, values or exceptions. Handlers get complete errors, so the filter applies only here.
RouteFailure for_client(const Visit& visit, RouteFailure failure) {
  if (visit.is_visitor() || detail::is_end_user(visit.caller))
    failure.error = detail::Host(visit.db).for_end_user(failure.error);
  return failure;
}

/// `error` is only the sentence for people, because a page may show it as it is.
std::string body_of_error(const Error& error) {
  const std::optional<detail::ErrorParts> parts = detail::parts_of_error(error);
  std::string_view sentence = error.message();
  std::string typed;
  if (parts) {
    sentence.remove_prefix(std::min(parts->name.size() + 1 + parts->json.size() + 2, sentence.size()));
    if (sentence.empty()) sentence = parts->name;
    const std::optional<std::string> fields = encoding::named_fields_of(error);
    typed = fmt::format(R"(,"name":{},"{}":{})", json(parts->name), fields ? "fields" : "data",
                        fields ? std::string_view(*fields) : parts->json);
  }
  return fmt::format("{{\"error\":{}{}}}\n", json_text(encoding::without_cut_character(sentence)), typed);
}

/// The statuses 503 and 507 promise the client that nothing has happened. If the handler may already have written
/// something, this function replaces them with 504.
RouteFailure with_outcome(const Visit& visit, RouteFailure failure) {
  if (!visit.may_have_written || (failure.status != 503 && failure.status != 507)) return failure;
  return {504, "an earlier command of this request may have taken effect, but then: " +
                   for_client(visit, std::move(failure)).error.message()};
}

/// Runs on a thread for handlers.
Reply reply_of_handler(Visit& visit) {
  const auto refused = [&visit](RouteFailure failure) {
    return refusal_of_visit(visit, with_outcome(visit, std::move(failure)));
  };
  try {
    // The token may have expired or been revoked while the body was arriving, so it is checked again.
    if (!visit.caller.name().empty() && (!visit.request.body().empty() || visit.request.chunked())) {
      const Result<ReadTxn> allowed = read_as(visit.db, visit.caller, permission_of(*visit.endpoint));
      if (!allowed) web::refuse(allowed.error());
    }
    visit.token_check.exclude_earlier_commands();
    web::Request request(visit);
    web::Response response = visit.endpoint->handler.run(request);
    if (visit.must_check_token_at_end) {
      if (const auto valid = visit.token_check.check_here(visit.db, visit.caller); !valid) web::refuse(valid.error());
    }
    return reply_of_response(visit, std::move(response));
  } catch (const RouteFailure& failure) {
    return refused(failure);
  } catch (const model::Rejected& rejected) {
    return refused(RouteFailure(rejected.error()));
  } catch (const tl::bad_expected_access<Error>& missing) {
    return refused(RouteFailure(missing.error()));
  } catch (...) {
    const std::string id = detail::new_error_id();
    log_exception(visit.db, fmt::format("error {}: the route {}", id, visit.endpoint->name()));
    return refused({500, "the application has failed. The member's log has the details under the id " + id});
  }
}

/// Runs the handler on a thread for handlers. The references stay valid, because the job holds the completion, which
/// keeps alive the coroutines that own `visit` and `reply`.
asio::awaitable<Result<void>> await_handler(Visit& visit, Reply& reply) {
  visit.application.prepare_threads(visit.db);
  return detail::initiate<Result<void>>(
      [&visit, &reply](auto done) {
        const auto submit = [&visit, &reply, done] {
          detail::Host(visit.db).run_handler(
              visit.is_visitor(), [&visit, &reply] { reply = reply_of_handler(visit); }, done,
              [&visit] { return visit.exchange->unsent.is_expelled(); });
        };
        // A handler that ran a query last time will probably need a read barrier again. Waiting for the barrier here
        // means that the handler does not block a thread for it, and is woken only once.
        const Exchange& exchange = *visit.exchange;
        const bool is_linearizable = exchange.target.value("consistency").value_or("linearizable") == "linearizable";
        if (!exchange.reads() || !is_linearizable || !visit.endpoint->has_queried) return submit();
        visit.db.barrier([&visit, submit](Result<Index> reached) {
          visit.barrier = std::move(reached);
          submit();
        });
      },
      use_awaitable);
}

/// Returns false if the target is malformed.
bool find_endpoint(Visit& visit, std::string_view target) {
  visit.parts = parts_of_path(target.substr(0, target.find('?')));
  if (target.find('%') != std::string_view::npos) {
    if (!parse_target(target)) return false;
    for (std::string& part : visit.parts) part = percent_decode(part).value_or("");
  }
  const auto method = visit.request.method_string();
  visit.endpoint = visit.application.find({method.data(), method.size()}, visit.parts);
  return true;
}

Reply refusal_of_path(const Visit& visit) {
  const std::string methods = visit.application.methods_of(visit.parts);
  if (methods.empty()) return refusal_of_visit(visit, {404, "there is no such path"});
  Reply reply = refusal_of_visit(visit, {405, "this path takes " + methods});
  reply.set(beast::field::allow, methods);
  return reply;
}

/// Sets `visit.user` if the route is for signed-in users, and returns a refusal if the token is not a sign-in of the
/// route's issuer. Requires: the token is valid.
std::optional<Reply> find_user(Visit& visit) {
  const web::Access& access = visit.endpoint->access;
  if (!access.is_for_users()) return std::nullopt;
  visit.user = model::user_of(visit.caller, access.issuer()).value_or("");
  if (!visit.user.empty()) return std::nullopt;
  return refusal_of_visit(
      visit, RouteFailure(403, fmt::format("this route needs a sign-in of the issuer {}, and takes no other token",
                                           json(access.issuer()))));
}

/// Authenticates the request, and returns a refusal if that fails. Only an explicit token counts here, not the client's
/// address or a password that a browser has stored.
asio::awaitable<std::optional<Reply>> find_caller(Visit& visit, Authenticator& authenticator) {
  const detail::Audience audience = visit.endpoint->access.audience();
  if (audience == detail::Audience::anyone) co_return std::nullopt;
  std::string token(explicit_token(visit.request));
  if (token.empty()) {
    if (audience == detail::Audience::optional_sign_in) co_return std::nullopt;
    co_return refusal_of_visit(visit, RouteFailure(401, "send the header `Authorization: Bearer TOKEN`"));
  }
  if (!visit.token_refusal.empty())
    co_return refusal_of_visit(visit, RouteFailure(403, std::string(visit.token_refusal)));
  if (!is_equal_secret(token, visit.options.token)) {
    const model::Permission wanted = permission_of(*visit.endpoint);
    Result<model::Caller> holder = co_await authenticator.holder_of(visit.db, token, wanted);
    if (!holder) co_return refusal_of_visit(visit, RouteFailure(holder.error()));
    visit.caller = std::move(*holder);
  }
  visit.token = std::move(token);
  co_return find_user(visit);
}

Reply preflight_of(const Visit& visit) {
  Reply reply = reply_of_response(visit, {204});
  set_preflight_headers(visit.request, reply);
  // All methods are allowed here, even those that the path lacks. Otherwise the browser would block the request, and
  // the page could not read the error that explains its mistake.
  reply.set(beast::field::access_control_allow_methods, "GET, HEAD, POST, PUT, PATCH, DELETE");
  return reply;
}

}  // namespace

RouteFailure::RouteFailure(Error why) : error(std::move(why)), status(route_status_of(error)) {}

RouteFailure::RouteFailure(unsigned its_status, std::string message)
    : error(code_of_status(its_status), std::move(message)), status(its_status) {}

Reply refusal_of_visit(const Visit& visit, const RouteFailure& failure) {
  const Error error = for_client(visit, failure).error;
  const web::Response usual = web::Response{failure.status, body_of_error(error), "application/json"}.with_header(
      "Flotilla-Error", std::string(to_string(error.errc())));
  try {
    if (const auto& on_error = visit.application.settings().on_error)
      return reply_of_response(visit, on_error(error, usual));
  } catch (...) {
    log_exception(visit.db, "Routes::on_error");
  }
  return reply_of_response(visit, usual);
}

asio::awaitable<std::optional<Reply>> admit_visit(Visit& visit, std::string_view target, Authenticator& authenticator) {
  const bool is_listed = allowed_origin(visit) != nullptr;
  visit.objection = objection_to_open(visit.request, is_listed || is_embedded_by_allowed_page(visit), visit.options);
  if (visit.objection)
    co_return refusal_of_visit(visit,
                               RouteFailure(static_cast<unsigned>(visit.objection->status), visit.objection->why));
  if (is_listed && visit.request.method() == beast::verb::options) co_return std::nullopt;
  if (!find_endpoint(visit, target))
    co_return refusal_of_visit(visit, RouteFailure(400, "the path or the query is malformed. Write a `%` as %25"));
  if (visit.endpoint == nullptr) co_return refusal_of_path(visit);
  std::optional<Reply> refused = co_await find_caller(visit, authenticator);
  co_return refused;
}

asio::awaitable<void> answer_visit(Exchange& exchange, Visit& visit) {
  Reply reply;
  if (visit.endpoint == nullptr) {
    reply = preflight_of(visit);
  } else {
    visit.exchange = &exchange;
    // Any other handler may be between two commands, so it runs to its end.
    std::optional<PresenceWatch> presence;
    if (exchange.reads()) visit.abandoned = presence.emplace(exchange).abandoned();
    const Result<void> ran = co_await await_handler(visit, reply);
    if (presence) co_await presence->finish();
    if (!ran) reply = refusal_of_visit(visit, with_outcome(visit, RouteFailure(ran.error())));
    if (ran) visit.endpoint->has_queried = visit.has_queried;
  }
  if (visit.may_have_written) {
    exchange.set_index(reply);
  } else if (visit.index) {
    reply.set("Flotilla-Index", std::to_string(visit.index.value));
  }
  co_await exchange.send(std::move(reply));
}

}  // namespace flotilla::http
