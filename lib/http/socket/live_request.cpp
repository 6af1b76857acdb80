#include "http/socket/live_request.hpp"

#include <algorithm>
#include <map>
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
  explicit UnreadFields(JsonView message) {
    if (!message.is_object()) return;
    for (const auto& field : message.fields()) fields_.insert(field);
  }

  /// Removes and returns the field, if it exists and `has_kind` accepts its type.
  std::optional<JsonView> take(const std::string& name, bool (JsonView::*has_kind)() const = nullptr) {
    const auto found = fields_.find(name);
    if (found == fields_.end() || (has_kind != nullptr && !(found->second.*has_kind)())) return std::nullopt;
    return fields_.extract(found).mapped();
  }
  std::optional<std::uint64_t> take_number(const std::string& name) {
    const auto found = fields_.find(name);
    const auto number = found == fields_.end() ? std::nullopt : parse_number(found->second.raw());
    if (number) fields_.erase(found);
    return number;
  }
  bool take_flag(const std::string& name) {
    return take(name, &JsonView::is_boolean).value_or(JsonView()).raw() == "true";
  }

  Result<void> check_none_left() const {
    if (fields_.empty()) return {};
    return fail(Errc::invalid_argument,
                fmt::format("the field {} is unknown in such a message, is repeated, or has the wrong type",
                            json(fields_.begin()->first)));
  }

 private:
  std::multimap<std::string, JsonView> fields_;
};

Result<void> read_command_fields(UnreadFields& fields, LiveRequest& request) {
  request.wants_type = fields.take_flag("with_type");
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

}  // namespace

Result<LiveHello> parse_live_hello(std::string_view message) {
  UnreadFields fields(JsonView::parse(message).value_or(JsonView()));
  const auto token = fields.take("token", &JsonView::is_string);
  const std::uint64_t protocol = fields.take_number("protocol").value_or(1);
  if (token && (protocol == 1 || protocol == 2) && fields.check_none_left())
    return LiveHello{token->string(), protocol == 2};
  return fail(Errc::invalid_argument, R"(the first message must be {"token": "TOKEN"}, and may have "protocol": 2)");
}

Result<LiveRequest> parse_live_request(std::string_view message) {
  const Result<JsonView> parsed = JsonView::parse(message);
  if (!parsed) return fail(Errc::invalid_argument, "a message must be JSON: " + parsed.error().message());
  UnreadFields fields(*parsed);
  const auto id = fields.take_number("id");
  if (!id) return fail(Errc::invalid_argument, "a message must be an object with an `id`, which is an integer from 0");
  LiveRequest request;
  request.id = *id;
  if (!fields.take_flag("stop")) {
    const std::string_view args = fields.take("args").value_or(JsonView("[]")).raw();
    if (const auto command = fields.take("command", &JsonView::is_string)) {
      request.kind = LiveRequest::Kind::command;
      request.name = command->string();
      request.body = args;
    } else if (const auto name = fields.take("query", &JsonView::is_string)) {
      request.kind = LiveRequest::Kind::query;
      request.name = name->string();
      request.body = args;
      request.wants_type = fields.take_flag("with_type");
    } else if (const auto statement = fields.take("sql", &JsonView::is_string)) {
      request.kind = LiveRequest::Kind::sql;
      request.body = fmt::format(R"({{"sql":{},"args":{}}})", statement->raw(), args);
    } else {
      return fail(Errc::invalid_argument, R"(a message needs a text in `command`, `query` or `sql`, or "stop": true)");
    }
    if (const auto signature = request.name.empty() ? std::nullopt : fields.take("signature", &JsonView::is_string))
      request.signature = signature->string();
    const Result<void> read = request.kind == LiveRequest::Kind::command ? read_command_fields(fields, request)
                                                                         : read_query_fields(fields, request);
    if (!read) return fail(read.error());
  }
  if (const Result<void> understood = fields.check_none_left(); !understood) return fail(understood.error());
  return request;
}

}  // namespace flotilla::http
