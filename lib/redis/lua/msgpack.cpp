// The library cmsgpack: Lua values as MessagePack.
#include <algorithm>
#include <bit>
#include <cmath>

#include "redis/lua/bytes.hpp"
#include "redis/lua/library.hpp"
#include "redis/resp/text.hpp"

namespace flotilla::redis::lua {
namespace {

class Packer {
 public:
  explicit Packer(lua_State* state) : state_(state) {}
  const std::string& bytes() const { return bytes_; }

  /// Writes the value on top of the stack, and removes it. As in Redis, tables below 16 others become nil.
  void value(int depth) {
    const int type = lua_type(state_, -1);
    if (type == LUA_TSTRING) {
      string(text_at(state_, -1));
    } else if (type == LUA_TNUMBER) {
      number(lua_tonumber(state_, -1));
    } else if (type == LUA_TTABLE && depth < 16) {
      table(lua_gettop(state_), depth + 1);
    } else {
      head(type != LUA_TBOOLEAN ? 0xc0 : lua_toboolean(state_, -1) != 0 ? 0xc3 : 0xc2);
    }
    lua_pop(state_, 1);
  }

 private:
  void head(std::uint64_t tag, std::uint64_t number = 0, std::size_t size = 0) {
    append(state_, bytes_, static_cast<char>(tag) + big_endian(number, size));
  }
  /// `tag` is that for a length of two bytes.
  void long_head(std::uint64_t tag, std::size_t length) {
    length <= 0xffff ? head(tag, length, 2) : head(tag + 1, length, 4);
  }

  void string(std::string_view text) {
    text.size() < 32    ? head(0xa0 + text.size())
    : text.size() < 256 ? head(0xd9, text.size(), 1)
                        : long_head(0xda, text.size());
    append(state_, bytes_, text);
  }

  void number(double value) {
    const std::int64_t whole = truncated(value);
    if (static_cast<double>(whole) != value) {
      const auto narrow = static_cast<float>(value);
      return narrow == value ? head(0xca, std::bit_cast<std::uint32_t>(narrow), 4)
                             : head(0xcb, std::bit_cast<std::uint64_t>(value), 8);
    }
    const auto bits = static_cast<std::uint64_t>(whole);
    if (whole >= -32 && whole < 128) return head(bits);
    const std::uint64_t magnitude = whole < 0 ? ~bits << 1 : bits;
    unsigned size_log2 = 0;
    while (size_log2 < 3 && magnitude >> (8U << size_log2) != 0) ++size_log2;
    head((whole < 0 ? 0xd0 : 0xcc) + size_log2, bits, std::size_t{1} << size_log2);
  }

  void table(int at, int depth) {
    reserve_stack(state_);
    std::size_t count = 0;
    double last = 0;
    for (lua_pushnil(state_); next_pair(state_, at); lua_pop(state_, 1), ++count) {
      const double key = lua_type(state_, -2) == LUA_TNUMBER ? lua_tonumber(state_, -2) : 0;
      last = key >= 1 && key == std::floor(key) ? std::max(last, key) : HUGE_VAL;
    }
    if (last == static_cast<double>(count)) {
      count < 16 ? head(0x90 + count) : long_head(0xdc, count);
      for (std::size_t i = 1; i <= count; ++i) {
        lua_rawgeti(state_, at, static_cast<int>(i));
        value(depth);
      }
      return;
    }
    count < 16 ? head(0x80 + count) : long_head(0xde, count);
    for (lua_pushnil(state_); next_pair(state_, at);) {
      lua_pushvalue(state_, -2);
      value(depth);
      value(depth);
    }
  }

  lua_State* state_;
  std::string bytes_;
};

class Unpacker {
 public:
  Unpacker(lua_State* state, std::string_view bytes) : state_(state), rest_(bytes) {}
  std::size_t left() const { return rest_.size(); }

