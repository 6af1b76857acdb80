// Calls commands with JSON, for programs that learn only at run time what a command takes (DB::commands()).
//
//   #include <iostream>
//   #include <flotilla/call_json.hpp>
//   #include <flotilla/flotilla.hpp>
//   #include <flotilla/standard.hpp>
//
//   auto db = flotilla::DB::open(options, flotilla::standard_commands()).value();
//   const auto arguments = flotilla::json_arguments(R"(["accounts", "alice", "90"])", false).value();
//   std::cout << "result: " << flotilla::json_result(db.command("put", arguments).get().value(), false) << "\n";
//
// Bytes that are no text in UTF-8 are written as {"base64": "..."}, also within lists and objects. In a result, so are the
// eight bytes of NaN or an infinity, and a map whose keys repeat or are such bytes is a list of [key, value].
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "flotilla/error.hpp"
#include "flotilla/types.hpp"

namespace flotilla {

/// Returns the arguments in a JSON array. `typed`: encodes them for a typed command (typed.hpp). Otherwise, everything but
/// text is passed as JSON writes it. Error: invalid_argument, if it is no such array, or is nested too deeply.
[[nodiscard]] Result<std::vector<Bytes>> json_arguments(std::string_view array, bool typed);

/// Encodes a word of a command line for a typed command: as the JSON value that it is, or else as text.
Bytes typed_argument(std::string_view word);

/// Returns the result of a command as JSON. `typed`: it is that of a typed command.
std::string json_result(const Bytes& result, bool typed);

}  // namespace flotilla
