#include "redis/lua/library.hpp"

#include <charconv>
#include <cmath>
#include <limits>
#include <new>

namespace flotilla::redis::lua {
namespace {

constexpr const char* globals_name = "globals";  // in the registry

std::uint64_t string_bytes(lua_State* state, int first) {
  std::uint64_t bytes = 0;
  for (int i = lua_gettop(state); i >= first; --i)
    bytes += lua_type(state, i) == LUA_TSTRING ? lua_objlen(state, i) : 0;
  return bytes;
}

int call_function(lua_State* state) {
  const Function& function = *static_cast<const Function*>(lua_touserdata(state, lua_upvalueindex(1)));
  try {
    charge(state, 10 + static_cast<std::uint64_t>(lua_gettop(state)) + function.cost(state));
    charge_searches(state, 1 + static_cast<std::uint64_t>(lua_gettop(state)) / 4, 0);
    const int results = function.run(state);  // negative if a coroutine yields
    if (results > 0 && function.cost != reads_none) {
      const std::uint64_t bytes = string_bytes(state, lua_gettop(state) - results + 1);
      charge(state, 2 * static_cast<std::uint64_t>(results) + bytes / copied_per_step);
      charge_searches(state, static_cast<std::uint64_t>(results) - 1, bytes);
    }
    return results;
  } catch (const Mistake& mistake) {
    lua_settop(state, 0);
    luaL_where(state, 1);
    push(state, mistake.text);
  }
  lua_concat(state, 2);
  return lua_error(state);
}

int refuse_change(lua_State* state) {
  return luaL_error(state, "Attempt to modify a readonly table");
}

int refuse_unknown(lua_State* state) {
  return luaL_error(state, "Script attempted to access nonexistent global variable '%s'", luaL_checkstring(state, 2));
}

void add_library(lua_State* state, const char* name, void (*open)(lua_State*)) {
  lua_newtable(state);
  open(state);
  make_read_only(state);
  lua_setglobal(state, name);
}

}  // namespace

std::uint64_t reads_all(lua_State* state) {
  return string_bytes(state, 1) / scanned_per_step;
}

std::uint64_t reads_rest(lua_State* state) {
  return string_bytes(state, 2) / scanned_per_step;
}

std::uint64_t reads_none(lua_State*) {
  return 0;
}

void push_function(lua_State* state, const Function& function, int values) {
  new (lua_newuserdata(state, sizeof(Function))) Function(function);
  lua_insert(state, -1 - values);
  lua_pushcclosure(state, call_function, 1 + values);
}

void add_functions(lua_State* state, std::initializer_list<Function> functions) {
  for (Function function : functions) {
    if (function.run == nullptr) {
      lua_getfield(state, -1, function.name);
      function.run = lua_tocfunction(state, -1);
      lua_pop(state, 1);
    }
    push_function(state, function);
    lua_setfield(state, -2, function.name);
  }
}

void make_read_only(lua_State* state) {
  lua_newtable(state);
  lua_createtable(state, 0, 3);
  lua_pushvalue(state, -3);
  lua_setfield(state, -2, "__index");
  lua_pushcfunction(state, refuse_change);
  lua_setfield(state, -2, "__newindex");
  lua_pushboolean(state, 0);
  lua_setfield(state, -2, "__metatable");
  lua_setmetatable(state, -2);
  lua_replace(state, -2);
}

void check_writable(lua_State* state, int position) {
  if (luaL_getmetafield(state, position, "__newindex") == 0) return;
  if (lua_tocfunction(state, -1) == refuse_change) refuse_change(state);
  lua_pop(state, 1);
}

void make_strict(lua_State* state) {
  lua_newtable(state);
  add_functions(state, {{"__index", refuse_unknown}});
  lua_setmetatable(state, -2);
}

void set_global(lua_State* state, const char* name) {
  lua_getfield(state, LUA_REGISTRYINDEX, globals_name);
  lua_insert(state, -2);
  lua_setfield(state, -2, name);
  lua_pop(state, 1);
}

void open_libraries(lua_State* state) {
  open_standard(state);
  add_library(state, "cjson", open_json);
  add_library(state, "cmsgpack", open_msgpack);
  add_library(state, "bit", open_bit);
  add_library(state, "struct", open_struct);
  add_library(state, "redis", open_redis);
  lua_settop(state, 0);
  lua_pushvalue(state, LUA_GLOBALSINDEX);
  make_strict(state);
  lua_pushvalue(state, 1);
  lua_setfield(state, LUA_REGISTRYINDEX, globals_name);
  make_read_only(state);
  // getmetatable(_G) returns a table that cannot be changed either.
  lua_getmetatable(state, 1);
  lua_newtable(state);
  lua_pushvalue(state, 1);
  lua_setfield(state, -2, "__index");
  make_read_only(state);
  lua_setfield(state, -2, "__metatable");
  lua_settop(state, 1);
  lua_pushvalue(state, 1);
  set_global(state, "_G");
  lua_replace(state, LUA_GLOBALSINDEX);
}

bool compile(lua_State* state, std::string_view source, const char* name) {
  if (source.starts_with(LUA_SIGNATURE[0])) {
    push(state, "compiled code is not allowed");
    return false;
  }
  charge(state, compile_steps(source));
  charge_searches(state, source.size() / 2, 0);
  Machine::of(state).run().source_bytes += source.size();
  lua_pushstring(state, name);  // the compiler does not protect the name from the garbage collector
  const bool compiled = luaL_loadbuffer(state, source.data(), source.size(), name) == 0;
  lua_remove(state, -2);
  return compiled;
}

int push_field(lua_State* state, int table, const char* name) {
  lua_pushstring(state, name);
  lua_rawget(state, table);
  return lua_type(state, -1);
}

bool next_pair(lua_State* state, int table) {
  charge(state, 10 + next_steps(state, table, -1));
  return lua_next(state, table) != 0;
}

void set_pair(lua_State* state, int table) {
  if (lua_isnil(state, -2)) throw Mistake{"table index is nil"};
  if (lua_type(state, -2) == LUA_TNUMBER && std::isnan(lua_tonumber(state, -2))) throw Mistake{"table index is NaN"};
  charge(state, 10 + lookup_steps(state, table, -2));
  lua_rawset(state, table);
}

void reserve_stack(lua_State* state) {
  if (lua_checkstack(state, 8) == 0) throw Mistake{"stack overflow"};
}

std::int64_t truncated(double number) {
  return std::abs(number) < 0x1p63 ? static_cast<std::int64_t>(number) : std::numeric_limits<std::int64_t>::min();
}

std::string digits_of(double number, int precision) {
  if (std::isnan(number)) return "nan";  // its sign depends on the processor
  char digits[32];
  return {digits, std::to_chars(digits, digits + sizeof(digits), number, std::chars_format::general, precision).ptr};
}

void exceed_memory() {
  throw Exceeded(
      "the script was stopped because it needs too much memory. Nothing that it wrote took effect. Split its work into "
      "several calls");
}

void append(lua_State* state, std::string& text, std::string_view more) {
  if (text.size() + more.size() > text_bytes_max) exceed_memory();
  charge(state, 4 + more.size() / copied_per_step);
  text += more;
}

}  // namespace flotilla::redis::lua
