#include "redis/lua/replies.hpp"

#include <algorithm>
#include <cmath>

#include "redis/lua/library.hpp"
#include "redis/resp/text.hpp"

namespace flotilla::redis::lua {
namespace {

void push_next(lua_State* state, std::string_view& rest);

void push_collection(lua_State* state, char type, int count, std::string_view& rest) {
  lua_createtable(state, type == '*' ? count : 0, 0);
  for (int i = 1; i <= count; ++i) {
    type == '*' ? lua_pushinteger(state, i) : push_next(state, rest);
    type == '~' ? lua_pushboolean(state, 1) : push_next(state, rest);
    set_pair(state, -3);
  }
  if (type != '*') wrap_in_table(state, type == '~' ? "set" : "map");
}

void push_next(lua_State* state, std::string_view& rest) {
  reserve_stack(state);
  const char type = rest[0];
  const std::string_view line = rest.substr(1, rest.find('\r') - 1);
  rest.remove_prefix(line.size() + 3);
  const std::int64_t count = integer_of(line).value_or(0);
  switch (type) {
    case ':': return lua_pushnumber(state, static_cast<double>(count));
    case '_': return lua_pushnil(state);
    case '-': return push_error(state, line);
    case '+': push(state, line); return wrap_in_table(state, "ok");
    case ',': lua_pushnumber(state, number_of(line).value_or(0)); return wrap_in_table(state, "double");
    default: break;
  }
  if (count < 0) return lua_pushboolean(state, 0);
  if (type != '$' && type != '=') return push_collection(state, type, static_cast<int>(count), rest);
  push(state, rest.substr(0, static_cast<std::size_t>(count)));
  rest.remove_prefix(static_cast<std::size_t>(count) + 2);
}

class ReplyWriter {
 public:
  ReplyWriter(lua_State* state, Writer& out) : state_(state), out_(out), begin_(out.size()) {}

  void value(int depth) {
    charge(state_, 10);
    if (out_.size() - begin_ > text_bytes_max) exceed_memory();
    const int at = lua_gettop(state_);
    switch (lua_type(state_, at)) {
      case LUA_TSTRING: out_.bulk(text_at(state_, at)); break;
      case LUA_TNUMBER: out_.integer(truncated(lua_tonumber(state_, at))); break;
      case LUA_TBOOLEAN: boolean(lua_toboolean(state_, at) != 0); break;
      case LUA_TTABLE: table(at, depth + 1); break;
      default: out_.null();
    }
    lua_settop(state_, at - 1);
  }

 private:
  void boolean(bool value) {
    if (Machine::of(state_).run().protocol == 3) return out_.boolean(value);
    value ? out_.integer(1) : out_.null();
  }

  /// Returns the text on top of the stack without line breaks, which would begin another reply.
  std::string line() const {
    std::string text(text_at(state_, -1));
    std::replace_if(
        text.begin(), text.end(), [](char c) { return c == '\r' || c == '\n'; }, ' ');
    return text;
  }

  void table(int at, int depth) {
    if (depth > 1000 || lua_checkstack(state_, 8) == 0) return out_.error("ERR reached lua stack limit");
    charge(state_, 100);
    const auto has = [&](const char* name, int type) {
      lua_settop(state_, at);
      return push_field(state_, at, name) == type;
    };
    if (has("err", LUA_TSTRING)) return out_.error(line());
    if (has("ok", LUA_TSTRING)) return out_.status(line());
    if (has("double", LUA_TNUMBER)) return out_.number(lua_tonumber(state_, -1));
    if (has("big_number", LUA_TSTRING)) return out_.big_number(line());
    if (has("verbatim_string", LUA_TTABLE) && push_field(state_, at + 1, "string") == LUA_TSTRING)
      return out_.verbatim(text_at(state_, -1));
    if (has("map", LUA_TTABLE)) return pairs(at + 1, true, depth);
    if (has("set", LUA_TTABLE)) return pairs(at + 1, false, depth);
    array(at, depth);
  }

  void pairs(int at, bool with_values, int depth) {
    std::size_t count = 0;
    for (lua_pushnil(state_); next_pair(state_, at); lua_pop(state_, 1)) ++count;
    with_values ? out_.map(count) : out_.set(count);
    for (lua_pushnil(state_); next_pair(state_, at);) {
      lua_pushvalue(state_, -2);
      value(depth);
      with_values ? value(depth) : lua_pop(state_, 1);
    }
  }

  /// An array ends before its first nil.
  void array(int at, int depth) {
    int count = 0;
    for (; lua_rawgeti(state_, at, count + 1), !lua_isnil(state_, -1); lua_pop(state_, 1)) ++count;
    charge(state_, static_cast<std::uint64_t>(count));
    lua_settop(state_, at);
    out_.array(static_cast<std::size_t>(count));
    for (int i = 1; i <= count; ++i) {
      lua_rawgeti(state_, at, i);
      value(depth);
    }
  }

  lua_State* state_;
  Writer& out_;
  std::size_t begin_;
};

}  // namespace

void wrap_in_table(lua_State* state, const char* name) {
  lua_createtable(state, 0, 1);
  lua_insert(state, -2);
  lua_setfield(state, -2, name);
}

void push_error(lua_State* state, std::string_view text) {
  if (text.starts_with('-')) text.remove_prefix(1);
  const bool has_code = text.find(' ') != std::string_view::npos;
  push(state, has_code ? "" : text.empty() ? "ERR" : "ERR ");
  push(state, text);
  lua_concat(state, 2);
  wrap_in_table(state, "err");
}

void push_reply(lua_State* state, std::string_view reply) {
  charge(state, reply.size() / 8);
  push_next(state, reply);
}

void write_reply(lua_State* state, Writer& out) {
  // The collector could remove pairs of a weak table after they were counted.
  lua_gc(state, LUA_GCSTOP, 0);
  ReplyWriter(state, out).value(0);
}

}  // namespace flotilla::redis::lua
