// Lua's own libraries, without what shows addresses, reaches outside, or works without a limit.
#include <algorithm>
#include <cmath>
#include <cstdio>

#include "redis/lua/library.hpp"
#include "redis/resp/text.hpp"
#include "redis/table/call.hpp"

namespace flotilla::redis::lua {
namespace {

/// Reads a position as Lua's functions do, but in a type in which differences do not overflow.
std::int64_t position_at(lua_State* state, int argument, std::int64_t otherwise) {
  if (lua_type(state, argument) == LUA_TSTRING) charge(state, lua_objlen(state, argument));
  return luaL_optint(state, argument, otherwise);
}

std::int64_t table_length(lua_State* state) {
  luaL_checktype(state, 1, LUA_TTABLE);
  const std::size_t length = lua_objlen(state, 1);
  // A few keys can make a table seem so long that Lua's arithmetic overflows.
  luaL_argcheck(state, length < Heap::bytes_max, 1, "table is too long");
  return static_cast<std::int64_t>(length);
}

std::uint64_t span_of(std::int64_t first, std::int64_t last) {
  return last < first ? 0 : static_cast<std::uint64_t>(last - first + 1);
}

/// Calls the function of Lua that the running one replaces.
int call_replaced(lua_State* state) {
  return lua_tocfunction(state, own_value(1))(state);
}

/// Replaces a function in the table on top of the stack by one that uses call_replaced().
void replace_function(lua_State* state, const Function& function) {
  lua_getfield(state, -1, function.name);
  push_function(state, function, 1);
  lua_setfield(state, -2, function.name);
}

/// To describe an error, Lua reads the code of the whole function.
int catch_error(lua_State* state) {
  const int results = call_replaced(state);
  if (lua_toboolean(state, -results) == 0) charge(state, 1000 + Machine::of(state).run().source_bytes / 8);
  return results;
}

/// As in Redis, the error of a command is returned as its text.
int protected_call(lua_State* state) {
  const int results = catch_error(state);
  if (lua_toboolean(state, 1) != 0 || !lua_istable(state, 2)) return results;
  push_field(state, 2, "err") == LUA_TSTRING ? lua_replace(state, 2) : lua_pop(state, 1);
  return results;
}

int to_text(lua_State* state) {
  luaL_checkany(state, 1);
  if (luaL_callmeta(state, 1, "__tostring") != 0) return 1;
  if (lua_type(state, 1) != LUA_TSTRING) charge(state, number_steps);
  if (lua_type(state, 1) < LUA_TTABLE) return call_replaced(state);
  char text[32];  // only these bits of an address are the same on all members
  std::snprintf(text, sizeof(text), "%s: 0x%08x", luaL_typename(state, 1),
                static_cast<std::uint32_t>(reinterpret_cast<std::uintptr_t>(lua_topointer(state, 1))));
  lua_pushstring(state, text);
  return 1;
}

int load_text(lua_State* state) {
  const std::string_view source = check_text(state, 1);
  if (compile(state, source, luaL_optstring(state, 2, source.data()))) return 1;
  lua_pushnil(state);
  lua_insert(state, -2);
  return 2;
}

/// The pace of the collector is fixed, because the cost of memory includes its work.
int collect_garbage(lua_State* state) {
  const std::string_view what = luaL_optstring(state, 1, "collect");
  if (what == "setpause" || what == "setstepmul") {
    lua_pushinteger(state, 200);
    return 1;
  }
  if (what != "count") charge(state, Machine::of(state).heap_bytes() / 8);
  return call_replaced(state);
}

std::uint64_t unpack_cost(lua_State* state) {
  const std::int64_t last = position_at(state, 3, table_length(state));
  const std::uint64_t count = span_of(position_at(state, 2, 1), last);
  if (count > LUAI_MAXCSTACK) throw Mistake{"too many results to unpack"};  // Lua's own check overflows
  return count;
}

std::uint64_t next_cost(lua_State* state) {
  return next_steps(state, 1, 2);
}

std::uint64_t lookup_cost(lua_State* state) {
  return lookup_steps(state, 1, 2);
}

int change_table(lua_State* state) {
  check_writable(state, 1);
  return call_replaced(state);
}

/// pairs() and ipairs() return a function that they keep as their own value.
void charge_iterator(lua_State* state, const char* name, Cost cost) {
  lua_getfield(state, -1, name);
  lua_getupvalue(state, -1, 1);
  push_function(state, {name, lua_tocfunction(state, -1), cost});
  lua_setupvalue(state, -3, 1);
  lua_pop(state, 2);
}

void restrict_base(lua_State* state) {
  for (const char* name : {"dofile", "loadfile", "load", "print", "getfenv", "setfenv", "newproxy"}) {
    lua_pushnil(state);
    lua_setfield(state, -2, name);
  }
  const Cost error_cost = [](lua_State* s) { return reads_all(s) + span_of(1, position_at(s, 2, 1)); };
  add_functions(state, {{"assert", nullptr, reads_rest},
                        {"error", nullptr, error_cost},
                        {"gcinfo"},
                        {"getmetatable", nullptr, reads_none},
                        {"loadstring", load_text},
                        {"next", nullptr, next_cost},
                        {"rawequal", nullptr, reads_none},
                        {"rawget", nullptr, lookup_cost},
                        {"select"},
                        {"tonumber"},
                        {"type", nullptr, reads_none},
                        {"unpack", nullptr, unpack_cost}});
  replace_function(state, {"collectgarbage", collect_garbage});
  replace_function(state, {"pcall", protected_call, reads_none});
  replace_function(state, {"xpcall", catch_error, reads_none});
  replace_function(state, {"rawset", change_table, lookup_cost});
  replace_function(state, {"setmetatable", change_table});
  replace_function(state, {"tostring", to_text, reads_none});
  charge_iterator(state, "pairs", next_cost);
  charge_iterator(state, "ipairs", reads_all);
}

void restrict_coroutines(lua_State* state) {
  add_functions(state, {{"create"}, {"running"}, {"status"}, {"wrap"}, {"yield", nullptr, reads_none}});
  replace_function(state, {"resume", catch_error, reads_none});
}

std::uint64_t concat_cost(lua_State* state) {
  const std::int64_t last = position_at(state, 4, table_length(state));
  const std::size_t separator = text_at(state, 2).size();
  std::uint64_t steps = 0;
  for (std::int64_t i = position_at(state, 3, 1); i <= last; ++i) {
    lua_rawgeti(state, 1, static_cast<int>(i));
    const int type = lua_type(state, -1);
    steps += 10 + separator / scanned_per_step + (type == LUA_TSTRING ? lua_objlen(state, -1) / 8 : number_steps);
    lua_pop(state, 1);
    charge_searches(state, type == LUA_TNUMBER ? 1 : 0, 0);  // it becomes a string
    if (type == LUA_TNIL) break;
  }
  return steps;
}

std::uint64_t shift_cost(lua_State* state) {
  const std::int64_t length = table_length(state);
  return 3 * span_of(position_at(state, 2, length), length);
}

int is_less(lua_State* state) {
  lua_pushboolean(state, lua_lessthan(state, 1, 2));
  return 1;
}

/// Each comparison is a call, and so it is counted.
int sort_table(lua_State* state) {
  table_length(state);
  if (lua_isnoneornil(state, 2)) {
    lua_settop(state, 1);
    push_function(state, {"less", is_less});
  }
  return call_replaced(state);
}

void restrict_tables(lua_State* state) {
  const Cost walk = [](lua_State* s) { return walk_steps(s, 1); };
  add_functions(state, {{"concat", nullptr, concat_cost},
                        {"foreach", nullptr, walk},
                        {"foreachi", nullptr, [](lua_State* s) { return span_of(1, table_length(s)); }},
                        {"getn"},
                        {"insert", nullptr, [](lua_State* s) { return lua_gettop(s) == 3 ? shift_cost(s) : 0; }},
                        {"maxn", nullptr, walk},
                        {"remove", nullptr, shift_cost},
                        {"setn"}});
  replace_function(state, {"sort", sort_table});
}

std::uint64_t repeat_cost(lua_State* state) {
  const std::size_t size = check_text(state, 1).size();
  return span_of(1, position_at(state, 2, 0)) * (1 + size / scanned_per_step);
}

/// Returns the binary exponent of an argument, or 0 if it has none.
int exponent_at(lua_State* state, int argument) {
  const double number = lua_tonumber(state, argument);
  return std::isfinite(number) && number != 0 ? std::ilogb(number) : 0;
}

/// "%f" writes all digits before the point, and "%.99f" many after it.
std::uint64_t format_cost(lua_State* state) {
  std::uint64_t steps = reads_all(state);
  const std::string_view format = check_text(state, 1);
  for (std::size_t i = 0; i + 2 < format.size(); ++i) {
    if (format[i] == '.') steps += 6 * std::abs(integer_of(format.substr(i + 1, 2)).value_or(0));
  }
  for (int i = 2; i <= lua_gettop(state); ++i) steps += number_steps + 3 * std::abs(exponent_at(state, i));
  return steps;
}

void restrict_strings(lua_State* state) {
  const Cost dump_cost = [](lua_State* s) -> std::uint64_t { return Machine::of(s).run().source_bytes; };
  add_functions(state, {{"byte", nullptr, reads_rest},
                        {"char"},
                        {"dump", nullptr, dump_cost},
                        {"format", nullptr, format_cost},
                        {"len", nullptr, reads_none},
                        {"lower"},
                        {"rep", nullptr, repeat_cost},
                        {"reverse"},
                        {"sub", nullptr, reads_rest},
                        {"upper"}});
  open_patterns(state);
}

/// The generator is that of lrand48(), so a seed gives the same numbers as in Redis.
int random_number(lua_State* state) {
  constexpr std::uint64_t range = 0x7fffffff;
  Run& run = Machine::of(state).run();
  if (!run.random) run.random = run.call->space.random();
  run.random = (*run.random * 0x5deece66d + 11) & 0xffff'ffff'ffff;
  const double fraction = static_cast<double>((*run.random >> 17) % range) / range;
  const int count = lua_gettop(state);
  if (count > 2) throw Mistake{"wrong number of arguments"};
  const double low = count == 2 ? luaL_checkint(state, 1) : 1;
  const double high = count > 0 ? luaL_checkint(state, count) : 1;
  luaL_argcheck(state, low <= high, count, "interval is empty");
  lua_pushnumber(state, count == 0 ? fraction : std::floor(fraction * (high - low + 1)) + low);
  return 1;
}

int set_seed(lua_State* state) {
  Machine::of(state).run().random = std::uint64_t{static_cast<std::uint32_t>(luaL_checkint(state, 1))} << 16 | 0x330e;
  return 0;
}

void restrict_math(lua_State* state) {
  for (const char* name :
       {"abs", "acos",  "asin", "atan", "atan2", "ceil", "cos", "cosh", "deg",  "exp",  "floor", "frexp", "ldexp",
        "log", "log10", "max",  "min",  "modf",  "pow",  "rad", "sin",  "sinh", "sqrt", "tan",   "tanh"}) {
    add_functions(state, {{name}});
  }
  // The C library divides bit by bit.
  const Cost fmod_cost = [](lua_State* s) { return reads_all(s) + 2 * span_of(exponent_at(s, 2), exponent_at(s, 1)); };
  add_functions(state, {{"fmod", nullptr, fmod_cost}});
  lua_getfield(state, -1, "fmod");
  lua_setfield(state, -2, "mod");
  add_functions(state, {{"random", random_number}, {"randomseed", set_seed}});
}

}  // namespace

void open_standard(lua_State* state) {
  for (const lua_CFunction open : {luaopen_base, luaopen_table, luaopen_string, luaopen_math}) {
    lua_pushcfunction(state, open);
    lua_call(state, 0, 0);
  }
  const auto edit = [state](const char* name, void (*change)(lua_State*)) {
    lua_getglobal(state, name);
    change(state);
    lua_pop(state, 1);
    lua_gc(state, LUA_GCCOLLECT, 0);  // each run copies the heap, so it should have few gaps
  };
  edit("_G", restrict_base);
  edit("coroutine", restrict_coroutines);
  edit("table", restrict_tables);
  edit("string", restrict_strings);
  edit("math", restrict_math);
}

}  // namespace flotilla::redis::lua
