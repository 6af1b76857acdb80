#include "flotilla/model/function_json.hpp"

#include <algorithm>
#include <memory>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "encoding/function_json.hpp"
#include "encoding/text.hpp"
#include "encoding/type_tree.hpp"
#include "encoding/typed_json.hpp"
#include "encoding/value.hpp"
#include "flotilla/call_json.hpp"
#include "flotilla/schema.hpp"

namespace flotilla {
namespace {

using SharedType = std::shared_ptr<const detail::TypeTree>;

Result<SharedType> parsed_type(const model::Function& function, const std::string& text) {
  if (SharedType type = encoding::shared_type(text)) return type;
  return fail(Errc::version_unsupported, fmt::format("this program does not understand the types of {}; update it",
                                                     encoding::json(function.name)));
}

Result<std::vector<SharedType>> parameters_of(const model::Function& function, std::size_t given) {
  if (given != function.parameters.size()) {
    return fail(
        Errc::invalid_argument,
        fmt::format(
            "wrong number of arguments: {} given, {} needed{}", given, function.parameters.size(),
            function.parameter_names.empty() ? "" : fmt::format(" ({})", fmt::join(function.parameter_names, ", "))));
  }
  std::vector<SharedType> types;
  for (const std::string& text : function.noted_parameters()) {
    auto type = parsed_type(function, text);
    if (!type) return fail(type.error());
    types.push_back(std::move(*type));
  }
  return types;
}

/// Whether the function accepts texts for the integer keys of its maps, which a shape shows as `#`. A map with enumerations as keys
/// accepts none, but has the same type text. So the shape that follows from the type texts must equal the declared one.
bool takes_text_keys(const std::vector<SharedType>& types, std::string_view shape) {
  if (shape.find('#') == std::string_view::npos) return false;
  std::string with_integers;
  for (const SharedType& type : types) with_integers += type->shape();
  return with_integers == shape;
}

/// Whether an argument that does not fit may be meant for another version of the command, so that the members should judge it. If not,
/// it has the right type but a wrong value, such as a date that does not exist. A member might accept that, so the caller refuses it.
bool may_have_other_type(const detail::TypeTree& type, std::string_view word) {
  if (type.kind == "struct" && word.starts_with('{')) return false;
  const auto has_meaning = [](const encoding::Scalar& scalar) {
    using Kind = encoding::Scalar::Kind;
    const Kind kind = scalar.kind();
    return kind != Kind::none && kind != Kind::text && kind != Kind::boolean && kind != Kind::integer;
  };
  const encoding::Scalar whole(type);
  if (has_meaning(whole) && !whole.is_floating()) return false;
  return !encoding::has_scalar(type, has_meaning) || !detail::json_of_value(type, typed_argument(word));
}

/// Whether an object has the arguments by their names. For a single structure, it may also be that structure itself.
bool names_arguments(const model::Function& function, const encoding::JsonView& object) {
  if (function.parameter_names.size() != function.parameters.size()) return false;
  if (!detail::takes_one_structure(function)) return true;
  const std::string& name = function.parameter_names[0];
  const auto type = parsed_type(function, function.parameters[0]);
  return type && object.size() == 2 && object[0].string() == name &&
         std::ranges::count((*type)->parts, name, &detail::TypeTree::field) == 0;
}

/// Returns the values of an object in the order of the parameters. An optional one may be left out.
Result<std::vector<std::optional<encoding::JsonView>>> in_order_of_names(const model::Function& function,
                                                                         const encoding::JsonView& object) {
  const std::vector<std::string>& names = function.parameter_names;
  const auto wrong = [&](std::string_view name, std::string_view problem) {
    return fail(Errc::invalid_argument,
                fmt::format("the argument {} {}. The parameters of {} are ({})", encoding::json(name), problem,
                            encoding::json(function.name), fmt::join(names, ", ")));
  };
  std::vector<std::optional<encoding::JsonView>> given(names.size());
  for (const auto& [name, value] : object.fields()) {
    const auto at = static_cast<std::size_t>(std::ranges::find(names, name) - names.begin());
    if (at == names.size()) return wrong(name, "is unknown");
    if (std::exchange(given[at], value)) return wrong(name, "is given twice");
  }
  for (std::size_t at = 0; at < names.size(); ++at) {
    if (!given[at] && !function.parameters[at].starts_with("optional(")) return wrong(names[at], "is missing");
  }
  return given;
}

/// Encodes each of the `given` values with `encode(type, value, source)`.
template <class Value, class Encode>
Result<std::vector<Bytes>> encode_arguments(const model::Function& function, const std::vector<Value>& given,
                                            const Encode& encode) {
  const auto types = parameters_of(function, given.size());
  if (!types) return fail(types.error());
  encoding::ValueSource source{.has_text_keys = takes_text_keys(*types, function.shape)};
  std::vector<Bytes> arguments;
  for (std::size_t at = 0; at < given.size(); ++at) {
    source.number = at + 1;
    if (at < function.parameter_names.size()) source.parameter = function.parameter_names[at];
    auto argument = encode(*(*types)[at], given[at], source);
    if (!argument) return fail(argument.error());
    arguments.push_back(std::move(*argument));
  }
  return arguments;
}

}  // namespace

Result<std::vector<Bytes>> model::arguments_from_json(const Function& function, std::string_view body) {
  if (body.empty()) body = "[]";
  if (!function.is_typed) return json_arguments(body, false);
  auto parsed = encoding::Document::from_json(body, encoding::arguments_depth_max);
  if (!parsed) return fail(parsed.error());
  const encoding::JsonView root(body);
  Result<std::vector<std::optional<encoding::JsonView>>> values;
  const bool is_by_name = root.is_object() && names_arguments(function, root);
  if (root.is_array()) {
    encoding::JsonView::Items items(root);
    for (encoding::JsonView item; items.next(item);) values->push_back(item);
  } else if (is_by_name) {
    values = in_order_of_names(function, root);
  } else if (root.is_object() && detail::takes_one_structure(function)) {
    values->push_back(root);
  } else {
    const bool takes_object = detail::takes_one_structure(function) || !function.parameter_names.empty();
    return fail(Errc::invalid_argument, fmt::format(R"(the arguments are a JSON array such as ["alice", 90]{})",
                                                    takes_object ? ", or one object" : ""));
  }
  if (!values) return fail(values.error());
  return encode_arguments(
      function, *values, [is_by_name](const detail::TypeTree& type, const auto& value, const auto& source) {
        // By name, null looks as if it cleared the value, as it does in a field. But it would stand for an absent one.
        if (value && value->is_null() && type.kind == "optional" && type.parts[0].is_nullable && is_by_name)
          return Result<Bytes>(
              fail(Errc::invalid_argument,
                   fmt::format(
                       "the argument {} is a model::Patch. Leave it out to keep its value, or write [null] to clear it",
                       source.parameter)));
        return encoding::encode_json(type, value.value_or(encoding::JsonView()), source);
      });
}

Result<std::vector<Bytes>> model::arguments_from_words(const Function& function,
                                                       const std::vector<std::string>& words) {
  if (!function.is_typed) return words;
  if (words.size() == 1 && words[0].starts_with('{') && !function.parameter_names.empty()) {
    // A single text or map takes any object as it is.
    const std::string& first = function.parameters[0];
    const bool takes_object = first == "text" || first.starts_with("optional(") || first.starts_with("map(");
    if (function.parameters.size() > 1 || !takes_object) return arguments_from_json(function, words[0]);
  }
  return encode_arguments(function, words, encoding::encode_word);
}

Result<std::vector<Bytes>> encoding::arguments_from_plain_words(const CommandInfo& command,
                                                                std::span<const std::string_view> words) {
  if (!command.types) return std::vector<Bytes>(words.begin(), words.end());
  const CommandTypes& declared = *command.types;
  const auto types = parameters_of(model::Function::of(command.name, declared), words.size());
  const bool has_text_keys = types && takes_text_keys(*types, declared.shape);
  const auto encode = [&](std::size_t at) -> Result<Bytes> {
    const std::string_view word = words[at];
    if (at < declared.parameters.size() && declared.parameters[at] == schema_of<std::string>())
      return encode_value(word);
    if (!types) return typed_argument(word);
    const detail::TypeTree& type = *(*types)[at];
    auto argument = encode_word(type, word, {.number = at + 1, .has_text_keys = has_text_keys});
    if (argument || !may_have_other_type(type, word)) return argument;
    return typed_argument(word);
  };
  std::vector<Bytes> arguments;
  while (arguments.size() < words.size()) {
    auto argument = encode(arguments.size());
    if (!argument) return fail(argument.error());
    arguments.push_back(std::move(*argument));
  }
  return arguments;
}

Result<std::string> model::result_as_json(const Function& function, const Bytes& result) {
  if (function.answers_yes_or_no()) return result.starts_with('\1') ? "true" : "false";
  if (!function.is_typed) return encoding::json(result);
  if (function.result.empty() && result.empty()) return "null";
  if (!function.result.empty()) {
    const auto type = parsed_type(function, function.noted_result());
    if (!type) return fail(type.error());
    if (auto json = detail::json_of_result(**type, result)) return std::move(*json);
  }
  return fail(Errc::version_unsupported,
              fmt::format("the result of {} is not of the type that it declares", encoding::json(function.name)));
}

Bytes encoding::result_with_own_texts(const std::string& meaning, const Bytes& result) {
  if (meaning.empty()) return result;
  const auto type = parsed_type({}, meaning);
  return type ? with_own_texts(**type, result) : result;
}

}  // namespace flotilla
