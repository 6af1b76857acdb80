// The library cjson. The original keeps memory outside the interpreter, and its work has no limit.
#include <algorithm>
#include <charconv>
#include <cmath>
#include <cstdlib>
#include <new>

#include "flotilla/detail/hex.hpp"
#include "redis/lua/library.hpp"
#include "redis/resp/text.hpp"

namespace flotilla::redis::lua {
namespace {

constexpr int json_depth_max = 1000;
constexpr std::string_view escaped_bytes = "\"\\/\b\f\n\r\t";
constexpr std::string_view escape_letters = "\"\\/bfnrt";

/// They are in the heap, so they last for one run.
struct JsonSettings {
  enum Switch { off, on, as_null };
  int encode_depth = json_depth_max;
  int decode_depth = json_depth_max;
  int precision = 14;
  int encode_invalid = off;
  int decode_invalid = on;
  int keep_buffer = on;
  int sparse_convert = off;
  int sparse_ratio = 2;
  int sparse_safe = 10;
};

JsonSettings& json_settings(lua_State* state) {
  return *static_cast<JsonSettings*>(lua_touserdata(state, own_value(1)));
}

class JsonWriter {
 public:
  explicit JsonWriter(lua_State* state) : state_(state), settings_(json_settings(state)) {}
  const std::string& text() const { return text_; }

  /// Writes the value on top of the stack, and removes it.
  void value(int depth) {
    switch (lua_type(state_, -1)) {
      case LUA_TSTRING: string(text_at(state_, -1)); break;
      case LUA_TNUMBER: number(lua_tonumber(state_, -1)); break;
      case LUA_TBOOLEAN: add(lua_toboolean(state_, -1) != 0 ? "true" : "false"); break;
      case LUA_TTABLE: table(lua_gettop(state_), depth + 1); break;
      case LUA_TNIL:
      case LUA_TLIGHTUSERDATA: add("null"); break;
      default: fail(luaL_typename(state_, -1), "type not supported");
    }
    lua_pop(state_, 1);
  }

 private:
  [[noreturn]] static void fail(const std::string& type, const char* why) {
    throw Mistake{"Cannot serialise " + type + ": " + why};
  }
  void add(std::string_view more) { append(state_, text_, more); }

  void string(std::string_view bytes) {
    charge(state_, bytes.size() / scanned_per_step);
    add("\"");
    std::size_t plain = 0;
    for (std::size_t i = 0; i < bytes.size(); ++i) {
      const auto c = static_cast<unsigned char>(bytes[i]);
      if (c >= ' ' && c != '"' && c != '\\' && c != '/' && c != 127) continue;
      add(bytes.substr(plain, i - plain));
      plain = i + 1;
      const std::size_t known = escaped_bytes.find(bytes[i]);
      add(known != std::string_view::npos ? std::string{'\\', escape_letters[known]}
                                          : "\\u00" + detail::hex_of(bytes.substr(i, 1)));
    }
    add(bytes.substr(plain));
    add("\"");
  }

  void number(double value) {
    charge(state_, number_steps);
    if (std::isfinite(value) || settings_.encode_invalid == JsonSettings::on)
      return add(digits_of(value, settings_.precision));
    if (settings_.encode_invalid == JsonSettings::off) fail("number", "must not be NaN or Inf");
    add("null");
  }

  /// Returns 0 if the table is an object.
  int array_length(int at) {
    double last = 0;
    double count = 0;
    for (lua_pushnil(state_); next_pair(state_, at); lua_pop(state_, 1), ++count) {
      const double key = lua_type(state_, -2) == LUA_TNUMBER ? lua_tonumber(state_, -2) : 0;
      if (key < 1 || key != std::floor(key) || key >= 0x1p31) {
        lua_pop(state_, 2);
        return 0;
      }
      last = std::max(last, key);
    }
    if (settings_.sparse_ratio == 0 || last <= count * settings_.sparse_ratio || last <= settings_.sparse_safe)
      return static_cast<int>(last);
    if (settings_.sparse_convert == JsonSettings::off) fail("table", "excessively sparse array");
    return 0;
  }

