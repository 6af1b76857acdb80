// Takes the place of the folder lua if the library is built without Lua.
#include "redis/table/scripts.hpp"

namespace flotilla::redis {

ScriptFunctions script_functions() {
  return {};
}

bool script_may_write(const ReadTxn&, std::span<const std::string_view>) {
  return false;
}

std::size_t script_memory_bytes() {
  return 0;
}

}  // namespace flotilla::redis
