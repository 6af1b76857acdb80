// string.find, match, gmatch and gsub. Lua's own ones can backtrack for years and overflow the stack, and nothing can
// interrupt them. These follow section 5.4.1 of Lua's manual, and count their steps.
#include <algorithm>
#include <array>
#include <cctype>
#include <cstring>

#include "redis/lua/library.hpp"

namespace flotilla::redis::lua {
namespace {

constexpr std::size_t no_match = std::string_view::npos;

/// Whether a byte is in the class that '%' and `name` stand for.
bool is_in_class(unsigned char name, unsigned char byte) {
  constexpr std::string_view names = "acdlpsuwxz";
  static constexpr std::array<int (*)(int), 10> tests = {
      isalpha, iscntrl, isdigit, islower,  ispunct,
      isspace, isupper, isalnum, isxdigit, [](int c) { return c == 0 ? 1 : 0; }};
  const std::size_t which = names.find(static_cast<char>(std::tolower(name)));
  if (which == std::string_view::npos) return name == byte;
  return (tests[which](byte) != 0) == (std::islower(name) != 0);
}

/// Splits off what stands for one byte: "x", ".", "%d" or "[a-z]".
std::string_view take_item(std::string_view& pattern) {
  std::size_t size = pattern[0] == '%' ? 2 : 1;
  if (size > pattern.size()) throw Mistake{"malformed pattern (ends with '%')"};
  if (pattern[0] == '[') {
    const std::size_t first = pattern.starts_with("[^") ? 2 : 1;
    for (size = first; size < pattern.size() && (size == first || pattern[size] != ']');)
      size += pattern[size] == '%' ? 2 : 1;
    if (++size > pattern.size()) throw Mistake{"malformed pattern (missing ']')"};
  }
  const std::string_view item = pattern.substr(0, size);
  pattern.remove_prefix(size);
  return item;
}

bool item_has(std::string_view item, unsigned char byte) {
  const auto at = [item](std::size_t i) { return static_cast<unsigned char>(item[i]); };
  if (item[0] == '%') return is_in_class(at(1), byte);
  if (item[0] != '[') return item[0] == '.' || at(0) == byte;
  const bool negated = item[1] == '^';
  bool found = false;
  for (std::size_t i = negated ? 2 : 1; !found && i + 1 < item.size(); ++i) {
    if (item[i] == '%') {
      found = is_in_class(at(++i), byte);
    } else if (item[i + 1] == '-' && i + 3 < item.size()) {
      found = at(i) <= byte && byte <= at(i + 2);
      i += 2;
    } else {
      found = at(i) == byte;
    }
  }
  return found != negated;
}

/// Has no destructor, so Lua errors may pass it.
class Matcher {
 public:
  Matcher(lua_State* state, std::string_view text, std::string_view pattern, bool may_anchor)
      : state_(state),
        machine_(Machine::of(state)),
        text_(text),
        pattern_(pattern.substr(0, pattern.find('\0'))),
        anchored_(may_anchor && pattern.starts_with('^')) {
    machine_.charge(pattern.size());
    if (anchored_) pattern_.remove_prefix(1);
  }

  /// Looks for the first match that begins at `from` or later.
  bool search(std::size_t from) {
    for (begin_ = from; begin_ <= text_.size(); ++begin_) {
      count_ = 0;
      end_ = match(begin_, pattern_, 0);
      if (end_ != no_match) return true;
      if (anchored_) break;
    }
    return false;
  }
  bool anchored() const { return anchored_; }
  std::size_t begin() const { return begin_; }
  std::size_t end() const { return end_; }
  /// Where the next search begins.
  std::size_t after() const { return std::max(end_, begin_ + 1); }
  std::string_view whole() const { return text_.substr(begin_, end_ - begin_); }

  /// Without captures, number 0 is the whole match.
  void push_capture(std::size_t number) const {
    if (number == 0 && count_ == 0) return push(state_, whole());
    if (number >= count_) throw Mistake{"invalid capture index"};
    const Capture& capture = captures_[number];
    if (capture.size == open) throw Mistake{"unfinished capture"};
    if (capture.size == position) return lua_pushinteger(state_, static_cast<lua_Integer>(capture.begin + 1));
    push(state_, text_.substr(capture.begin, capture.size));
  }
  int push_captures(std::size_t at_least) const {
    const std::size_t count = std::max(count_, at_least);
    luaL_checkstack(state_, static_cast<int>(count), "too many captures");
    for (std::size_t i = 0; i < count; ++i) push_capture(i);
    return static_cast<int>(count);
  }

 private:
  static constexpr std::size_t open = no_match;
  static constexpr std::size_t position = no_match - 1;
  static constexpr int depth_max = 500;
  struct Capture {
    std::size_t begin;
    std::size_t size;  ///< or `open`, or `position`
  };

  bool accepts(std::string_view item, std::size_t at) const {
    machine_.charge(item.size());
    return at < text_.size() && item_has(item, static_cast<unsigned char>(text_[at]));
  }

