// What a handler may do with its request.
#include <stdexcept>

#include <fmt/format.h>

#include "encoding/known_fields.hpp"
#include "flotilla/detail/abandoned_calls.hpp"
#include "flotilla/detail/cause.hpp"
#include "http/application/visit.hpp"
#include "http/request/input.hpp"

namespace flotilla::web {
namespace {

Bytes accepted(Result<Bytes> value) {
  if (!value) refuse(value.error());
  return std::move(*value);
}

Bytes encoded_text(const detail::TypeTree& type, std::string_view name, std::string_view text) {
  const auto subject = [name] { return fmt::format("the parameter `{}`", name); };
  if (!http::is_utf8(text)) refuse(400, subject() + " must be UTF-8");
  const encoding::Scalar scalar(type);
  if (scalar.kind() == encoding::Scalar::Kind::none)
    return accepted(encoding::encode_word(type, text, {.subject = subject(), .needs_names = true}));
  ValueWriter out;
  if (const Result<void> read = scalar.read(text, out); !read) {
    const char* const hint =
        text.find(' ') != std::string_view::npos ? ". In a URL, `+` is a space: write it as %2B" : "";
    refuse(400, subject() + ' ' + read.error().message() + hint);
  }
  return out.take();
}

/// A visitor has an empty caller, which the database treats as the application itself. So this check is the only thing
/// that limits what a visitor may call.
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
/// which no token's name does. Visitors have no name, so their target and body are hashed too.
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
    const auto txn = visit.db.read();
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
    options.caller = visit_.caller;
  }
  Result<std::string> id = request_id_of(visit_, name);
  if (!id) return fail(id.error());
  options.request_id = std::move(*id);
  Result<Bytes> result = visit_.db.command(name, args, std::move(options)).get();
  const Outcome outcome = result ? Outcome::succeeded : result.error().outcome();
  if (outcome == Outcome::succeeded || outcome == Outcome::unknown) visit_.may_have_written = true;
  return result;
}

Result<model::Answer<>> Calls::run_query(std::string_view name, const std::vector<Bytes>& args) const {
  model::QueryOptions options{.consistency = Consistency::local};
  Result<model::QueryOptions> wanted = model::QueryOptions{.consistency = Consistency::linearizable};
  if (!has_all_rights_) {
    if (auto allowed = check_visitor(visit_, {model::Permission::Kind::query, name}); !allowed)
      return fail(allowed.error());
    options.caller = visit_.caller;
    // Only a GET or HEAD may choose its consistency. Otherwise, a client could make the application base a write on
    // stale data, such as an old password.
    if (visit_.exchange->reads()) wanted = http::consistency_of(visit_.exchange->target);
  }
  if (!wanted) return fail(wanted.error());
  visit_.has_queried = true;
  if (const Result<void> current = catch_up(visit_, *wanted); !current) return fail(current.error());
  Result<model::Answer<>> answer =
      wanted->consistency == Consistency::linearizable
          ? detail::query_confirmed(visit_.db, name, args, options.caller, visit_.abandoned)
          : detail::run_query(visit_.db, name, args, options, visit_.abandoned);
  if (answer) visit_.index = answer->index;
  return answer;
}

DB& ApplicationCalls::db() const {
  return visit().db;
}

Bytes Request::encoded_part(const detail::TypeTree& type, std::string_view name) const {
  const std::optional<std::size_t> position = visit().endpoint->pattern.position_of(name);
  if (!position) throw std::invalid_argument(fmt::format("its path has no {{{}}}", name));
  return encoded_text(type, name, visit().parts[*position]);
}

Bytes Request::encoded_parameter(const detail::TypeTree& type, std::string_view name) const {
  const http::Target& target = visit().exchange->target;
  if (target.repeated.contains(name)) refuse(400, fmt::format("the parameter `{}` is given more than once", name));
  if (const auto text = target.value(name)) return encoded_text(type, name, *text);
  if (type.kind != "optional") refuse(400, fmt::format("the parameter `{}` is missing", name));
  return encode_value(std::optional<bool>());
}

Bytes Request::encoded_body(const detail::TypeTree& type, std::optional<std::string_view> field) const {
  const Result<encoding::JsonView> parsed = encoding::JsonView::parse(raw_body());
  if (!parsed) refuse(400, "the body must be JSON: " + parsed.error().message());
  const auto encode = [&](const detail::TypeTree& whole) {
    const encoding::ValueSource source{.subject = "body", .needs_names = true};
    return accepted(visit().application.settings().ignores_unknown_fields
                        ? encoding::encode_known_fields(whole, *parsed, source)
                        : encoding::encode_json(whole, *parsed, source));
  };
  if (!field) return encode(type);
  detail::TypeTree object{.kind = "struct", .parts = {type}};
  object.parts[0].field = *field;
  const Bytes fields = encode(object);
  ValueReader in(fields);
  std::size_t count = 0;
  return in.list(count) && count == 1 ? Bytes(in.rest()) : encode_value(std::optional<bool>());
}

std::string_view Request::raw_body() const {
  return visit().request.body();
}

std::string Request::header(std::string_view name) const {
  return visit().exchange->header(name);
}

std::string_view Request::caller() const {
  return visit().caller.name();
}

const std::string& Request::user() const {
  return visit().user;
}

const std::string& Request::token() const {
  return visit().token;
}

}  // namespace flotilla::web

std::string flotilla::detail::route_json(const TypeTree& type, const Bytes& value,
                                         std::optional<std::string_view> field) {
  std::optional<std::string> text = json_of_value(type, value, JsonStyle::readable);
  if (!text) throw std::invalid_argument("its response is nested too deeply for JSON");
  return field ? fmt::format("{{{}:{}}}", http::json(*field), *text) : std::move(*text);
}
