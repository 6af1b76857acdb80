// The library struct: values as the fields of a C structure. "Native" means 64 bits, with the lowest byte first.
#include <algorithm>
#include <bit>

#include "redis/lua/bytes.hpp"
#include "redis/lua/library.hpp"
#include "redis/resp/text.hpp"

namespace flotilla::redis::lua {
namespace {

/// Reads a format such as ">I2s", one field at a time.
class Layout {
 public:
  explicit Layout(lua_State* state) : rest_(check_text(state, 1)) { charge(state, 10 * rest_.size()); }

  /// Moves to the next field. Returns false at the end.
  bool next() {
    while (!rest_.empty()) {
      letter_ = rest_[0];
      rest_.remove_prefix(1);
      if (letter_ == '<' || letter_ == '>') {
        big_ = letter_ == '>';
      } else if (letter_ == '!') {
        alignment_ = number(8);
        if (!std::has_single_bit(alignment_))
          throw Mistake{"alignment " + std::to_string(alignment_) + " is not a power of 2"};
      } else if (letter_ != ' ') {
        size_ = field_size();
        return true;
      }
    }
    return false;
  }
  char letter() const { return letter_; }
  bool is_text() const { return letter_ == 'c' || letter_ == 's'; }
  /// 0: it depends on the value.
  std::size_t size() const { return size_; }
  std::size_t padding(std::size_t offset) const {
    const std::size_t unit = is_text() ? 1 : std::min(size_, alignment_);
    return (unit - (offset & (unit - 1))) & (unit - 1);  // as in Redis, also for a size of 3
  }

  std::string encode(double value) const {
    if (letter_ == 'f') return ordered(big_endian(std::bit_cast<std::uint32_t>(static_cast<float>(value)), 4));
    if (letter_ == 'd') return ordered(big_endian(std::bit_cast<std::uint64_t>(value), 8));
    return ordered(big_endian(static_cast<std::uint64_t>(truncated(value >= 0x1p63 ? value - 0x1p64 : value)), size_));
  }
  double decode(std::string_view bytes) const {
    const std::size_t used = std::min<std::size_t>(size_, 8);
    const std::uint64_t bits = unsortable(ordered(std::string(bytes)).substr(size_ - used));
    if (letter_ == 'f') return std::bit_cast<float>(static_cast<std::uint32_t>(bits));
    if (letter_ == 'd') return std::bit_cast<double>(bits);
    return letter_ >= 'a' ? with_sign(bits, used) : static_cast<double>(bits);
  }

 private:
  std::string ordered(std::string bytes) const {
    if (!big_) std::reverse(bytes.begin(), bytes.end());
    return bytes;
  }

  std::size_t number(std::size_t otherwise) {
    const std::size_t digits = std::min(rest_.find_first_not_of("0123456789"), rest_.size());
    if (digits > 9) throw Mistake{"integral size overflow"};
    const std::size_t value = digits == 0 ? otherwise : std::stoul(std::string(rest_.substr(0, digits)));
    rest_.remove_prefix(digits);
    return value;
  }

  std::size_t field_size() {
    constexpr std::string_view letters = "sxbBhHflLTd";
    constexpr std::size_t sizes[] = {0, 1, 1, 1, 2, 2, 4, 8, 8, 8, 8};
    if (const std::size_t at = letters.find(letter_); at != std::string_view::npos) return sizes[at];
    if (letter_ == 'c') return number(1);
    if (letter_ != 'i' && letter_ != 'I') throw Mistake{std::string("invalid format option '") + letter_ + "'"};
    const std::size_t size = number(4);
    if (size < 1 || size > 32) throw Mistake{"integral size " + std::to_string(size) + " is not between 1 and 32"};
    return size;
  }

  std::string_view rest_;
  char letter_ = ' ';
  std::size_t size_ = 0;
  std::size_t alignment_ = 1;
  bool big_ = false;
};

int pack_fields(lua_State* state) {
  Layout field(state);
  std::string bytes;
  int argument = 1;
  const auto expect = [&argument](bool holds, const char* otherwise) {
    if (!holds) throw Mistake{"bad argument #" + std::to_string(argument) + " to 'pack' (" + otherwise + ")"};
  };
  while (field.next()) {
    append(state, bytes, std::string(field.letter() == 'x' ? 1 : field.padding(bytes.size()), '\0'));
    if (field.is_text()) {
      expect(lua_isstring(state, ++argument) != 0, "string expected");
      const std::string_view text = text_at(state, argument);
      expect(text.size() >= field.size(), "string too short");
      append(state, bytes, field.size() == 0 ? text : text.substr(0, field.size()));
      if (field.letter() == 's') bytes += '\0';
    } else if (field.letter() != 'x') {
      expect(lua_isnumber(state, ++argument) != 0, "number expected");
      append(state, bytes, field.encode(lua_tonumber(state, argument)));
    }
  }
  push(state, bytes);
  return 1;
}

/// A text ends with a zero byte ("s"), or has the length that was unpacked before it ("c0").
std::size_t variable_size(lua_State* state, char letter, std::string_view rest) {
  if (letter == 's') {
    const std::size_t size = rest.find('\0');
    charge(state, std::min(size, rest.size()) / copied_per_step);
    if (size == std::string_view::npos) throw Mistake{"unfinished string in data"};
    return size;
  }
  if (lua_gettop(state) == 2 || lua_isnumber(state, -1) == 0) throw Mistake{"format 'c0' needs a previous size"};
  const auto size = static_cast<std::size_t>(truncated(lua_tonumber(state, -1)));
  lua_pop(state, 1);
  return size;
}

int unpack_fields(lua_State* state) {
  Layout field(state);
  const std::string_view bytes = check_text(state, 2);
  if (lua_type(state, 3) == LUA_TSTRING) charge(state, lua_objlen(state, 3));
  const lua_Integer first = luaL_optinteger(state, 3, 1);
  luaL_argcheck(state, first > 0, 3, "offset must be 1 or greater");
  lua_settop(state, 2);
  auto at = static_cast<std::size_t>(first - 1);
  while (field.next()) {
    reserve_stack(state);
    at += field.padding(at);
    luaL_argcheck(state, at <= bytes.size(), 2, "data string too short");
    const std::size_t size = field.size() != 0 ? field.size() : variable_size(state, field.letter(), bytes.substr(at));
    luaL_argcheck(state, size <= bytes.size() - at, 2, "data string too short");
    charge(state, size / scanned_per_step);
    if (field.is_text()) {
      push(state, bytes.substr(at, size));
    } else if (field.letter() != 'x') {
      lua_pushnumber(state, field.decode(bytes.substr(at, size)));
    }
    at += size + (field.letter() == 's' ? 1 : 0);
  }
  lua_pushinteger(state, static_cast<lua_Integer>(at + 1));
  return lua_gettop(state) - 2;
}

int size_of_fields(lua_State* state) {
  std::size_t size = 0;
  for (Layout field(state); field.next(); size += field.padding(size) + field.size()) {
    luaL_argcheck(state, field.size() != 0, 1, "options 'c0' and 's' have no fixed size");
  }
  lua_pushinteger(state, static_cast<lua_Integer>(size));
  return 1;
}

}  // namespace

void open_struct(lua_State* state) {
  add_functions(state, {{"pack", pack_fields}, {"unpack", unpack_fields, reads_none}, {"size", size_of_fields}});
}

}  // namespace flotilla::redis::lua
