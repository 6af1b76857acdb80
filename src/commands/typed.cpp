// The part of typed commands that needs no type of the application.
#include "flotilla/typed.hpp"

#include <utility>

namespace flotilla {

CommandTypes detail::CommandSignature::types() const {
  CommandTypes types{.parameters = {}, .result = json_schema(*result), .shape = shape_of(parameters)};
  types.result_type = type_text(*result);
  types.result_meaning = meaning_text(*result);
  for (std::size_t at = 0; at < parameters.size; ++at) {
    const TypeInfo& parameter = parameters[at];
    types.parameters.push_back(json_schema(parameter));
    types.parameter_types.push_back(type_text(parameter));
    types.parameter_meanings.push_back(meaning_text(parameter));
    if (parameter_names != nullptr && parameter_names[at] != nullptr)
      types.parameter_names.emplace_back(parameter_names[at]);
  }
  return types;
}

Commands& Commands::add_typed(const detail::CommandSignature& signature, unsigned version, bool removes,
                              CommandFn&& run) {
  return insert(std::string(signature.name), version, {std::move(run), removes, signature.types()});
}

}  // namespace flotilla
