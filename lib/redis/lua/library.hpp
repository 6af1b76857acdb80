// What scripts can call. Every function pays for its work in steps.
#pragma once

#include <cstdint>
#include <initializer_list>
#include <string>
#include <string_view>

#include "redis/lua/machine.hpp"

namespace flotilla::redis::lua {

/// Returns what a call will cost, judging by its arguments.
using Cost = std::uint64_t (*)(lua_State*);
/// The cost of a function that reads all strings that it gets, or all but the first, or none.
std::uint64_t reads_all(lua_State* state);
std::uint64_t reads_rest(lua_State* state);
std::uint64_t reads_none(lua_State* state);

struct Function {
  const char* name = nullptr;
  lua_CFunction run = nullptr;  ///< nullptr: Lua's own function of this name
  Cost cost = reads_all;
};

/// Pushes a function. It takes `values` from the stack, and finds them at own_value(1) and so on.
void push_function(lua_State* state, const Function& function, int values = 0);
inline int own_value(int number) {
  return lua_upvalueindex(1 + number);
}
/// Adds functions to the table on top of the stack.
void add_functions(lua_State* state, std::initializer_list<Function> functions);
/// Replaces the table on top of the stack by one that shows its fields and refuses changes.
void make_read_only(lua_State* state);
/// Raises an error if this value was made by make_read_only().
void check_writable(lua_State* state, int position);
/// Makes it an error to read a field that the table on top of the stack lacks.
void make_strict(lua_State* state);
/// Sets a global variable to the value that it takes from the stack. Scripts cannot do that.
void set_global(lua_State* state, const char* name);
/// Pushes the compiled function and returns true, or pushes a message. It refuses compiled code, which Lua does not check.
bool compile(lua_State* state, std::string_view source, const char* name);

void open_libraries(lua_State* state);
/// Fills the table of global variables.
void open_standard(lua_State* state);
// These add their functions to the table on top of the stack.
void open_patterns(lua_State* state);
void open_json(lua_State* state);
void open_msgpack(lua_State* state);
void open_bit(lua_State* state);
void open_struct(lua_State* state);
void open_redis(lua_State* state);
/// The part of `redis` that a library can use while it is loaded.
void open_redis_basics(lua_State* state);

inline void push(lua_State* state, std::string_view text) {
  charge_searches(state, 1, text.size());
  lua_pushlstring(state, text.empty() ? "" : text.data(), text.size());
}
/// Returns a string or a number as text, and nothing for other values.
inline std::string_view text_at(lua_State* state, int position) {
  std::size_t size = 0;
  const char* const text = lua_tolstring(state, position, &size);
  return {text, size};
}
/// Raises a Lua error for other values.
inline std::string_view check_text(lua_State* state, int position) {
  luaL_checkstring(state, position);
  return text_at(state, position);
}
/// Pushes a field without calling a metamethod, and returns its type. `table` is a positive position.
int push_field(lua_State* state, int table, const char* name);
/// As lua_next() and lua_rawset(), but they pay for their work. set_pair() throws a Mistake if the key is not allowed.
bool next_pair(lua_State* state, int table);
void set_pair(lua_State* state, int table);
/// Makes room for a few more values on the stack, or throws a Mistake.
void reserve_stack(lua_State* state);
/// Cuts off the fraction. A number that does not fit gives the smallest integer, on every processor.
std::int64_t truncated(double number);
/// Writes a number with so many significant digits.
std::string digits_of(double number, int precision);

[[noreturn]] void exceed_memory();
/// The limit for each text that a function builds outside the heap.
inline constexpr std::size_t text_bytes_max = std::size_t{32} << 20;
/// Appends within that limit, and pays for it.
void append(lua_State* state, std::string& text, std::string_view more);

}  // namespace flotilla::redis::lua