  /// Returns the end of a match of `rest` that begins exactly at `at`.
  std::size_t match(std::size_t at, std::string_view rest, int depth) {
    if (depth > depth_max) throw Mistake{"pattern too complex"};
    while (at != no_match && !rest.empty()) {
      machine_.charge(2);
      if (rest[0] == '(') return begin_capture(at, rest.substr(1), depth + 1);
      if (rest[0] == ')') return end_capture(at, rest.substr(1), depth + 1);
      if (rest == "$") return at == text_.size() ? at : no_match;
      const std::string_view item = take_item(rest);
      if (item == "%b") {
        at = balanced(at, rest);
      } else if (item == "%f") {
        at = frontier(at, rest);
      } else if (item[0] == '%' && item[1] >= '0' && item[1] <= '9') {
        at = repetition(at, static_cast<std::size_t>(item[1] - '1'));
      } else if (!rest.empty() && std::strchr("*+-?", rest[0]) != nullptr) {
        return several(at, item, rest[0], rest.substr(1), depth + 1);
      } else {
        at = accepts(item, at) ? at + 1 : no_match;
      }
    }
    return at;
  }

  std::size_t several(std::size_t at, std::string_view item, char how, std::string_view rest, int depth) {
    std::size_t end = no_match;
    if (how == '-') {
      machine_.charge(item.size());
      while ((end = match(at, rest, depth)) == no_match && accepts(item, at)) ++at;
      return end;
    }
    std::size_t count = 0;
    while ((how != '?' || count == 0) && accepts(item, at + count)) ++count;
    for (; count > 0 && end == no_match; --count) end = match(at + count, rest, depth);
    return end != no_match || how == '+' ? end : match(at, rest, depth);
  }

  std::size_t begin_capture(std::size_t at, std::string_view rest, int depth) {
    if (count_ == captures_.size()) throw Mistake{"too many captures"};
    const bool empty = rest.starts_with(')');
    captures_[count_++] = {at, empty ? position : open};
    const std::size_t end = match(at, rest.substr(empty ? 1 : 0), depth);
    if (end == no_match) --count_;
    return end;
  }

  std::size_t end_capture(std::size_t at, std::string_view rest, int depth) {
    std::size_t after = count_;
    while (after > 0 && captures_[after - 1].size != open) --after;
    if (after == 0) throw Mistake{"invalid pattern capture"};
    Capture& capture = captures_[after - 1];
    capture.size = at - capture.begin;
    const std::size_t end = match(at, rest, depth);
    if (end == no_match) capture.size = open;
    return end;
  }

  std::size_t balanced(std::size_t at, std::string_view& rest) const {
    if (rest.size() < 2) throw Mistake{"unbalanced pattern"};
    const std::string_view pair = rest.substr(0, 2);
    rest.remove_prefix(2);
    if (!text_.substr(at).starts_with(pair[0])) return no_match;
    for (int level = 1; ++at < text_.size();) {
      machine_.charge(1);
      level += text_[at] == pair[1] ? -1 : text_[at] == pair[0] ? 1 : 0;
      if (level == 0) return at + 1;
    }
    return no_match;
  }

  std::size_t frontier(std::size_t at, std::string_view& rest) const {
    if (!rest.starts_with('[')) throw Mistake{"missing '[' after '%f' in pattern"};
    const std::string_view set = take_item(rest);
    machine_.charge(set.size());
    const auto has = [&](std::size_t i) {
      return item_has(set, static_cast<unsigned char>(i < text_.size() ? text_[i] : 0));
    };
    return !has(at - 1) && has(at) ? at : no_match;
  }

  std::size_t repetition(std::size_t at, std::size_t number) const {
    if (number >= count_ || captures_[number].size == open) throw Mistake{"invalid capture index"};
    const Capture& capture = captures_[number];
    if (capture.size == position) return no_match;
    machine_.charge(capture.size / copied_per_step);
    return text_.substr(at).starts_with(text_.substr(capture.begin, capture.size)) ? at + capture.size : no_match;
  }

