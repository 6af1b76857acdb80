#include "redis/lua/registration.hpp"

#include <algorithm>

#include "redis/lua/library.hpp"
#include "redis/resp/text.hpp"

namespace flotilla::redis::lua {
namespace {

/// A table in the registry. For the name of each function in small letters, it has an array of the fields below.
constexpr const char* registered_name = "functions";
enum Field { name_field = 1, callback_field, description_field, flags_field };
constexpr std::string_view wrong_name =
    "Library names can only contain letters, numbers, or underscores(_) and must be at least one character long";

bool is_name(std::string_view name) {
  return !name.empty() && name.size() <= key_bytes_max &&
         lower(name).find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789_") == std::string::npos;
}

void demand(bool holds, std::string_view otherwise) {
  if (!holds) throw Mistake{std::string(otherwise)};
}

/// Replaces a table of named arguments by its values, in the order of Field.
void spread_arguments(lua_State* state) {
  demand(lua_istable(state, 1),
         "calling redis.register_function with a single argument is only applicable to Lua table (representing named "
         "arguments).");
  int unknown = 0;
  for (lua_pushnil(state); next_pair(state, 1); lua_pop(state, 1)) ++unknown;
  const auto take = [&](const char* name, int type, const char* kind) {
    if (push_field(state, 1, name) == LUA_TNIL) return false;
    demand(lua_type(state, -1) == type, std::string(name) + " argument " + kind);
    --unknown;
    return true;
  };
  const bool named = take("function_name", LUA_TSTRING, "given to redis.register_function must be a string");
  const bool callable = take("callback", LUA_TFUNCTION, "given to redis.register_function must be a function");
  take("description", LUA_TSTRING, "given to redis.register_function must be a string");
  take("flags", LUA_TTABLE, "to redis.register_function must be a table representing function flags");
  demand(unknown == 0, "unknown argument given to redis.register_function");
  demand(named, "redis.register_function must get a function name argument");
  demand(callable, "redis.register_function must get a callback argument");
  lua_remove(state, 1);
}

std::string given_flags(lua_State* state) {
  std::string flags;
  if (lua_isnil(state, flags_field)) return flags;
  for (lua_pushnil(state); next_pair(state, flags_field); lua_pop(state, 1)) {
    const std::string flag = lower(text_at(state, -1));
    demand(is_script_flag(flag), "unknown flag given");
    if (flags.find(flag) == std::string::npos) flags += (flags.empty() ? "" : " ") + flag;
  }
  return flags;
}

int register_function(lua_State* state) {
  demand(Machine::of(state).run().call == nullptr,
         "redis.register_function can only be called on FUNCTION LOAD command");
  demand(lua_gettop(state) == 1 || lua_gettop(state) == 2, "wrong number of arguments to redis.register_function");
  if (lua_gettop(state) == 1) spread_arguments(state);
  lua_settop(state, flags_field);
  demand(lua_isstring(state, name_field) != 0, "first argument to redis.register_function must be a string");
  demand(lua_isfunction(state, callback_field), "second argument to redis.register_function must be a function");
  demand(is_name(text_at(state, name_field)), wrong_name);
  charge(state, 1000 + 4 * text_at(state, description_field).size());  // the function will be stored
  push(state, given_flags(state));
  lua_replace(state, flags_field);
  const std::string name = lower(text_at(state, name_field));
  lua_getfield(state, LUA_REGISTRYINDEX, registered_name);
  const int all = lua_gettop(state);
  demand(push_field(state, all, name.c_str()) == LUA_TNIL, "Function already exists in the library");
  lua_createtable(state, flags_field, 0);
  for (int field = name_field; field <= flags_field; ++field) {
    lua_pushvalue(state, field);
    lua_rawseti(state, -2, field);
  }
  lua_setfield(state, all, name.c_str());
  return 0;
}

/// While a library is loaded, it sees nothing but a part of `redis`. So it cannot depend on data, time or chance.
void push_loading_globals(lua_State* state) {
  lua_newtable(state);
  make_strict(state);
  lua_newtable(state);
  open_redis_basics(state);
  add_functions(state, {{"register_function", register_function}});
  make_strict(state);
  make_read_only(state);
  lua_setfield(state, -2, "redis");
}

void run_library(lua_State* state, std::string_view code) {
  lua_newtable(state);
  lua_setfield(state, LUA_REGISTRYINDEX, registered_name);
  lua_getmetatable(state, LUA_GLOBALSINDEX);
  push_field(state, 1, "__index");
  push_loading_globals(state);
  lua_setfield(state, 1, "__index");
  if (!compile(state, code, "@user_function"))
    refuse("ERR Error compiling function: " + std::string(text_at(state, -1)));
  try {
    if (lua_pcall(state, 0, 0, 0) != 0)
      refuse("ERR Error registering functions: ERR " + std::string(text_at(state, -1)));
  } catch (const Exceeded& exceeded) {
    throw Exceeded(std::string("FUNCTION LOAD timeout: ") + exceeded.what());
  }
  lua_setfield(state, 1, "__index");
  lua_settop(state, 0);
  lua_getfield(state, LUA_REGISTRYINDEX, registered_name);
}

}  // namespace

std::string library_name(const Source& source) {
  if (source.header.empty()) refuse("ERR Missing library metadata");
  std::optional<std::string_view> name;
  for (const std::string_view option : std::span(source.header).subspan(1)) {
    if (!is(option.substr(0, 5), "NAME=")) refuse("ERR Invalid metadata value given: " + std::string(option));
    if (name) refuse("ERR Invalid metadata value, name argument was given multiple times");
    name = option.substr(5);
  }
  if (!name) refuse("ERR Library name was not given");
  const bool quoted =
      name->size() >= 2 && name->front() == name->back() && (name->front() == '"' || name->front() == '\'');
  if (quoted) name = name->substr(1, name->size() - 2);
  if (!is_name(*name)) refuse("ERR " + std::string(wrong_name));
  if (!is(source.header[0], "LUA")) refuse("ERR Engine '" + std::string(source.header[0]) + "' not found");
  return std::string(*name);
}

Program library_program(std::string_view text) {
  const std::string_view code = Source(text).code;
  const std::string_view first_line = text.substr(0, text.size() - code.size());  // no script has such a name
  return {first_line, code, [code](lua_State* state) { run_library(state, code); }};
}

std::vector<Registered> registered_functions(lua_State* state) {
  std::vector<Registered> all;
  const auto text_of_field = [state](Field field) {
    lua_rawgeti(state, 3, field);
    return lua_isnil(state, -1) ? std::nullopt : std::optional(std::string(text_at(state, -1)));
  };
  for (lua_pushnil(state); next_pair(state, 1); lua_settop(state, 2)) {
    all.push_back({*text_of_field(name_field), *text_of_field(flags_field), text_of_field(description_field)});
  }
  return all;
}

void push_registered(lua_State* state, const std::string& name) {
  if (push_field(state, 1, name.c_str()) != LUA_TTABLE) throw_malformed();
  lua_rawgeti(state, -1, callback_field);
}

}  // namespace flotilla::redis::lua
