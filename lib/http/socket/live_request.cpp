#include "http/socket/live_request.hpp"

#include <algorithm>
#include <optional>

#include <fmt/format.h>

#include "encoding/json_view.hpp"
#include "http/request/input.hpp"
#include "http/request/text.hpp"

namespace flotilla::http {
namespace {

using encoding::JsonView;

/// The fields of a message that have not been understood yet.
class UnreadFields {
 public:
  explicit UnreadFields(JsonView message) : fields_(message.is_object() ? message.fields() : JsonView::Fields()) {}

  /// Removes and returns the field, if it exists and `has_kind` accepts its type.
  std::optional<JsonView> take(std::string_view name, bool (JsonView::*has_kind)() const = nullptr) {
    const auto found = find(name);
    if (found == fields_.end() || (has_kind != nullptr && !(found->second.*has_kind)())) return std::nullopt;
    const JsonView value = found->second;
    fields_.erase(found);
    return value;
  }
  std::optional<std::uint64_t> take_number(std::string_view name) {
    const auto found = find(name);
    const auto number = found == fields_.end() ? std::nullopt : parse_number(found->second.raw());
    if (number) fields_.erase(found);
    return number;
  }
  bool take_flag(std::string_view name) {
    return take(name, &JsonView::is_boolean).value_or(JsonView()).raw() == "true";
  }

  Result<void> check_none_left() const {
    if (fields_.empty()) return {};
    return fail(Errc::invalid_argument,
                fmt::format("the field {} is unknown in such a message, is repeated, or has the wrong type",
                            json(fields_.begin()->first)));
  }

 private:
  JsonView::Fields::iterator find(std::string_view name) {
    return std::ranges::find(fields_, name, &JsonView::Fields::value_type::first);
  }

  JsonView::Fields fields_;
};

Result<void> read_request_id(UnreadFields& fields, LiveRequest& request) {
  const auto request_id = fields.take("request_id", &JsonView::is_string);
  if (!request_id) return {};
  request.request_id = request_id->string();
  if (request.request_id.empty()) return fail(Errc::invalid_argument, "`request_id` is empty. Set it, or leave it out");
  return {};
}

/// Reads how current the result of a query or statement must be.
Result<void> read_query_fields(UnreadFields& fields, LiveRequest& request) {
  if (!fields.take_flag("once")) {
    request.at_least = Index{fields.take_number("at_least").value_or(0)};
    return {};
  }
  Target target;
  if (const auto level = fields.take("consistency", &JsonView::is_string))
    target.query["consistency"] = level->string();
  Result<model::QueryOptions> options = consistency_of(target);
  if (!options) return fail(options.error());
  // As over HTTP, only a statement can be given more time than the member's own limit.
  if (const auto ms = request.kind == LiveRequest::Kind::sql ? fields.take_number("timeout_ms") : std::nullopt) {
    if (*ms == 0) return fail(Errc::invalid_argument, "`timeout_ms` must be above 0");
    options->timeout = std::chrono::milliseconds(std::min<std::uint64_t>(*ms, INT32_MAX));
  }
  request.once = std::move(*options);
  return {};
}

/// Reads a command, a query or a statement.
Result<void> read_function_call(UnreadFields& fields, LiveRequest& request) {
  const std::string_view args = fields.take("args").value_or(JsonView("[]")).raw();
  const auto command = fields.take("command", &JsonView::is_string);
  if (const auto name = command ? command : fields.take("query", &JsonView::is_string)) {
    request.kind = command ? LiveRequest::Kind::command : LiveRequest::Kind::query;
    request.name = name->string();
    request.body = args;
    request.wants_type = fields.take_flag("with_type");
    if (const auto signature = fields.take("signature", &JsonView::is_string)) request.signature = signature->string();
  } else if (const auto statement = fields.take("sql", &JsonView::is_string)) {
    request.kind = LiveRequest::Kind::sql;
    request.body = fmt::format(R"({{"sql":{},"args":{}}})", statement->raw(), args);
  } else {
    return fail(
        Errc::invalid_argument,
        R"(a message needs a text in `command`, `query` or `sql`, an object in `read` or `commit`, or "stop": true)");
  }
  return command ? read_request_id(fields, request) : read_query_fields(fields, request);
}

Result<void> read_live_request(JsonView object, LiveRequest& request) {
  UnreadFields fields(object);
  const auto id = fields.take_number("id");
  if (!id) return fail(Errc::invalid_argument, "a message must be an object with an `id`, which is an integer from 0");
  request.id = *id;
  Result<void> read;
  if (const auto rows = fields.take("read", &JsonView::is_object)) {
    request.kind = LiveRequest::Kind::read;
    request.body = rows->raw();
    request.wants_type = fields.take_flag("with_type");
  } else if (const auto commit = fields.take("commit", &JsonView::is_object)) {
    request.kind = LiveRequest::Kind::commit;
    request.body = commit->raw();
    read = read_request_id(fields, request);
  } else if (!fields.take_flag("stop")) {
    read = read_function_call(fields, request);
  }
  return read ? fields.check_none_left() : read;
}

}  // namespace

Result<LiveHello> parse_live_hello(std::string_view message) {
  UnreadFields fields(JsonView::parse(message).value_or(JsonView()));
  const auto token = fields.take("token", &JsonView::is_string);
  const std::uint64_t protocol = fields.take_number("protocol").value_or(1);
  if (token && (protocol == 1 || protocol == 2) && fields.check_none_left())
    return LiveHello{token->string(), protocol == 2};
  return fail(Errc::invalid_argument, R"(the first message must be {"token": "TOKEN"}, and may have "protocol": 2)");
}

Result<std::vector<LiveRequest>> parse_live_requests(std::string_view message, bool& is_list) {
  const Result<JsonView> parsed = JsonView::parse(message);
  if (!parsed) return fail(Errc::invalid_argument, "a message must be JSON: " + parsed.error().message());
  is_list = parsed->is_array() && (*parsed)[0].is_object();
  std::vector<LiveRequest> requests;
  JsonView::Items items(*parsed);
  for (JsonView item = *parsed; is_list ? items.next(item) : requests.empty();) {
    if (const auto read = read_live_request(item, requests.emplace_back()); !read) return fail(read.error());
  }
  return requests;
}

}  // namespace flotilla::http
