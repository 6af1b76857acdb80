// Finds out before a deployment whether the clients of an earlier release would still work.
//
//   std::ofstream("interfaces/1.4.json") << model::interface_of(commands());  // at each release
//
//   Result<void> fits = model::check_interface(commands(), text_of_that_file);  // in a test
//
// A program that uses run_command_line() has both as its subcommand `interface`.
#pragma once

#include <string>
#include <string_view>

#include "flotilla/command.hpp"
#include "flotilla/error.hpp"

namespace flotilla::model {

/// Returns JSON with the commands, queries and tables of a program, and their types.
std::string interface_of(const Commands& program);

/// Succeeds if `program` serves the clients that were built with the `recorded` interface. Errors: version_unsupported, with one line for
/// each command, query or table that it would refuse to them, always or for some values; invalid_argument, if the text is no interface.
[[nodiscard]] Result<void> check_interface(const Commands& program, std::string_view recorded);

}  // namespace flotilla::model
