// Types that a program in another language declares as texts (src/state/FORMAT.md#types). This is for the C interface, and
// applications must not use it. All errors are invalid_argument.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "flotilla/command.hpp"
#include "flotilla/detail/type_tree.hpp"

namespace flotilla::detail {

/// The text may begin with a name, as in "count:i64", which error messages then use for the value.
[[nodiscard]] Result<TypeTree> runtime_type(std::string_view text);
/// Describes a command as Command::types() does. `result` is empty if the command returns nothing.
[[nodiscard]] Result<CommandTypes> runtime_command_types(const std::vector<std::string>& parameters,
                                                         std::string_view result);

/// Gives the bytes that the HTTP server makes of the same JSON, so a request id stays valid between the two.
[[nodiscard]] Result<Bytes> runtime_value_of_json(const TypeTree& type, std::string_view json);
/// Converts a value to JSON with its stored numbers. Unlike json_of_value(), this refuses unknown fields, repeated keys, and numbers that are out of range.
[[nodiscard]] Result<std::string> json_of_runtime_value(const TypeTree& type, std::string_view value);

}  // namespace flotilla::detail
