// Loads a library of FUNCTION LOAD, which registers its functions.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "redis/lua/script.hpp"

namespace flotilla::redis::lua {

struct Registered {
  std::string name;
  std::string flags;  ///< separated by spaces
  std::optional<std::string> description;
};

/// Checks the first line of a library, and returns the name in it.
std::string library_name(const Source& source);
/// Its preparation runs the code of the library. The next two functions can be used in its work.
Program library_program(std::string_view text);
std::vector<Registered> registered_functions(lua_State* state);
/// `name` is in small letters.
void push_registered(lua_State* state, const std::string& name);

}  // namespace flotilla::redis::lua
