// Lua scripts: EVAL, FCALL and their relatives. They are in the folder lua, unless the library is built without Lua.
#pragma once

#include <span>
#include <stdexcept>
#include <string_view>

#include "redis/table/call.hpp"

namespace flotilla::redis {

/// The database's command that runs scripts. It is one of its own, so the cluster refuses scripts while a voter lacks Lua.
inline constexpr std::string_view scripts_entry = "redis_scripts";
inline constexpr std::string_view scripts_table = "redis:scripts";
inline constexpr std::string_view libraries_table = "redis:libraries";
inline constexpr std::string_view functions_table = "redis:functions";

/// A script has used too many steps or too much memory. Its log entry fails, so nothing of it takes effect.
struct Exceeded : std::runtime_error {
  using std::runtime_error::runtime_error;
};

// SCRIPT FLUSH and FUNCTION FLUSH. They need no Lua, because removing_entry must be the same in all builds.
void flush_scripts(Call& call);
void flush_functions(Call& call);

/// What runs the commands for scripts. Without Lua, all are null.
struct ScriptFunctions {
  using Run = void (*)(Call&);
  Run eval, evalsha, eval_ro, evalsha_ro, script, fcall, fcall_ro, function;
};
ScriptFunctions script_functions();
/// Adds the rows also without Lua, because the catalogue must be the same in all builds.
void add_scripts(CommandTable& table);
/// Whether these words, which call a command of scripts_entry, may change keys or libraries.
bool script_may_write(const ReadTxn& txn, std::span<const std::string_view> words);
/// The memory of the interpreter at the end of the newest script of this process.
std::size_t script_memory_bytes();

}  // namespace flotilla::redis
