// Replies of commands as Lua values, and Lua values as replies.
#pragma once

#include <string_view>

#include "redis/resp/writer.hpp"

struct lua_State;

namespace flotilla::redis::lua {

/// Pushes a reply, which is in version 2 or 3 of the protocol.
void push_reply(lua_State* state, std::string_view reply);
/// Pushes {err = text}. A text without a code gets "ERR".
void push_error(lua_State* state, std::string_view text);
/// Replaces the value on top of the stack by {name = value}.
void wrap_in_table(lua_State* state, const char* name);
/// Writes the value on top of the stack, and removes it. This calls no metamethods.
void write_reply(lua_State* state, Writer& out);

}  // namespace flotilla::redis::lua