  lua_State* state_;
  Machine& machine_;
  std::string_view text_;
  std::string_view pattern_;
  bool anchored_;
  std::size_t begin_ = 0;
  std::size_t end_ = 0;
  std::size_t count_ = 0;
  std::array<Capture, LUA_MAXCAPTURES> captures_ = {};
};

std::size_t search_start(lua_State* state, std::string_view text) {
  const lua_Integer given = luaL_optinteger(state, 3, 1);
  const auto size = static_cast<lua_Integer>(text.size());
  return static_cast<std::size_t>(std::clamp<lua_Integer>(given < 0 ? size + given : given - 1, 0, size));
}

int push_nil(lua_State* state) {
  lua_pushnil(state);
  return 1;
}

int push_range(lua_State* state, std::size_t begin, std::size_t end) {
  lua_pushinteger(state, static_cast<lua_Integer>(begin + 1));
  lua_pushinteger(state, static_cast<lua_Integer>(end));
  return 2;
}

int find_pattern(lua_State* state) {
  const std::string_view text = check_text(state, 1);
  const std::string_view pattern = check_text(state, 2);
  const std::size_t from = search_start(state, text);
  if (lua_toboolean(state, 4) != 0 || std::strpbrk(pattern.data(), "^$*+?.([%-") == nullptr) {
    // memmem() takes linear time.
    const auto* const found =
        static_cast<const char*>(::memmem(text.data() + from, text.size() - from, pattern.data(), pattern.size()));
    const std::size_t at = found == nullptr ? text.size() : static_cast<std::size_t>(found - text.data());
    charge(state, (at - from) / scanned_per_step);
    return found == nullptr ? push_nil(state) : push_range(state, at, at + pattern.size());
  }
  Matcher matcher(state, text, pattern, true);
  if (!matcher.search(from)) return push_nil(state);
  push_range(state, matcher.begin(), matcher.end());
  return 2 + matcher.push_captures(0);
}

int match_pattern(lua_State* state) {
  const std::string_view text = check_text(state, 1);
  Matcher matcher(state, text, check_text(state, 2), true);
  return matcher.search(search_start(state, text)) ? matcher.push_captures(1) : push_nil(state);
}

int next_match(lua_State* state) {
  Matcher matcher(state, text_at(state, own_value(1)), text_at(state, own_value(2)), false);
  if (!matcher.search(static_cast<std::size_t>(lua_tointeger(state, own_value(3))))) return 0;
  lua_pushinteger(state, static_cast<lua_Integer>(matcher.after()));
  lua_replace(state, own_value(3));
  return matcher.push_captures(1);
}

int all_matches(lua_State* state) {
  check_text(state, 1);
  check_text(state, 2);
  lua_settop(state, 2);
  lua_pushinteger(state, 0);
  push_function(state, {"gmatch", next_match}, 3);
  return 1;
}

/// Moves the text on top of the stack to the buffer.
void add_top(lua_State* state, luaL_Buffer& buffer) {
  charge(state, 10 + lua_objlen(state, -1) / scanned_per_step);
  luaL_addvalue(&buffer);
}

void add_template(lua_State* state, const Matcher& matcher, luaL_Buffer& buffer) {
  const std::string_view text = text_at(state, 3);
  charge(state, text.size());
  for (std::size_t i = 0; i < text.size(); ++i) {
    const bool escaped = text[i] == '%';
    const char c = !escaped ? text[i] : ++i < text.size() ? text[i] : '\0';
    if (escaped && c >= '0' && c <= '9') {
      c == '0' ? push(state, matcher.whole()) : matcher.push_capture(static_cast<std::size_t>(c - '1'));
      add_top(state, buffer);
    } else {
      luaL_addlstring(&buffer, &c, 1);
    }
  }
}

void add_replacement(lua_State* state, const Matcher& matcher, luaL_Buffer& buffer) {
  charge(state, 10);
  if (lua_isstring(state, 3) != 0) return add_template(state, matcher, buffer);
  if (lua_istable(state, 3)) {
    matcher.push_capture(0);
    lua_gettable(state, 3);
  } else {
    lua_pushvalue(state, 3);
    lua_call(state, matcher.push_captures(1), 1);
  }
  if (lua_toboolean(state, -1) == 0) {
    lua_pop(state, 1);
    push(state, matcher.whole());
  }
  if (lua_isstring(state, -1) == 0) luaL_error(state, "invalid replacement value (a %s)", luaL_typename(state, -1));
  add_top(state, buffer);
}

int replace_matches(lua_State* state) {
  const std::string_view text = check_text(state, 1);
  Matcher matcher(state, text, check_text(state, 2), true);
  int most = luaL_optint(state, 4, static_cast<lua_Integer>(text.size() + 1));
  if (matcher.anchored()) most = std::min(most, 1);
  luaL_argcheck(state, lua_isstring(state, 3) || lua_istable(state, 3) || lua_isfunction(state, 3), 3,
                "string/function/table expected");
  // The buffer has 8 KiB, and replacements can nest 200 calls of this function. That is too much for some stacks.
  luaL_Buffer& buffer = *static_cast<luaL_Buffer*>(lua_newuserdata(state, sizeof(luaL_Buffer)));
  luaL_buffinit(state, &buffer);
  std::size_t copied = 0;
  int count = 0;
  for (std::size_t from = 0; count < most && matcher.search(from); from = matcher.after(), ++count) {
    luaL_addlstring(&buffer, text.data() + copied, matcher.begin() - copied);
    add_replacement(state, matcher, buffer);
    copied = matcher.end();
  }
  luaL_addlstring(&buffer, text.data() + copied, text.size() - copied);
  luaL_pushresult(&buffer);
  lua_pushinteger(state, count);
  return 2;
}

}  // namespace

void open_patterns(lua_State* state) {
  add_functions(state, {{"find", find_pattern, reads_rest},
                        {"match", match_pattern, reads_rest},
                        {"gmatch", all_matches, reads_rest},
                        {"gfind", all_matches, reads_rest},
                        {"gsub", replace_matches}});
}

}  // namespace flotilla::redis::lua
