// What the work of Lua costs, in steps. A step is about the time of one simple instruction.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

struct lua_State;

namespace flotilla::redis::lua {

/// So many bytes can be copied in one step, and so many can be looked at one by one.
inline constexpr std::size_t copied_per_step = 32;
inline constexpr std::size_t scanned_per_step = 2;
/// The cost of turning a number into text.
inline constexpr std::uint64_t number_steps = 60;

/// Returns the cost of the instruction that runs next. Only a hook may call this.
std::uint64_t instruction_steps(lua_State* state);
/// Returns the cost of compiling `source`.
std::uint64_t compile_steps(std::string_view source);

// `table` and `key` are positions on the stack. These functions return 0 if there is no table.

/// Returns the cost of visiting all pairs. It includes the places of pairs that were removed.
std::uint64_t walk_steps(lua_State* state, int table);
/// Returns the cost of finding a key.
std::uint64_t lookup_steps(lua_State* state, int table, int key);
/// Returns the cost of finding the pair after a key.
std::uint64_t next_steps(lua_State* state, int table, int key);

}  // namespace flotilla::redis::lua
