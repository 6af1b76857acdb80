// Calls commands and queries with JSON, in which structures have the names of their fields. It is for tools that lack the C++
// types, and learn them from model::functions_of(). docs/values.md says how values look.
//
// Whatever result_as_json() or a typed row shows is accepted as an argument of the same type.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "flotilla/model/functions.hpp"

namespace flotilla::detail {

inline bool takes_one_structure(const model::Function& function) {
  return function.parameters.size() == 1 &&
         (function.parameters[0].starts_with("struct(") || function.parameters[0].starts_with("named("));
}

}  // namespace flotilla::detail

namespace flotilla::model {

/// Encodes the arguments in a JSON array, or in an object with the names of the parameters. An empty body has none. If the only
/// parameter is a structure, the body may be its object alone.
/// Error: invalid_argument, whose message says which value is wrong.
[[nodiscard]] Result<std::vector<Bytes>> arguments_from_json(const Function& function, std::string_view body);

/// Encodes the arguments of a command line, each of which is JSON. A text needs no quotes, even if it looks like a number. One
/// object with the names of the parameters may stand for all of them. Error: as above.
[[nodiscard]] Result<std::vector<Bytes>> arguments_from_words(const Function& function,
                                                              const std::vector<std::string>& words);

/// Converts an encoded result to JSON. Error: version_unsupported, if the result is not of the type that the function declares.
[[nodiscard]] Result<std::string> result_as_json(const Function& function, const Bytes& result);

}  // namespace flotilla::model
