// The library bit: operations on 32 bits.
#include <algorithm>
#include <bit>
#include <cstdio>
#include <cstdlib>
#include <functional>

#include "redis/lua/library.hpp"

namespace flotilla::redis::lua {
namespace {

/// The sum has the rounded number in its lowest bits.
std::uint32_t bits_at(lua_State* state, int argument) {
  return static_cast<std::uint32_t>(std::bit_cast<std::uint64_t>(luaL_checknumber(state, argument) + 0x1.8p52));
}

int push_bits(lua_State* state, std::uint32_t bits) {
  lua_pushinteger(state, static_cast<std::int32_t>(bits));
  return 1;
}

template <class Operation>
int combine_bits(lua_State* state) {
  std::uint32_t bits = bits_at(state, 1);
  for (int i = lua_gettop(state); i > 1; --i) bits = Operation()(bits, bits_at(state, i));
  return push_bits(state, bits);
}

enum class Shift { left, right, right_with_sign, around_left, around_right };

template <Shift shift>
int shift_bits(lua_State* state) {
  const std::uint32_t bits = bits_at(state, 1);
  const auto count = static_cast<int>(bits_at(state, 2) % 32);
  if (shift == Shift::left) return push_bits(state, bits << count);
  if (shift == Shift::right) return push_bits(state, bits >> count);
  if (shift == Shift::right_with_sign)
    return push_bits(state, static_cast<std::uint32_t>(static_cast<std::int32_t>(bits) >> count));
  return push_bits(state, std::rotl(bits, shift == Shift::around_left ? count : -count));
}

int hex_of_bits(lua_State* state) {
  const std::uint32_t bits = bits_at(state, 1);
  const std::int64_t digits = lua_isnone(state, 2) ? 8 : static_cast<std::int32_t>(bits_at(state, 2));
  char text[9];
  std::snprintf(text, sizeof(text), digits < 0 ? "%08X" : "%08x", bits);
  lua_pushstring(state, text + 8 - std::min<std::int64_t>(std::abs(digits), 8));
  return 1;
}

}  // namespace

void open_bit(lua_State* state) {
  add_functions(state, {{"tobit", [](lua_State* s) { return push_bits(s, bits_at(s, 1)); }},
                        {"bnot", [](lua_State* s) { return push_bits(s, ~bits_at(s, 1)); }},
                        {"bswap", [](lua_State* s) { return push_bits(s, __builtin_bswap32(bits_at(s, 1))); }},
                        {"band", combine_bits<std::bit_and<>>},
                        {"bor", combine_bits<std::bit_or<>>},
                        {"bxor", combine_bits<std::bit_xor<>>},
                        {"lshift", shift_bits<Shift::left>},
                        {"rshift", shift_bits<Shift::right>},
                        {"arshift", shift_bits<Shift::right_with_sign>},
                        {"rol", shift_bits<Shift::around_left>},
                        {"ror", shift_bits<Shift::around_right>},
                        {"tohex", hex_of_bits}});
}

}  // namespace flotilla::redis::lua