  void value(int depth) {
    if (depth > 1000) throw Mistake{"Too many nested tables in input."};
    reserve_stack(state_);
    const std::uint64_t tag = integer(1);
    const auto size_from = [tag](std::uint64_t first) { return std::size_t{1} << (tag - first); };
    if (tag < 0x80 || tag >= 0xe0) return lua_pushnumber(state_, with_sign(tag, 1));
    if (tag < 0x90) return map(tag - 0x80, depth);
    if (tag < 0xa0) return array(tag - 0x90, depth);
    if (tag < 0xc0) return push(state_, take(tag - 0xa0));
    if (tag == 0xc0) return lua_pushnil(state_);
    if (tag == 0xc2 || tag == 0xc3) return lua_pushboolean(state_, tag == 0xc3 ? 1 : 0);
    if (tag == 0xca) return lua_pushnumber(state_, std::bit_cast<float>(static_cast<std::uint32_t>(integer(4))));
    if (tag == 0xcb) return lua_pushnumber(state_, std::bit_cast<double>(integer(8)));
    if (tag >= 0xde) return map(integer(2 * size_from(0xde)), depth);
    if (tag >= 0xdc) return array(integer(2 * size_from(0xdc)), depth);
    if (tag >= 0xd9) return push(state_, take(integer(size_from(0xd9))));
    if (tag < 0xcc || tag > 0xd3) throw Mistake{"Bad data format in input."};
    if (tag >= 0xd0) return lua_pushnumber(state_, with_sign(integer(size_from(0xd0)), size_from(0xd0)));
    lua_pushnumber(state_, static_cast<double>(integer(size_from(0xcc))));
  }

 private:
  std::string_view take(std::size_t size) {
    if (size > rest_.size()) throw Mistake{"Missing bytes in input."};
    charge(state_, 8 + size / copied_per_step);
    const std::string_view taken = rest_.substr(0, size);
    rest_.remove_prefix(size);
    return taken;
  }
  std::uint64_t integer(std::size_t size) { return unsortable(take(size)); }

  void array(std::uint64_t count, int depth) {
    lua_newtable(state_);
    for (std::uint64_t i = 1; i <= count; ++i) {
      value(depth + 1);
      lua_rawseti(state_, -2, static_cast<int>(i));
    }
  }

  void map(std::uint64_t count, int depth) {
    lua_newtable(state_);
    for (; count > 0; --count) {
      value(depth + 1);
      value(depth + 1);
      set_pair(state_, -3);
    }
  }

  lua_State* state_;
  std::string_view rest_;
};

int pack_values(lua_State* state) {
  const int count = lua_gettop(state);
  luaL_argcheck(state, count > 0, 0, "MessagePack pack needs input.");
  Packer packer(state);
  for (int i = 1; i <= count; ++i) {
    lua_pushvalue(state, i);
    packer.value(0);
  }
  push(state, packer.bytes());
  return 1;
}

/// Unless both numbers are 0, the first result is the offset of the next value, or -1 at the end.
int unpack_values(lua_State* state, lua_Integer limit, lua_Integer offset) {
  const std::string_view bytes = check_text(state, 1);
  if (limit < 0 || offset < 0) throw Mistake{"Invalid request to unpack with a negative offset or limit."};
  if (static_cast<std::size_t>(offset) > bytes.size()) throw Mistake{"Start offset greater than input length."};
  const bool all = limit == 0 && offset == 0;
  Unpacker unpacker(state, bytes.substr(static_cast<std::size_t>(offset)));
  int count = 0;
  for (; unpacker.left() > 0 && (all || count < limit); ++count) unpacker.value(0);
  if (all) return count;
  lua_pushinteger(state, unpacker.left() == 0 ? -1 : static_cast<lua_Integer>(bytes.size() - unpacker.left()));
  lua_insert(state, -1 - count);
  return count + 1;
}

int unpack_some(lua_State* state) {
  const lua_Integer limit = luaL_checkinteger(state, 2);
  return unpack_values(state, limit, luaL_optinteger(state, 3, 0));
}

}  // namespace

void open_msgpack(lua_State* state) {
  add_functions(state,
                {{"pack", pack_values},
                 {"unpack", [](lua_State* s) { return unpack_values(s, 0, 0); }, reads_rest},
                 {"unpack_one", [](lua_State* s) { return unpack_values(s, 1, luaL_optinteger(s, 2, 0)); }, reads_rest},
                 {"unpack_limit", unpack_some, reads_rest}});
}

}  // namespace flotilla::redis::lua