  void table(int at, int depth) {
    if (depth > std::min(settings_.encode_depth, json_depth_max))
      throw Mistake{"Cannot serialise, excessive nesting (" + std::to_string(depth) + ")"};
    reserve_stack(state_);
    const int length = array_length(at);
    if (length == 0) return object(at, depth);
    for (int i = 0; i < length; ++i) {
      add(i == 0 ? "[" : ",");
      lua_rawgeti(state_, at, i + 1);
      value(depth);
    }
    add("]");
  }

  void object(int at, int depth) {
    add("{");
    lua_pushnil(state_);
    for (bool first = true; next_pair(state_, at); first = false) {
      if (!first) add(",");
      if (lua_type(state_, -2) == LUA_TNUMBER) {
        add("\"");
        number(lua_tonumber(state_, -2));
        add("\"");
      } else if (lua_type(state_, -2) == LUA_TSTRING) {
        string(text_at(state_, -2));
      } else {
        fail(luaL_typename(state_, -2), "table key must be a number or string");
      }
      add(":");
      value(depth);
    }
    add("}");
  }

  lua_State* state_;
  const JsonSettings& settings_;
  std::string text_;
};

class JsonReader {
 public:
  /// `text` is followed by a zero byte, as all strings of Lua are.
  JsonReader(lua_State* state, std::string_view text) : state_(state), settings_(json_settings(state)), text_(text) {}

  void document() {
    value(0);
    skip_spaces();
    if (at_ < text_.size()) fail("the end");
  }

 private:
  [[noreturn]] void fail(const std::string& expected) const {
    throw Mistake{"Expected " + expected + " but found " + (at_ < text_.size() ? "invalid token" : "T_END") +
                  " at character " + std::to_string(at_ + 1)};
  }
  void skip_spaces() { at_ = std::min(text_.find_first_not_of(" \t\r\n", at_), text_.size()); }
  bool take(std::string_view word) {
    const bool found = text_.substr(at_).starts_with(word);
    if (found) at_ += word.size();
    return found;
  }
  bool token(std::string_view word) {
    skip_spaces();
    return take(word);
  }

  void value(int depth) {
    charge(state_, 20);
    if (token("\"")) return string();
    if (take("{")) return object(depth + 1);
    if (take("[")) return array(depth + 1);
    if (take("true")) return lua_pushboolean(state_, 1);
    if (take("false")) return lua_pushboolean(state_, 0);
    if (take("null")) return lua_pushlightuserdata(state_, nullptr);
    number();
  }

  void number() {
    const char* const begin = text_.data() + at_;
    char* end = nullptr;
    const double value = std::strtod(begin, &end);
    const std::string_view word(begin, static_cast<std::size_t>(end - begin));
    if (word.empty() || word[0] == '.' || (settings_.decode_invalid == JsonSettings::off && !is_plain_number(word)))
      fail("value");
    at_ += word.size();
    lua_pushnumber(state_, value);
  }

  static bool is_plain_number(std::string_view word) {
    if (word[0] == '-') word.remove_prefix(1);
    const bool leading_zero = word.size() > 1 && word[0] == '0' && word[1] >= '0' && word[1] <= '9';
    return word[0] != '+' && !leading_zero && word.find_first_of("xXnN") == std::string_view::npos;
  }

  unsigned code_unit() {
    const std::string_view digits = text_.substr(at_, 4);
    unsigned unit = 0;
    if (std::from_chars(digits.data(), digits.data() + digits.size(), unit, 16).ptr - digits.data() != 4)
      fail("a unicode escape code");
    at_ += 4;
    return unit;
  }

  void code_point(std::string& out) {
    unsigned point = code_unit();
    if ((point & 0xf800) == 0xd800) {
      const unsigned low = point < 0xdc00 && take("\\u") ? code_unit() : 0;
      if ((low & 0xfc00) != 0xdc00) fail("a unicode escape code");
      point = 0x10000 + ((point & 0x3ff) << 10 | (low & 0x3ff));
    }
    int more = point < 0x80 ? 0 : point < 0x800 ? 1 : point < 0x10000 ? 2 : 3;  // bytes of UTF-8 after the first
    out += static_cast<char>(more == 0 ? point : 0xff80U >> more | point >> 6 * more);
    while (more-- > 0) out += static_cast<char>(0x80 | (point >> 6 * more & 0x3f));
  }

