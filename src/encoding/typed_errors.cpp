// Typed errors (flotilla/model/errors.hpp), whose fields travel as JSON in their messages.
#include <algorithm>

#include <fmt/format.h>

#include "encoding/value.hpp"
#include "flotilla/call_json.hpp"
#include "flotilla/detail/cause.hpp"
#include "flotilla/model/errors.hpp"

namespace flotilla::detail {
namespace {

/// Returns the list or the object with which the text begins; empty if there is none.
std::string_view leading_json(std::string_view text) {
  if (!text.starts_with('[') && !text.starts_with('{')) return {};
  int depth = 0;
  bool in_text = false;
  for (std::size_t at = 0; at < text.size(); ++at) {
    const char byte = text[at];
    if (byte == '\\') ++at;
    if (byte == '"') in_text = !in_text;
    if (in_text) continue;
    depth += byte == '[' || byte == '{' ? 1 : byte == ']' || byte == '}' ? -1 : 0;
    if (depth == 0) return text.substr(0, at + 1);
  }
  return {};
}

}  // namespace

Error typed_error(std::string_view name, const Bytes& fields, std::string_view sentence) {
  return {Errc::command_failed,
          fmt::format("{} {}{}{}", name, json_result(fields, true), sentence.empty() ? "" : ": ", sentence)};
}

std::optional<ErrorParts> parts_of_error(const Error& error) {
  const std::string_view text = error.message();
  const std::string_view name = text.substr(0, text.find(' '));
  if (error != Errc::command_failed || !is_error_name(name) || name.size() == text.size()) return std::nullopt;
  const std::string_view json = leading_json(text.substr(name.size() + 1));
  if (!encoding::Document::from_json(json)) return std::nullopt;
  return ErrorParts{name, json};
}

std::optional<Bytes> fields_of_error(const Error& error, std::string_view name) {
  const auto parts = parts_of_error(Unfiltered::of(error));
  if (!parts || parts->name != name) return std::nullopt;
  return typed_argument(parts->json);
}

}  // namespace flotilla::detail
