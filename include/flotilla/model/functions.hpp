// Describes the commands and the queries of a running program, for tools that lack their C++ types.
#pragma once

#include <string>
#include <vector>

#include "flotilla/client.hpp"

namespace flotilla::model {

/// A command or a query.
struct Function {
  std::string name;
  bool is_typed = false;  ///< otherwise, it takes any bytes and returns bytes
  /// Types as the stored schema writes them, such as `struct(id:u64,name:text)`. The result is empty for `void`.
  std::vector<std::string> parameters = {};
  std::string result = {};
  std::string shape = {};  ///< see CommandTypes::shape
  /// The same types with notes, such as `u8{0=open;1=paid}`.
  std::vector<std::string> parameter_meanings = {};
  std::string result_meaning = {};
  std::vector<std::string> parameter_names = {};  ///< empty unless each parameter has one
  std::string signature = {};                     ///< see TypeSignature

  /// For the library.
  static Function of(const std::string& name, const CommandTypes& types) {
    return {name,
            true,
            types.parameter_types,
            types.result_type,
            types.shape,
            types.parameter_meanings,
            types.result_meaning,
            types.parameter_names,
            types.signature};
  }
  static Function of(const CommandInfo& command) {
    if (command.answers_yes_or_no) return {.name = command.name, .result = "bool"};
    // An application may have filled in CommandTypes itself, without the names of fields.
    const bool is_typed = command.types && command.types->parameter_types.size() == command.types->parameters.size();
    return is_typed ? of(command.name, *command.types) : Function{command.name};
  }
  /// Such a standard command takes and returns bytes, but its result is a boolean outside C++.
  bool answers_yes_or_no() const { return !is_typed && result == "bool"; }
  /// These two return the types with their notes if the member has sent those, and otherwise the plain types.
  const std::vector<std::string>& noted_parameters() const {
    return parameter_meanings.size() == parameters.size() ? parameter_meanings : parameters;
  }
  const std::string& noted_result() const { return result_meaning.empty() ? result : result_meaning; }
};

/// Both lists are sorted by name.
struct Functions {
  std::vector<Function> commands;
  std::vector<Function> queries;
  std::uint64_t entry_bytes_max = 0;  ///< the option of the member that has answered
};

/// These return the functions that the caller, or the client's token, may call.
[[nodiscard]] Result<Functions> functions_of(DB& db, const model::Caller& caller = {});
[[nodiscard]] Result<Functions> functions_of(Client& client);

}  // namespace flotilla::model