  void string() {
    std::string bytes;
    while (!take("\"")) {
      if (at_ == text_.size() || text_[at_] == '\0') fail("the end of the string");
      if (bytes.size() > text_bytes_max) exceed_memory();
      if (!take("\\")) {
        bytes += text_[at_++];
      } else if (take("u")) {
        code_point(bytes);
      } else {
        const std::size_t known = at_ < text_.size() ? escape_letters.find(text_[at_]) : std::string_view::npos;
        if (known == std::string_view::npos) fail("an escape code");
        bytes += escaped_bytes[known];
        ++at_;
      }
    }
    push(state_, bytes);
  }

  void begin_table(int depth) {
    if (depth > std::min(settings_.decode_depth, json_depth_max))
      throw Mistake{"Found too many nested data structures (" + std::to_string(depth) + ") at character " +
                    std::to_string(at_)};
    reserve_stack(state_);
    lua_newtable(state_);
  }

  void array(int depth) {
    begin_table(depth);
    if (token("]")) return;
    int count = 0;
    do {
      value(depth);
      lua_rawseti(state_, -2, ++count);
    } while (token(","));
    if (!take("]")) fail("comma or array end");
  }

  void object(int depth) {
    begin_table(depth);
    if (token("}")) return;
    do {
      if (!token("\"")) fail("object key string");
      string();
      if (!token(":")) fail("colon");
      value(depth);
      set_pair(state_, -3);
    } while (token(","));
    if (!take("}")) fail("comma or object end");
  }

  lua_State* state_;
  const JsonSettings& settings_;
  std::string_view text_;
  std::size_t at_ = 0;
};

int encode_json(lua_State* state) {
  luaL_argcheck(state, lua_gettop(state) == 1, 1, "expected 1 argument");
  JsonWriter writer(state);
  writer.value(0);
  push(state, writer.text());
  return 1;
}

int decode_json(lua_State* state) {
  luaL_argcheck(state, lua_gettop(state) == 1, 1, "expected 1 argument");
  JsonReader(state, check_text(state, 1)).document();
  return 1;
}

// These change a setting if there is an argument, and return it.

int number_setting(lua_State* state, int argument, int& setting, int least, int most = INT_MAX) {
  const int value = luaL_optint(state, argument, setting);
  luaL_argcheck(state, value >= least && value <= most, argument, "out of range");
  lua_pushinteger(state, setting = value);
  return 1;
}

template <int JsonSettings::*field>
int switch_setting(lua_State* state) {
  static constexpr const char* names[] = {"off", "on", "null", nullptr};
  int& setting = json_settings(state).*field;
  setting = lua_isboolean(state, 1) ? lua_toboolean(state, 1) : luaL_checkoption(state, 1, names[setting], names);
  setting == JsonSettings::as_null ? push(state, "null") : lua_pushboolean(state, setting);
  return 1;
}

int sparse_settings(lua_State* state) {
  lua_settop(state, 3);
  switch_setting<&JsonSettings::sparse_convert>(state);
  number_setting(state, 2, json_settings(state).sparse_ratio, 0);
  number_setting(state, 3, json_settings(state).sparse_safe, 0);
  return 3;
}

int new_json(lua_State* state) {
  lua_newtable(state);
  open_json(state);
  return 1;
}

}  // namespace

void open_json(lua_State* state) {
  const Function functions[] = {
      {"encode", encode_json},
      {"decode", decode_json},
      {"new", new_json},
      {"encode_max_depth", [](lua_State* s) { return number_setting(s, 1, json_settings(s).encode_depth, 1); }},
      {"decode_max_depth", [](lua_State* s) { return number_setting(s, 1, json_settings(s).decode_depth, 1); }},
      {"encode_number_precision", [](lua_State* s) { return number_setting(s, 1, json_settings(s).precision, 1, 14); }},
      {"encode_invalid_numbers", switch_setting<&JsonSettings::encode_invalid>},
      {"decode_invalid_numbers", switch_setting<&JsonSettings::decode_invalid>},
      {"encode_keep_buffer", switch_setting<&JsonSettings::keep_buffer>},
      {"encode_sparse_array", sparse_settings},
  };
  new (lua_newuserdata(state, sizeof(JsonSettings))) JsonSettings();
  for (const Function& function : functions) {
    lua_pushvalue(state, -1);
    push_function(state, function, 1);
    lua_setfield(state, -3, function.name);
  }
  lua_pop(state, 1);
  lua_pushlightuserdata(state, nullptr);
  lua_setfield(state, -2, "null");
}

}  // namespace flotilla::redis::lua
