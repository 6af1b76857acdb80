#include "flotilla/detail/runtime_types.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "encoding/meaning.hpp"
#include "encoding/text.hpp"
#include "encoding/typed_json.hpp"
#include "flotilla/schema.hpp"

namespace flotilla::detail {
namespace {

bool can_be_declared(const TypeTree& type, unsigned depth = 0) {
  if (type.kind == "bytes" || type.kind == "outer" || depth >= ValueReader::depth_max) return false;
  if (type.is_wrapped_number()) return type.parts[0].is_integer();
  if (type.kind == "optional" && type.parts[0].kind == "optional") return false;
  const bool needs_names = type.has_fields() && type.kind != "tuple";
  return std::ranges::all_of(type.parts, [&](const TypeTree& part) {
    const bool has_name = !part.field.empty() && encoding::is_utf8(part.field) &&
                          part.field.find('#') == std::string::npos &&
                          std::ranges::count(type.parts, part.field, &TypeTree::field) == 1;
    return (needs_names ? has_name : part.field.empty()) && can_be_declared(part, depth + 1);
  });
}

/// Returns the JSON Schema that schema_of() gives for the corresponding C++ type.
std::string runtime_schema(const TypeTree& type) {
  const std::string_view kind = type.kind;
  if (type.scale || type.is_uuid) return R"({"type":"string"})";
  if (type.is_integer())
    return fmt::format(R"({{"type":"integer","minimum":{},"maximum":{}}})", type.least(), type.largest());
  if (kind == "bool") return schema_of<bool>();
  if (kind == "f") return schema_of<double>();
  if (kind == "text") return schema_of<std::string>();
  if (kind == "map") return R"({"type":"object","additionalProperties":)" + runtime_schema(type.parts[1]) + "}";
  std::string parts, required;
  std::size_t least = 0;
  for (std::size_t at = 0; at < type.parts.size(); ++at) {
    const std::string name = encoding::json(type.parts[at].field);
    std::string part = runtime_schema(type.parts[at]);
    if (kind == "named") part = fmt::format("{}:{}", name, part);
    if (kind == "variant")
      part = fmt::format(R"({{"type":"array","prefixItems":[{{"const":{}}},{}],"minItems":2,"maxItems":2}})", at, part);
    parts.append(at == 0 ? "" : ",").append(part);
    if (type.parts[at].kind == "optional") continue;
    required.append(required.empty() ? "" : ",").append(name);
    least = at + 1;
  }
  if (type.is_wrapped_number()) return parts;
  if (kind == "optional") return fmt::format(R"({{"anyOf":[{},{}]}})", parts, schema_of<void>());
  if (kind == "variant") return fmt::format(R"({{"anyOf":[{}]}})", parts);
  if (!type.has_fields()) return fmt::format(R"({{"type":"array","items":{}}})", parts);
  if (kind == "named") {
    return fmt::format(R"({{"type":"object","properties":{{{}}},"required":[{}],"additionalProperties":false}})", parts,
                       required);
  }
  if (parts.empty()) return R"({"type":"array","maxItems":0})";
  return fmt::format(R"({{"type":"array","prefixItems":[{}],"minItems":{},"maxItems":{}}})", parts, least,
                     type.parts.size());
}

std::string text_without_name(const TypeTree& type, std::string_view text) {
  return std::string(type.field.empty() ? text : text.substr(text.find(':') + 1));
}

std::string_view name_of_value(const TypeTree& type) {
  return type.field.empty() ? "the value" : std::string_view(type.field);
}

encoding::ValueSource source_for(const TypeTree& type) {
  return {.subject = name_of_value(type), .sender = encoding::Sender::stored_numbers};
}

}  // namespace

Result<TypeTree> runtime_type(std::string_view text) {
  auto type = TypeTree::parse(text);
  if (type && can_be_declared(*type)) return std::move(*type);
  return fail(Errc::invalid_argument,
              fmt::format("{} is no type that a command can have; docs/c.md lists them", encoding::json_text(text)));
}

Result<CommandTypes> runtime_command_types(const std::vector<std::string>& parameters, std::string_view result) {
  CommandTypes types{{}, schema_of<void>()};
  for (const std::string& text : parameters) {
    const Result<TypeTree> type = runtime_type(text);
    if (!type) return fail(type.error());
    if (std::ranges::count(types.parameter_names, type->field) > 0)
      return fail(Errc::invalid_argument, fmt::format("two parameters are named {}", encoding::json_text(type->field)));
    if (!type->field.empty()) types.parameter_names.push_back(type->field);
    types.parameters.push_back(runtime_schema(*type));
    types.shape += type->shape();
    types.parameter_meanings.push_back(text_without_name(*type, text));
    types.parameter_types.push_back(encoding::without_notes(types.parameter_meanings.back()));
  }
  if (types.parameter_names.size() < parameters.size()) {
    types.parameter_names.clear();
    for (const std::string& type : types.parameter_meanings) {
      if (std::ranges::count(types.parameter_meanings, type) == 1) continue;
      return fail(
          Errc::invalid_argument,
          fmt::format(R"(two parameters have one type, so give each parameter a name, as in "from:{0}" and "to:{0}")",
                      type));
    }
  }
  std::ranges::replace(types.shape, '#',
                       '{');  // `#` would promise to take texts as integer keys of a map, which only C++ does
  if (result.empty()) return types;
  const Result<TypeTree> type = runtime_type(result);
  if (!type) return fail(type.error());
  types.result = runtime_schema(*type);
  types.result_meaning = text_without_name(*type, result);
  types.result_type = encoding::without_notes(types.result_meaning);
  return types;
}

Result<Bytes> runtime_value_of_json(const TypeTree& type, std::string_view json) {
  const auto parsed = encoding::JsonView::parse(json);
  if (!parsed) return fail(parsed.error());
  return encoding::encode_json(type, *parsed, source_for(type));
}

Result<std::string> json_of_runtime_value(const TypeTree& type, std::string_view value) {
  std::optional<std::string> json = encoding::json_with_stored_numbers(type, value);
  if (!json)
    return fail(Errc::invalid_argument, fmt::format("{} is not encoded as its declared type", name_of_value(type)));
  const auto checked = encoding::encode_json(type, encoding::JsonView(*json), source_for(type));
  if (!checked) return fail(checked.error());
  return std::move(*json);
}

}  // namespace flotilla::detail
