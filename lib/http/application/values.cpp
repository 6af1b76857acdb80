// Converts between the typed values of a handler, and the JSON and the URL of its request.
#include <stdexcept>
#include <utility>

#include <fmt/format.h>

#include "encoding/known_fields.hpp"
#include "encoding/web_text.hpp"
#include "http/application/visit.hpp"

namespace flotilla::web {
namespace {

Bytes accepted(Result<Bytes> value) {
  if (!value) refuse(value.error());
  return std::move(*value);
}

Bytes encoded_text(const detail::TypeTree& type, std::string_view name, std::string_view text) {
  const std::string subject = fmt::format("the parameter `{}`", name);
  if (!http::is_utf8(text)) refuse(400, subject + " must be UTF-8");
  const encoding::Scalar scalar(type);
  if (scalar.kind() == encoding::Scalar::Kind::none)
    return accepted(encoding::encode_word(type, text, {.subject = subject, .sender = encoding::Sender::visitor}));
  if (scalar.type().is_blob) {
    const std::optional<Bytes> bytes = encoding::decode_any_base64(text);
    if (!bytes) refuse(400, subject + " must be in base64");
    return encode_value(*bytes);
  }
  ValueWriter out;
  if (const Result<void> read = encoding::encode_text(scalar, text, encoding::Sender::visitor, out); !read) {
    const char* const hint =
        text.find(' ') != std::string_view::npos ? ". In a URL, `+` is a space: write it as %2B" : "";
    refuse(400, subject + ' ' + read.error().message() + hint);
  }
  return out.take();
}

/// Returns the values of a parameter. A form sends an empty text for a field that was left blank, so that is no value unless the
/// type is a text.
std::vector<std::string> web_values_of(const http::Target& target, std::string_view name,
                                       const detail::TypeTree& type) {
  std::vector<std::string> values;
  if (const auto repeated = target.repeated.find(name); repeated != target.repeated.end()) {
    values = repeated->second;
  } else if (auto only = target.value(name)) {
    values.push_back(std::move(*only));
  }
  if (encoding::Scalar(type).kind() != encoding::Scalar::Kind::text) std::erase(values, "");
  return values;
}

Bytes encoded_list(const detail::TypeTree& element, std::string_view name, const std::vector<std::string>& values) {
  ValueWriter out;
  out.list(values.size());
  for (const std::string& value : values) out.encoded(encoded_text(element, name, value));
  return out.take();
}

}  // namespace

Bytes Request::encoded_part(const detail::TypeTree& type, std::string_view name) const {
  const std::optional<std::size_t> position = visit().endpoint->pattern.position_of(name);
  if (!position) throw std::invalid_argument(fmt::format("its path has no {{{}}}", name));
  return encoded_text(type, name, visit().parts[*position]);
}

Bytes Request::encoded_parameter(const detail::TypeTree& type, std::string_view name) const {
  const http::Target& target = visit().exchange->target;
  const bool is_optional = type.kind == "optional";
  const detail::TypeTree& inner = is_optional ? type.parts[0] : type;
  if (inner.kind == "list" || inner.kind == "set") {
    const std::vector<std::string> values = web_values_of(target, name, inner.parts[0]);
    if (!values.empty() || !is_optional) return encoded_list(inner.parts[0], name, values);
  } else if (target.repeated.contains(name)) {
    refuse(400, fmt::format("the parameter `{}` is given more than once", name));
  } else if (const auto text = target.value(name); text && !web_values_of(target, name, type).empty()) {
    return encoded_text(type, name, *text);
  }
  if (!is_optional) refuse(400, fmt::format("the parameter `{}` is missing", name));
  return encode_value(std::optional<bool>());
}

Bytes Request::encoded_body(const detail::TypeTree& type, std::optional<std::string_view> field) const {
  const Result<encoding::JsonView> parsed = encoding::JsonView::parse(raw_body());
  if (!parsed) refuse(400, "the body must be JSON: " + parsed.error().message());
  const auto encode = [&](const detail::TypeTree& whole) {
    const http::Application& application = visit().application;
    const encoding::ValueSource source{.subject = "body", .sender = encoding::Sender::visitor};
    return accepted(application.settings().ignores_unknown_fields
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

}  // namespace flotilla::web

std::string flotilla::detail::route_json(const TypeTree& type, const Bytes& value,
                                         std::optional<std::string_view> field) {
  std::optional<std::string> text = json_of_result(type, value);
  if (!text) throw std::invalid_argument("its response is nested too deeply for JSON");
  return field ? fmt::format("{{{}:{}}}", http::json(*field), *text) : std::move(*text);
}
