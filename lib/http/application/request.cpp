// What a handler may do with its request.
#include <stdexcept>

#include <fmt/format.h>

#include "flotilla/detail/cause.hpp"
#include "flotilla/detail/host.hpp"
#include "http/application/visit.hpp"
#include "http/request/input.hpp"

namespace flotilla::web {
namespace {

model::Caller caller_of_calls(const http::Visit& visit) {
  return visit.is_visitor() ? detail::visitor_caller() : detail::through_application(visit.caller);
}

/// The database lets a visitor call everything, so this check is the only limit.
Result<void> check_visitor(const http::Visit& visit, const model::Permission& wanted) {
  if (!visit.is_visitor() || visit.application.allows_visitors(wanted)) return {};
  const bool ignores_tokens = visit.endpoint->access.audience() == detail::Audience::anyone;
  return fail(Errc::invalid_argument,
              fmt::format("the program has not passed {} to Routes::allow_visitors(), {}", http::json(wanted.name),
                          ignores_tokens ? "and this route ignores tokens, because it is for web::anyone. With "
                                           "web::optional_sign_in(), it would take them"
                                         : "so it needs a sign-in"),
              detail::Cause::unknown_token);
}

/// Derives a request id from the Idempotency-Key, or returns an empty id if there is no such header.
///
/// Each command of a request needs an id of its own, and a client must not be able to choose an id that the application
/// or another client uses. So the id includes a hash of the caller, the route and the call, and it begins with `#`,
/// which no token's name does. Visitors share one name, so their target and body are hashed too.
Result<std::string> request_id_of(http::Visit& visit, std::string_view command) {
  const std::size_t keys = visit.request.count("Idempotency-Key");
  if (keys == 0) return std::string();
  const std::string key = visit.exchange->header("Idempotency-Key");
  if (keys > 1 || key.empty())
    return fail(Errc::invalid_argument, "send at most one Idempotency-Key, which is not empty");
  ValueWriter all;
  all.text(key);
  all.text(visit.caller.name());
  all.text(visit.endpoint->name());
  all.text(command);
  all.natural(visit.calls[std::string(command)]++);
  if (visit.is_visitor()) {
    all.text({visit.request.target().data(), visit.request.target().size()});
    all.text(visit.request.body());
  }
  constexpr std::size_t sorted_bytes = 40;  // keys that sort by time are faster to store
  return fmt::format("#{} {}", key.substr(0, sorted_bytes), http::etag(all.take()));
}

/// Waits until this member is current enough for the query. For `at_least`, it uses a read barrier instead of waiting
/// for that index, because a client could otherwise name a future index and block a thread until the timeout.
Result<void> catch_up(http::Visit& visit, const model::QueryOptions& wanted) {
  const auto has_entry = [&] {
    if (!wanted.at_least) return true;
    const auto txn = detail::Host(visit.db).read();
    return !txn || txn->index() >= wanted.at_least;  // the query reports the error
  };
  if (wanted.consistency == Consistency::local && has_entry()) return {};
  if (!visit.barrier) visit.barrier = visit.db.barrier().get();
  if (!*visit.barrier) return fail(std::exchange(visit.barrier, std::nullopt)->error());
  if (has_entry()) return {};
  return fail(Errc::invalid_argument, fmt::format("the cluster has no entry {} yet", wanted.at_least.value));
}

}  // namespace

void refuse(const Error& error) {
  throw http::RouteFailure(error);
}

void refuse(unsigned status, std::string message) {
  if (status < 400 || status > 599)
    throw std::invalid_argument(fmt::format("refuse() takes a status from 400 to 599, not {}", status));
  throw http::RouteFailure(status, std::move(message));
}

Result<Bytes> Calls::run_command(std::string_view name, const std::vector<Bytes>& args) const {
  CallOptions options;
  if (!has_all_rights_) {
    if (auto allowed = check_visitor(visit_, {model::Permission::Kind::command, name}); !allowed)
      return fail(allowed.error());
    options.caller = caller_of_calls(visit_);
  }
  // As the client, the command checks the token itself. This only records whether an earlier one has ended it.
  http::TokenCheck& token = visit_.token_check;
  const Result<void> valid =
      has_all_rights_ ? token.check_with_leader(visit_.db, visit_.caller) : token.check_here(visit_.db, visit_.caller);
  if (!valid && has_all_rights_) return fail(valid.error());
  Result<std::string> id = request_id_of(visit_, name);
  if (!id) return fail(id.error());
  options.request_id = std::move(*id);
  Result<Bytes> result = visit_.db.command(name, args, std::move(options)).get();
  const Outcome outcome = result ? Outcome::succeeded : result.error().outcome();
  if (outcome == Outcome::succeeded || outcome == Outcome::unknown) {
    visit_.may_have_written = true;
    static_cast<void>(token.check_here(visit_.db, visit_.caller));  // notices if this command has ended the token
  } else {
    token.exclude_earlier_commands();
  }
  return result;
}

Result<model::Answer<>> Calls::run_query(std::string_view name, const std::vector<Bytes>& args) const {
  model::QueryOptions options{.consistency = Consistency::local};
  Result<model::QueryOptions> wanted = model::QueryOptions{.consistency = Consistency::linearizable};
  if (!has_all_rights_) {
    if (auto allowed = check_visitor(visit_, {model::Permission::Kind::query, name}); !allowed)
      return fail(allowed.error());
    options.caller = caller_of_calls(visit_);
    // Only a GET or HEAD may choose its consistency. Otherwise, a client could make the application base a write on
    // stale data, such as an old password.
    if (visit_.exchange->reads()) wanted = http::consistency_of(visit_.exchange->target);
  }
  if (!wanted) return fail(wanted.error());
  visit_.has_queried = true;
  if (const Result<void> current = catch_up(visit_, *wanted); !current) return fail(current.error());
  Result<model::Answer<>> answer = detail::Host(visit_.db).run_query(name, args, options, visit_.abandoned);
  if (has_all_rights_) {
    if (auto valid = visit_.token_check.check_here(visit_.db, visit_.caller); !valid) return fail(valid.error());
  }
  if (answer) visit_.index = answer->index;
  return answer;
}

DB& ApplicationCalls::db() const {
  http::Visit& current = visit();
  // A member without a leader can still serve local reads. If it finds one meanwhile, the token is checked at the end.
  if (current.exchange->reads() && !current.db.leader()) {
    current.must_check_token_at_end = true;
  } else if (const Result<void> valid = current.token_check.check_with_leader(current.db, current.caller); !valid) {
    refuse(valid.error());
  }
  return current.db;
}

std::string_view Request::raw_body() const {
  return visit().request.body();
}

std::string Request::header(std::string_view name) const {
  return visit().exchange->header(name);
}

const std::string& Request::client_address() const {
  return visit().client_address;
}

std::string_view Request::caller() const {
  return visit().is_visitor() ? model::visitor : visit().caller.name();
}

const std::string& Request::user() const {
  return visit().user;
}

const std::string& Request::token() const {
  return visit().token;
}

}  // namespace flotilla::web
