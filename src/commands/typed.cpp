// The part of typed commands that needs no type of the application.
#include "flotilla/typed.hpp"

#include <utility>

#include "encoding/signature.hpp"

namespace flotilla {

CommandTypes detail::CommandSignature::types() const {
  CommandTypes types{.parameters = {}, .result = json_schema(*result), .shape = shape_of(parameters)};
  types.result_type = type_text(*result);
  types.result_meaning = meaning_text(*result);
  std::vector<std::string> with_defaults;
  for (std::size_t at = 0; at < parameters.size; ++at) {
    const TypeInfo& parameter = parameters[at];
    with_defaults.push_back(signature_text(parameter));
    types.parameters.push_back(json_schema(parameter));
    types.parameter_types.push_back(type_text(parameter));
    types.parameter_meanings.push_back(meaning_text(parameter));
    if (parameter_names != nullptr && parameter_names[at] != nullptr)
      types.parameter_names.emplace_back(parameter_names[at]);
  }
  types.signature = encoding::function_signature(encoding::parameters_text(with_defaults, types.parameter_names),
                                                 signature_text(*result));
  return types;
}

Commands& Commands::add_typed(const detail::CommandSignature& signature, unsigned version, bool removes,
                              CommandFn&& run) {
  return insert(std::string(signature.name), version, {std::move(run), removes, signature.types()});
}

}  // namespace flotilla
