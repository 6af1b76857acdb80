#include "commands/signatures.hpp"

#include <fmt/format.h>

#include "commands/command_label.hpp"
#include "commands/declarations.hpp"
#include "encoding/signature.hpp"

namespace flotilla {

std::string function_in_words(FunctionKind kind, std::string_view name) {
  if (name.starts_with(topic_prefix)) return fmt::format("the topic '{}'", name.substr(topic_prefix.size()));
  return kind == FunctionKind::query ? fmt::format("the query '{}'", name) : command_in_words(name);
}

void complete_signature(CommandTypes& types) {
  const bool has_meanings =
      types.parameter_meanings.size() == types.parameters.size() &&
      (!types.result_meaning.empty() || types.result == detail::json_schema(detail::type_info<void>()));
  if (!types.signature.empty() || !has_meanings) return;
  types.signature = encoding::function_signature(
      encoding::parameters_text(types.parameter_meanings, types.parameter_names), types.result_meaning);
}

ProgramSignatures ProgramSignatures::of(const Commands& program) {
  ProgramSignatures all;
  for (const auto& [name, versions] : program.all()) {
    if (is_library_command(name)) continue;
    for (const auto& [number, version] : versions) {
      if (version.types && !version.types->signature.empty())
        all.commands.emplace(command_label(name, number), version.types->signature);
    }
  }
  for (const auto& [name, query] : detail::Declarations::of(program).queries) {
    if (is_applications_query(name) && query->types && !query->types->signature.empty())
      all.queries.emplace(name, query->types->signature);
  }
  return all;
}

std::uint64_t RecordedSignature::id() const {
  return detail::hash_of_name(name, signature.hash + static_cast<std::uint64_t>(kind));
}

}  // namespace flotilla
