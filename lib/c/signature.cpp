#include "c/signature.hpp"

#include "c/boundary.hpp"

namespace flotilla::c {
namespace {

template <class T>
T valid(Result<T> result) {
  if (!result) throw std::invalid_argument(result.error().message());
  return std::move(*result);
}

detail::TypeTree named_type(const char* text, const std::string& default_name) {
  require(text);
  detail::TypeTree type = valid(detail::runtime_type(text));
  if (type.field.empty()) type.field = default_name;
  return type;
}

}  // namespace

Signature::Signature(const char* const* parameters, std::size_t count, const char* result) {
  if (count > 0) require(parameters);
  require_plausible(count);
  for (std::size_t at = 0; at < count; ++at)
    parameters_.push_back(named_type(parameters[at], "argument " + std::to_string(at + 1)));
  if (result != nullptr) result_ = named_type(result, "the result");
  types_ = valid(detail::runtime_command_types({parameters, parameters + count}, or_empty(result)));
}

Result<void> Signature::check_arguments(const Args& args) const {
  if (auto counted = args.expect(parameters_.size()); !counted) return counted;
  for (std::size_t at = 0; at < args.size(); ++at) {
    if (const auto json = detail::json_of_runtime_value(parameters_[at], args[at]); !json) return fail(json.error());
  }
  return {};
}

Result<Bytes> Signature::checked_result(Result<Bytes> result) const {
  if (!result || (result_ ? detail::json_of_runtime_value(*result_, *result).has_value() : result->empty()))
    return result;
  return fail(Errc::command_failed, "the result is not encoded as its declared type");
}

void require_same_types(const std::string& name, const Commands::Versions& versions) {
  const std::optional<CommandTypes>& first = versions.begin()->second.types;
  for (const auto& version : versions) {
    const std::optional<CommandTypes>& types = version.second.types;
    if (!first && !types) continue;
    if (first && types && first->parameter_meanings == types->parameter_meanings &&
        first->result_meaning == types->result_meaning)
      continue;
    throw std::invalid_argument("the versions of the command '" + name +
                                "' have different types, but its callers and timers cannot know which one will run. "
                                "Give the new one another name");
  }
}

}  // namespace flotilla::c

using namespace flotilla;
using namespace flotilla::c;

int flotilla_value_from_json(const char* type, flotilla_bytes json, flotilla_buffer* value) {
  return guarded([&] {
    require(value);
    give(valid(detail::runtime_value_of_json(named_type(type, {}), view_of(json))), value);
  });
}

int flotilla_value_to_json(const char* type, flotilla_bytes value, flotilla_buffer* json) {
  return guarded([&] {
    require(json);
    give(valid(detail::json_of_runtime_value(named_type(type, {}), view_of(value))), json);
  });
}
