// What EVAL and FCALL have in common.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "redis/lua/machine.hpp"
#include "redis/table/call.hpp"

namespace flotilla::redis::lua {

inline constexpr std::string_view not_busy = "NOTBUSY No scripts in execution right now.";

/// Returns 40 hexadecimal digits.
std::string sha1_of(std::string_view bytes);

/// A text that may begin with a line such as "#!lua flags=no-writes".
struct Source {
  explicit Source(std::string_view text);

  std::vector<std::string_view> header;  ///< the words of that line after "#!"; empty if there is no such line
  std::string_view code;                 ///< begins with the end of that line, so that the numbers of lines are right
};

bool is_script_flag(std::string_view word);
/// Refuses a call of EVAL_RO or FCALL_RO whose script has declared that it may write.
[[noreturn]] void refuse_writing_script();

inline Table table_of(const Call& call, std::string_view name) {
  return call.txn != nullptr ? call.txn->table(name) : call.read->table(name);
}

/// Code that a Machine can execute.
struct Program {
  std::string_view name;
  std::string_view source;
  Machine::Work prepare;
};
/// Does the work within the limits of the call's log entry.
void execute(Call& call, const Program& program, bool read_only, const Machine::Work& work);
/// Returns the number of keys, which is the second argument.
std::size_t key_count(const Call& call, std::string_view otherwise);
/// Pushes the table of the keys and that of the other arguments.
void push_arguments(lua_State* state, const Call& call, std::size_t keys);
/// Calls the function that is below its arguments, and writes its result or its error.
void call_and_reply(lua_State* state, int arguments, std::string_view name, Writer& out);

// FUNCTION, FCALL and FCALL_RO.
void manage_functions(Call& call);
void call_function(Call& call);
void call_reading_function(Call& call);
bool function_may_write(const ReadTxn& txn, std::string_view name);

}  // namespace flotilla::redis::lua
